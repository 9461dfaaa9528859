// SPDX-License-Identifier: BSD-3-Clause
#include "core/engine/fabrics/verbs_fabric.hpp"

#include <algorithm>
#include <optional>
#include <string>
#include <utility>

#include "core/engine/fabrics/fabric.hpp"
#include "core/engine/files/log_backend.hpp"
#include "transport/no_postbox.hpp"
#include "transport/verbs/adapter.hpp"
#include "transport/verbs/verbs_endpoint.hpp"
#include "transport/verbs/verbs_heartbeats.hpp"

namespace caisson::engine {

namespace {

constexpr uint64_t kRoundTripsOfARead = 20;  // a piece of the ring is many packets

using transport::verbs::Adapter;

// The endpoint follows the adapter through its resets, until it is disconnected.
class VerbsUpkeep final : public Upkeep {
 public:
  VerbsUpkeep(pmem::FileRegion& region, pmem::DiskFile* disk,
              transport::verbs::VerbsEndpoint& endpoint, std::shared_ptr<Adapter> adapter,
              uint32_t poller)
      : Upkeep(region, disk), endpoint_(endpoint), adapter_(std::move(adapter)), poller_(poller) {
    adapter_->add(poller_, endpoint_);
  }
  ~VerbsUpkeep() override { adapter_->remove(poller_, endpoint_); }
  VerbsUpkeep(const VerbsUpkeep&) = delete;
  VerbsUpkeep& operator=(const VerbsUpkeep&) = delete;
  std::unique_lock<std::mutex> keep_poller_off() override { return adapter_->hold_users(poller_); }
  bool run() override {
    endpoint_.prepare_grants();
    return true;
  }

 private:
  bool disconnect() override {
    adapter_->remove(poller_, endpoint_);
    return endpoint_.close() == Code::ok;
  }

  transport::verbs::VerbsEndpoint& endpoint_;
  const std::shared_ptr<Adapter> adapter_;
  const uint32_t poller_;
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

// One for each poller.
using WakeChannels = std::vector<std::shared_ptr<transport::verbs::WakeChannel>>;

// Carries no messages. They come by the control links, whose thread wakes the poller.
class SleepingPostbox final : public transport::NoPostbox {
 public:
  explicit SleepingPostbox(WakeChannels channels) : channels_(std::move(channels)) {}

  std::optional<transport::WakeWord> announce_sleep(uint32_t poller,
                                                    transport::WokenBy /*woken_by*/) override {
    if (!channels_[poller]->announce_sleep()) return std::nullopt;
    return transport::WakeWord{};
  }
  bool sleep_announced(uint32_t poller) const override {
    return channels_[poller]->sleep_announced();
  }
  void end_sleep(uint32_t poller) override { channels_[poller]->end_sleep(); }

 private:
  const WakeChannels channels_;
};

class VerbsFabric final : public Fabric {
 public:
  VerbsFabric(const FabricSetup& with, const std::shared_ptr<transport::verbs::Device>& device,
              std::unique_ptr<transport::verbs::VerbsHeartbeats> beats, WakeChannels channels)
      : Fabric(with),
        adapter_(
            std::make_shared<Adapter>(device_options(with.options.verbs), device, channels.size())),
        channels_(std::move(channels)) {
    for (uint32_t poller = 0; poller < channels_.size(); ++poller)
      adapter_->add(poller, *channels_[poller]);
    adapter_->add(0, *beats);
    adopt(std::move(beats), std::make_unique<SleepingPostbox>(channels_));
  }
  Result<RegionAccess> connect(const LogOptions& /*log*/, pmem::FileRegion& region,
                               uint32_t poller) override {
    return open_endpoint(region, region, nullptr, poller);
  }
  Result<RegionAccess> connect_disk(pmem::DiskRegion& region, pmem::DiskFile& disk,
                                    uint32_t poller) override {
    return open_endpoint(region, disk.file(), &disk, poller);
  }
  uint32_t serve(uint32_t poller) override {
    adapter_->serve(poller);
    return 0;
  }
  bool await_news(uint32_t poller, int bell, uint64_t ns) override {
    return channels_[poller]->await(bell, ns);
  }
  std::string fault() const override { return adapter_->fault(); }

 private:
  Result<RegionAccess> open_endpoint(pmem::MappableRegion& region, pmem::FileRegion& file,
                                     pmem::DiskFile* disk, uint32_t poller);

  void look(bool /*at_home*/) override {
    for (const Error& news : adapter_->look(setup().wake)) setup().tell(news);
  }

  const std::shared_ptr<Adapter> adapter_;
  const WakeChannels channels_;
};

Result<RegionAccess> VerbsFabric::open_endpoint(pmem::MappableRegion& region,
                                                pmem::FileRegion& file, pmem::DiskFile* disk,
                                                uint32_t poller) {
  auto device = adapter_->device_for(poller);
  if (!device) return tl::unexpected(device.error());
  transport::verbs::VerbsOptions verbs = endpoint_options(setup().options);
  verbs.device = std::move(*device);
  verbs.wake_channel = channels_.at(poller);
  auto endpoint = transport::verbs::VerbsEndpoint::create(region, file.path(), verbs);
  if (!endpoint) return tl::unexpected(endpoint.error());
  if ((*endpoint)->method() == transport::verbs::Method::none) return keeps_nothing(file);
  auto upkeep = std::make_unique<VerbsUpkeep>(file, disk, **endpoint, adapter_, poller);
  return RegionAccess{std::move(*endpoint), std::move(upkeep)};
}

Result<threads::AdapterSite> verbs_site(const EngineOptions& options,
                                        const threads::Topology& topology) {
  const auto device = transport::verbs::Device::open(device_options(options.verbs));
  if (!device) return tl::unexpected(device.error());
  return topology.site_of((*device)->name());
}

Result<std::unique_ptr<Fabric>> open_verbs(const FabricSetup& setup) {
  const EngineOptions& options = setup.options;
  auto device = transport::verbs::Device::open(device_options(options.verbs));
  if (!device) return tl::unexpected(device.error());
  transport::verbs::VerbsHeartbeatOptions beats;
  beats.self = options.replica;
  beats.peers = others_of(options);
  beats.device = *device;
  beats.patience = transport::verbs::patience_of(options.round_trip_us * 1000);
  beats.pause_ns = std::min(options.suspect_after_us, options.link_hint_us) * 1000 / 8;
  auto heartbeats = transport::verbs::VerbsHeartbeats::open(beats);
  if (!heartbeats) return tl::unexpected(heartbeats.error());
  WakeChannels channels;
  while (channels.size() < setup.placement.seats.size()) {
    auto channel = transport::verbs::WakeChannel::open(*device);
    if (!channel) return tl::unexpected(channel.error());
    channels.push_back(std::move(*channel));
  }
  return std::make_unique<VerbsFabric>(setup, *device, std::move(*heartbeats), std::move(channels));
}

std::string stuck_by_adapter(Code /*code*/) {
  return "check the adapter and its network interface (caisson doctor), and look for an "
         "application that keeps a claim";
}

}  // namespace

const FabricType kVerbsFabric{verbs_site, open_verbs, stuck_by_adapter};

transport::verbs::DeviceOptions device_options(const VerbsOptions& verbs) {
  transport::verbs::DeviceOptions device;
  device.address = verbs.address;
  device.name = verbs.device;
  device.port = static_cast<uint8_t>(verbs.port);
  device.gid_index = verbs.gid_index;
  device.traffic_class = static_cast<uint8_t>(verbs.traffic_class);
  device.service_level = static_cast<uint8_t>(verbs.service_level);
  device.partition_key = static_cast<uint16_t>(verbs.pkey);
  return device;
}

transport::verbs::VerbsOptions endpoint_options(const EngineOptions& options) {
  transport::verbs::VerbsOptions verbs;
  verbs.self = options.replica;
  verbs.peers = others_of(options);
  verbs.past_caches = options.verbs.past_caches;
  verbs.post_singly = options.verbs.post_singly;
  verbs.relaxed_ordering = options.verbs.relaxed_ordering;
  verbs.method = method_of(options.verbs.persists_by);
  verbs.patience = transport::verbs::patience_of(options.round_trip_us * 1000);
  verbs.read_patience_ns = kRoundTripsOfARead * options.round_trip_us * 1000;
  verbs.cell_pause_ns = options.round_trip_us * 1000 / 10;
  return verbs;
}

}  // namespace caisson::engine
