// SPDX-License-Identifier: BSD-3-Clause
#include "core/engine/fabrics/message_fabric.hpp"

#include <algorithm>
#include <chrono>
#include <mutex>
#include <utility>

#include "core/engine/fault_hooks.hpp"
#include "core/engine/files/log_backend.hpp"
#include "core/threads/clock.hpp"
#include "transport/message/message_endpoint.hpp"
#include "transport/message/message_heartbeats.hpp"
#include "transport/message/system_platform.hpp"

namespace caisson::engine {

namespace {

namespace message = transport::message;

constexpr std::chrono::milliseconds kNetworkLookPeriod{200};

class PollerPlatform final : public message::SystemPlatform {
 public:
  explicit PollerPlatform(Idle idle) : idle_(idle) {}
  uint64_t now_ns() override { return clock_.now_ns(); }
  void pause() override { idle_ == Idle::busy ? _mm_pause() : SystemPlatform::pause(); }

 private:
  const threads::FastClock& clock_ = threads::FastClock::instance();
  const Idle idle_;
};

class MessageUpkeep final : public Upkeep {
 public:
  MessageUpkeep(pmem::FileRegion& region, message::MessageEndpoint& endpoint, pmem::DiskFile* disk)
      : Upkeep(region, disk), endpoint_(endpoint) {}

 private:
  bool disconnect() override {
    endpoint_.close();
    return true;
  }

  message::MessageEndpoint& endpoint_;
};

class MessageFabric final : public Fabric {
 public:
  MessageFabric(const FabricSetup& with, std::unique_ptr<Carriers> carriers)
      : Fabric(with),
        options_{.self = with.options.replica,
                 .peers = others_of(with.options),
                 .round_trip_ns = with.options.round_trip_us * 1000,
                 .encrypts = with.options.tls.enabled},
        carriers_(std::move(carriers)),
        platform_(with.options.idle) {
    for (uint32_t i = 0; i < with.placement.seats.size(); ++i) {
      dispatchers_.push_back(std::make_unique<message::Dispatcher>(
          fault_hooks().carrier(carriers_->of_poller(i)), platform_));
      dispatchers_.back()->while_waiting = [this, i] { beat_only(i); };
    }
  }

  Result<void> start() {
    const EngineOptions& node = setup().options;
    const uint64_t pause_ns =
        std::min({4 * node.round_trip_us, node.suspect_after_us, node.link_hint_us}) * 1000 / 8;
    auto beats =
        std::make_unique<message::MessageHeartbeats>(*dispatchers_.front(), options_, pause_ns);
    if (auto opened = beats->open(); !opened) return opened;
    adopt(std::move(beats));
    return {};
  }

  Result<RegionAccess> connect(const LogOptions& /*log*/, pmem::FileRegion& region,
                               uint32_t poller) override {
    if (region.persistence() == Persistence::none) return keeps_nothing(region);
    return connect_by_frames(*dispatchers_.at(poller), options_, region, region);
  }
  uint32_t serve(uint32_t poller) override { return dispatchers_[poller]->serve(); }
  std::string fault() const override {
    const std::lock_guard lock(mutex_);
    return fault_;
  }

 private:
  void look(bool /*at_home*/) override {
    const auto now = std::chrono::steady_clock::now();
    if (now < look_at_) return;
    look_at_ = now + kNetworkLookPeriod;
    const std::string found = carriers_->trouble();
    const std::lock_guard lock(mutex_);
    fault_ = found;
  }
  void free_adapter() override { carriers_.reset(); }

  const message::MessageOptions options_;
  std::unique_ptr<Carriers> carriers_;
  PollerPlatform platform_;
  std::vector<std::unique_ptr<message::Dispatcher>> dispatchers_;  // one for each poller
  std::chrono::steady_clock::time_point look_at_{};
  mutable std::mutex mutex_;
  std::string fault_;  // guarded by mutex_
};

}  // namespace

Result<RegionAccess> connect_by_frames(message::Dispatcher& dispatcher,
                                       const message::MessageOptions& options,
                                       pmem::MappableRegion& region, pmem::FileRegion& file,
                                       pmem::DiskFile* disk) {
  auto endpoint = std::make_unique<message::MessageEndpoint>(
      dispatcher, std::make_unique<message::MappedRing>(region), options);
  if (const auto opened = endpoint->open(); !opened) return tl::unexpected(opened.error());
  auto upkeep = std::make_unique<MessageUpkeep>(file, *endpoint, disk);
  return RegionAccess{std::move(endpoint), std::move(upkeep)};
}

Result<std::unique_ptr<Fabric>> open_message_fabric(const FabricSetup& setup,
                                                    std::unique_ptr<Carriers> carriers) {
  auto fabric = std::make_unique<MessageFabric>(setup, std::move(carriers));
  if (const auto started = fabric->start(); !started) return tl::unexpected(started.error());
  return fabric;
}

}  // namespace caisson::engine
