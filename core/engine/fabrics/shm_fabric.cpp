// SPDX-License-Identifier: BSD-3-Clause
// The fabric of nodes on one machine, which reach each other through their files.
#include <utility>

#include "core/engine/fabrics/deletion_grace.hpp"
#include "core/engine/fabrics/fabric.hpp"
#include "core/engine/fabrics/neighbours.hpp"
#include "core/engine/fabrics/peer_regions.hpp"
#include "core/engine/files/log_backend.hpp"
#include "transport/shm/shm_endpoint.hpp"
#include "transport/shm/shm_heartbeats.hpp"
#include "transport/shm/shm_postbox.hpp"

namespace caisson::engine {

namespace {

using transport::shm::ShmEndpoint;
using transport::shm::ShmHeartbeats;
using transport::shm::ShmPostbox;

// Keeps the mappings of peers and the spare segments ready, so that a failover maps nothing.
class ShmUpkeep final : public Upkeep {
 public:
  ShmUpkeep(pmem::FileRegion& region, ShmEndpoint& endpoint, ReplicaSet peers)
      : Upkeep(region), endpoint_(endpoint), peers_(peers), cold_(peers) {}

  bool run() override {
    for_each(ReplicaSet(cold_), [&](ReplicaId peer) {
      if (endpoint_.warm(peer)) cold_.remove(peer);
    });
    return endpoint_.maintain() == Code::ok && cold_.empty();
  }

  bool outdated() const override {
    bool changed = false;
    for_each(peers_, [&](ReplicaId peer) { changed |= endpoint_.changed_since_warm(peer); });
    return changed;
  }

 private:
  ShmEndpoint& endpoint_;
  const ReplicaSet peers_;
  ReplicaSet cold_;  // peers not mapped yet, because they may not exist
};

class ShmFabric final : public Fabric {
 public:
  ShmFabric(const FabricSetup& with, std::unique_ptr<ShmHeartbeats> beats,
            std::unique_ptr<ShmPostbox> post)
      : Fabric(with),
        beats_(*beats),
        post_(*post),
        neighbours_(with.options,
                    {with.link_up, [this](ReplicaId peer) { return heartbeats().read(peer); },
                     with.tell, with.log_names}) {
    look_at_files(true);
    adopt(std::move(beats), std::move(post));
  }

  Result<RegionAccess> connect(const LogOptions& log, pmem::FileRegion& region,
                               uint32_t /*poller*/) override {
    return connect_by_memory(setup().options, log, region);
  }
  bool can_reach(ReplicaId peer, bool far) const override {
    return !far && others_of(setup().options).has(peer);
  }
  std::vector<std::string> problems() const override { return neighbours_.problems(); }

 private:
  struct OwnFile {
    std::string path;
    DeletionGrace grace{};
    std::string said{};  // a lasting problem is reported once
  };

  void look(bool at_home) override {
    look_at_files(at_home);
    neighbours_.look();
  }

  void look_at_files(bool at_home) {
    (void)beats_.connect();
    (void)post_.connect();
    if (!at_home) return;
    if (!beats_file_.grace.just_deleted(beats_file_.path)) report(beats_file_, beats_.mend());
    if (!post_file_.grace.just_deleted(post_file_.path)) report(post_file_, post_.mend());
  }

  void report(OwnFile& file, const Result<bool>& mended) {
    if (mended && !*mended) return file.said.clear();
    if (mended) file.grace.recreated();
    const Error error =
        mended ? Error{Code::damaged, file.path +
                                          " was deleted, replaced or cut short while this node "
                                          "runs, or a page of it is poisoned: it was made anew"}
               : mended.error();
    if (error.message != std::exchange(file.said, error.message)) setup().tell(error);
  }

  ShmHeartbeats& beats_;
  ShmPostbox& post_;
  OwnFile beats_file_{heartbeat_path(setup().options.directory)};
  OwnFile post_file_{post_path(setup().options.directory)};
  Neighbours neighbours_;
};

Result<std::unique_ptr<Fabric>> open_shm(const FabricSetup& setup) {
  const EngineOptions& options = setup.options;
  transport::shm::HeartbeatOptions beats;
  transport::shm::PostboxOptions post;
  beats.own_path = heartbeat_path(options.directory);
  post.own_path = post_path(options.directory);
  post.self = options.replica;
  for (const PeerOptions& peer : options.peers) {
    if (peer.id == options.replica) continue;
    beats.peers[peer.id] = heartbeat_path(peer.directory);
    post.peers[peer.id] = post_path(peer.directory);
  }
  auto heartbeats = ShmHeartbeats::open(beats);
  if (!heartbeats) return tl::unexpected(heartbeats.error());
  auto postbox = ShmPostbox::open(post);
  if (!postbox) return tl::unexpected(postbox.error());
  return std::make_unique<ShmFabric>(setup, std::move(*heartbeats), std::move(*postbox));
}

Result<threads::AdapterSite> no_adapter(const EngineOptions& /*options*/,
                                        const threads::Topology& /*topology*/) {
  return threads::AdapterSite{};
}

}  // namespace

const FabricType kShmFabric{no_adapter, open_shm, stuck_by_memory};

RegionAccess connect_by_memory(const EngineOptions& options, const LogOptions& log,
                               pmem::FileRegion& region) {
  transport::shm::ShmOptions shm;
  shm.self = options.replica;
  shm.peers = peer_paths(options, log);
  // With an inline poller, the engine cannot make the application's threads fence their stores.
  shm.names_thread = !options.inline_poller;
  auto endpoint = std::make_unique<ShmEndpoint>(region, shm);
  auto upkeep = std::make_unique<ShmUpkeep>(region, *endpoint, others_of(options));
  upkeep->run();  // peers that do not exist yet are mapped later
  return {std::move(endpoint), std::move(upkeep)};
}

std::string stuck_by_memory(Code code) {
  switch (code) {
    case Code::busy:
      return "too many segments of its ring wait for processes that may still write to them, and "
             "whose end is not proven. End those processes. Then stop all nodes of this "
             "cluster, and start this one first";
    case Code::no_space:
      return "the file system of its region has no room to move the memory that others may "
             "still write to: free some space there";
    default:
      return "the kernel refuses to map its memory anew, or an application keeps a claim: free "
             "memory, or raise vm.max_map_count";
  }
}

}  // namespace caisson::engine
