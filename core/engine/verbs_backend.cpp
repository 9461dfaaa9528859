// SPDX-License-Identifier: BSD-3-Clause
#include "core/engine/verbs_backend.hpp"

#include <algorithm>
#include <optional>
#include <string>
#include <utility>

#include "core/engine/fault_hooks.hpp"
#include "transport/verbs/verbs_endpoint.hpp"
#include "transport/verbs/verbs_heartbeats.hpp"

namespace caisson::engine {

namespace {

constexpr uint64_t kBeatPauseMaxNs = 500'000;
constexpr uint64_t kRoundTripsOfARead = 20;  // a piece of the ring is many packets

// An adapter needs no upkeep, because connections are made anew as introductions come.
class VerbsUpkeep final : public Upkeep {
 public:
  VerbsUpkeep(pmem::FileRegion& region, transport::verbs::VerbsEndpoint& endpoint)
      : region_(region), endpoint_(endpoint) {}
  bool run() override { return true; }
  void look_at_file() override { region_.look_at_name(); }
  bool file_deleted() const override { return region_.deleted(); }
  // Closes the connections first, because the next process that opens the region does not know them
  // (H9).
  bool release() override {
    if (endpoint_.close() != Code::ok) return false;
    region_.release_lock();
    return true;
  }

 private:
  pmem::FileRegion& region_;
  transport::verbs::VerbsEndpoint& endpoint_;
};

std::optional<transport::verbs::Method> method_of(RemotePersistence way) {
  using transport::verbs::Method;
  switch (way) {
    case RemotePersistence::automatic: break;
    case RemotePersistence::flush: return Method::flush;
    case RemotePersistence::read_after_write: return Method::read_after_write;
    case RemotePersistence::target_flush: return Method::target_flush;
  }
  return std::nullopt;
}

// Reports errors that completions do not show. An adapter that was reset never answers again.
void tell_reports(transport::verbs::Device& device, const std::function<void(const Error&)>& tell) {
  for (const transport::verbs::Report& report : device.take_reports()) {
    tell({report.fatal ? Code::closed : Code::io,
          "RDMA adapter " + device.name() + ": " + report.text +
              (report.fatal ? ". This node cannot use it any more: restart the node" : "")});
  }
}

class VerbsAdapter final : public Adapter {
 public:
  explicit VerbsAdapter(std::shared_ptr<transport::verbs::Device> device)
      : device_(std::move(device)) {}
  Result<LogBackend> open_log(const EngineOptions& options, uint32_t poller,
                              std::unique_ptr<pmem::FileRegion> region) override;
  std::string fault() const override { return device_->fault(); }

 private:
  const std::shared_ptr<transport::verbs::Device> device_;
};

}  // namespace

transport::verbs::DeviceOptions device_options(const VerbsOptions& verbs) {
  transport::verbs::DeviceOptions device;
  device.address = verbs.address;
  device.name = verbs.device;
  device.port = static_cast<uint8_t>(verbs.port);
  device.gid_index = verbs.gid_index;
  device.traffic_class = static_cast<uint8_t>(verbs.traffic_class);
  return device;
}

Result<LogBackend> VerbsAdapter::open_log(const EngineOptions& options, uint32_t,
                                          std::unique_ptr<pmem::FileRegion> region) {
  transport::verbs::VerbsOptions verbs;
  verbs.self = options.replica;
  verbs.peers = others_of(options);
  verbs.device = device_;
  verbs.past_caches = options.verbs.past_caches;
  verbs.method = method_of(options.verbs.persists_by);
  verbs.patience = transport::verbs::patience_of(options.round_trip_us * 1000);
  verbs.read_patience_ns = kRoundTripsOfARead * options.round_trip_us * 1000;
  auto endpoint = transport::verbs::VerbsEndpoint::create(*region, verbs);
  if (!endpoint) return tl::unexpected(endpoint.error());
  if ((*endpoint)->method() == transport::verbs::Method::none) {
    return keeps_nothing(region->path());
  }
  LogBackend backend;
  backend.upkeep = std::make_unique<VerbsUpkeep>(*region, **endpoint);
  backend.region = fault_hooks().region(std::move(region), RegionUse::replica);
  backend.endpoint = fault_hooks().endpoint(std::move(*endpoint), *backend.region);
  return backend;
}

Result<AdapterSite> verbs_site(const EngineOptions& options, const Topology& topology) {
  const auto device = transport::verbs::Device::open(device_options(options.verbs));
  if (!device) return tl::unexpected(device.error());
  return topology.site_of((*device)->name());
}

Result<NodeBackend> verbs_node_backend(const EngineOptions& options,
                                       std::function<void(const Error&)> tell) {
  auto device = transport::verbs::Device::open(device_options(options.verbs));
  if (!device) return tl::unexpected(device.error());
  transport::verbs::VerbsHeartbeatOptions beats;
  beats.self = options.replica;
  beats.peers = others_of(options);
  beats.device = *device;
  beats.patience = transport::verbs::patience_of(options.round_trip_us * 1000);
  beats.pause_ns = std::min(
      {kBeatPauseMaxNs, options.suspect_after_us * 1000 / 8, options.link_hint_us * 1000 / 8});
  auto heartbeats = transport::verbs::VerbsHeartbeats::open(beats);
  if (!heartbeats) return tl::unexpected(heartbeats.error());
  NodeBackend node;
  node.adapter = std::make_unique<VerbsAdapter>(*device);
  node.heartbeats = std::move(*heartbeats);
  node.look_after = [adapter = *device, tell = std::move(tell)] { tell_reports(*adapter, tell); };
  return node;
}

}  // namespace caisson::engine
