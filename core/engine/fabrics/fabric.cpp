// SPDX-License-Identifier: BSD-3-Clause
#include "core/engine/fabrics/fabric.hpp"

#include <array>
#include <utility>

#include "core/config/sites.hpp"
#include "core/engine/fault_hooks.hpp"
#include "core/engine/files/log_backend.hpp"
#include "transport/no_postbox.hpp"

namespace caisson::engine {

namespace {

const FabricType& type_of(FabricKind kind) {
  // In the order of FabricKind.
  static constexpr std::array kTypes{&kShmFabric, &kVerbsFabric, &kDpdkFabric, &kTcpFabric};
  static_assert(kTypes.size() == transport::kFabrics.size());
  return *kTypes.at(static_cast<size_t>(kind));
}

}  // namespace

Result<threads::AdapterSite> Fabric::site(const EngineOptions& options,
                                          const threads::Topology& topology) {
  return type_of(options.fabric).site(options, topology);
}

std::string Fabric::stuck_reason(FabricKind kind, Code code) {
  return type_of(kind).stuck_reason(code);
}

Result<std::unique_ptr<Fabric>> Fabric::open(const FabricSetup& setup) {
  const FabricType& type = type_of(setup.options.fabric);
  const bool mixed = &type != &kTcpFabric && !config::far_peers_of(setup.options).empty();
  auto fabric = mixed ? open_mixed_fabric(setup, type) : type.open(setup);
  if (!fabric || (*fabric)->traits().shared_memory) return fabric;
  // The empty heartbeat file shows that this node has run, so that it is not created a second time
  // (P17).
  const auto marked = make_mark(heartbeat_path(setup.options.directory));
  if (marked) return fabric;
  (*fabric)->close();
  return tl::unexpected(marked.error());
}

Fabric::Fabric(const FabricSetup& setup)
    : setup_(setup),
      traits_(transport::traits_of(setup.options.fabric)),
      beat_(setup.placement.seats.size()) {}

void Fabric::adopt(std::unique_ptr<transport::Heartbeats> heartbeats,
                   std::unique_ptr<transport::Postbox> postbox) {
  if (postbox == nullptr) postbox = std::make_unique<transport::NoPostbox>();
  heartbeats_ = fault_hooks().heartbeats(std::move(heartbeats));
  postbox_ = fault_hooks().postbox(std::move(postbox));
}

Result<RegionAccess> Fabric::connect_disk(pmem::DiskRegion& /*region*/, pmem::DiskFile& disk,
                                          uint32_t /*poller*/) {
  return fail(Code::unsupported,
              disk.file().path() + " lies on a disk: use the fabric \"tcp\" or \"verbs\"");
}

void Fabric::look_after() {
  const std::string& directory = setup_.options.directory;
  const bool was_at_home = std::exchange(at_home_, setup_.lock.of(directory));
  if (was_at_home && !at_home_) setup_.tell(directory_replaced(directory));
  look(at_home_);
}

void Fabric::look_at_probes(ReplicaSet peers) {
  if (traits_.shared_memory) return;
  ReplicaSet losing;
  for_each(peers, [&](ReplicaId peer) {
    if (heartbeats_->read(peer).loses_full_frames) losing.add(peer);
  });
  loses_full_frames_.store(losing.bits, std::memory_order_relaxed);
}

void Fabric::close() {
  postbox_.reset();
  heartbeats_.reset();  // peers see that this node is gone: at once, on the same machine
  free_adapter();
}

tl::unexpected<Error> Fabric::keeps_nothing(const pmem::FileRegion& region) {
  return fail(Code::unsupported, region.path() +
                                     " keeps nothing that is written to it, by whatever way: use a "
                                     "file or a device that does");
}

}  // namespace caisson::engine
