// SPDX-License-Identifier: BSD-3-Clause
// The fabric of a node with peers at other sites (R56). Its pollers wait as the near fabric has
// them wait, and look at the sockets of the far peers whenever they take a turn. Their longest
// sleep is no longer than kFarRoundTripUsMin.
#include <utility>

#include "core/config/sites.hpp"
#include "core/engine/fabrics/fabric.hpp"
#include "core/threads/clock.hpp"
#include "pmem/disk_file.hpp"
#include "pmem/file_region.hpp"
#include "transport/mixed_endpoint.hpp"

namespace caisson::engine {

class MixedUpkeep final : public Upkeep {
 public:
  MixedUpkeep(std::unique_ptr<Upkeep> near, std::unique_ptr<Upkeep> far)
      : Upkeep(near->region_, near->disk_), near_(std::move(near)), far_(std::move(far)) {}
  bool run() override { return near_->run(); }
  bool outdated() const override { return near_->outdated(); }
  std::unique_lock<std::mutex> keep_poller_off() override { return near_->keep_poller_off(); }

 private:
  bool disconnect() override {
    const bool far = far_->disconnect();
    return near_->disconnect() && far;
  }

  const std::unique_ptr<Upkeep> near_;
  const std::unique_ptr<Upkeep> far_;
};

class MixedFabric final : public Fabric {
 public:
  explicit MixedFabric(const FabricSetup& with)
      : Fabric(with),
        far_peers_(config::far_peers_of(with.options)),
        near_options_(config::near_part_of(with.options)),
        far_options_(config::far_part_of(with.options)),
        looks_(with.placement.seats.size()) {}

  Result<void> start(const FabricType& near) {
    auto opened = kTcpFabric.open(setup_with(far_options_));
    if (!opened) return tl::unexpected(opened.error());
    far_ = std::move(*opened);
    opened = near.open(setup_with(near_options_));
    if (!opened) return tl::unexpected(opened.error());
    near_ = std::move(*opened);
    for (uint32_t i = 0; i < looks_.size(); ++i) {
      near_->keep_alive(i, [this, i] { beat_only(i); });
      far_->keep_alive(i, [this, i] { serve_near_while_waiting(i); });
    }
    adopt(std::make_unique<transport::MixedHeartbeats>(near_->heartbeats(), far_->heartbeats(),
                                                       far_peers_.load()));
    return {};
  }

  transport::Postbox& postbox() const override { return near_->postbox(); }
  Result<RegionAccess> connect(const LogOptions& log, pmem::FileRegion& region,
                               uint32_t poller) override {
    return joined([&](Fabric& part) { return part.connect(log, region, poller); });
  }
  Result<RegionAccess> connect_disk(pmem::DiskRegion& region, pmem::DiskFile& disk,
                                    uint32_t poller) override {
    return joined([&](Fabric& part) { return part.connect_disk(region, disk, poller); });
  }

  uint32_t serve(uint32_t poller) override {
    const uint32_t near = near_->serve(poller);
    uint64_t& due_ns = looks_[poller].due_ns;
    const uint64_t now_ns = clock_.now_ns();
    if (now_ns < due_ns) return near;
    const uint32_t far = far_->serve(poller);
    due_ns = far != 0 ? 0 : now_ns + kFarLookEveryNs;
    return near + far;
  }
  bool await_news(uint32_t poller, int bell, uint64_t ns) override {
    return near_->await_news(poller, bell, ns);
  }
  void beat_only(uint32_t poller) override {
    looks_[poller].waits_for_far = false;
    far_->beat_only(poller);
    looks_[poller].waits_for_far = true;
  }
  bool can_reach(ReplicaId peer, bool far) const override {
    return far || near_->can_reach(peer, false);
  }
  void set_peers(uint32_t poller, const transport::Reach& reach) override {
    far_peers_.store(reach.far);
    far_->set_peers(poller, reach.far_part());
  }
  bool reaches_machine(uint32_t poller, ReplicaId peer) override {
    return far_->reaches_machine(poller, peer);
  }
  void hang_up(uint32_t poller, ReplicaId peer) override { far_->hang_up(poller, peer); }
  void take_socket(ReplicaId peer, links::SocketEnds ends,
                   std::unique_ptr<transport::OpenSocket> socket) override {
    if (far_peers_.load().has(peer)) far_->take_socket(peer, ends, std::move(socket));
  }
  std::string fault() const override { return near_->fault(); }
  std::vector<std::string> problems() const override { return near_->problems(); }

 private:
  // A look at the sockets is a system call, which takes as long as several appends.
  static constexpr uint64_t kFarLookEveryNs = 200'000;
  struct alignas(kCacheLineBytes) Look {
    uint64_t due_ns = 0;
    bool waits_for_far = true;  // if the far part asks for a heartbeat
  };

  FabricSetup setup_with(const EngineOptions& part) const {
    const FabricSetup& all = setup();
    return {part,        all.lock, all.site, all.placement, all.log_names,
            all.link_up, all.tell, all.dial, all.wake};
  }
  // Near peers that need this poller would otherwise suspect it during a read from a far one.
  void serve_near_while_waiting(uint32_t poller) {
    if (looks_[poller].waits_for_far && traits().needs_peers_poller) near_->serve(poller);
    Fabric::beat_only(poller);
  }
  template <class Connect>
  Result<RegionAccess> joined(Connect connect_part) {
    Result<RegionAccess> near = connect_part(*near_);
    if (!near) return near;
    Result<RegionAccess> far = connect_part(*far_);
    if (!far) return far;
    return RegionAccess{
        std::make_unique<transport::MixedEndpoint>(std::move(near->endpoint),
                                                   std::move(far->endpoint), far_peers_.load()),
        std::make_unique<MixedUpkeep>(std::move(near->upkeep), std::move(far->upkeep))};
  }
  void look(bool at_home) override { near_->look(at_home); }
  void free_adapter() override {
    near_->close();
    far_->close();
  }

  const threads::FastClock& clock_ = threads::FastClock::instance();
  std::atomic<ReplicaSet> far_peers_;
  const EngineOptions near_options_;
  const EngineOptions far_options_;
  std::vector<Look> looks_;  // one for each poller
  std::unique_ptr<Fabric> far_;
  std::unique_ptr<Fabric> near_;
};

Result<std::unique_ptr<Fabric>> open_mixed_fabric(const FabricSetup& setup,
                                                  const FabricType& near) {
  auto fabric = std::make_unique<MixedFabric>(setup);
  if (const auto started = fabric->start(near); !started) return tl::unexpected(started.error());
  return fabric;
}

}  // namespace caisson::engine
