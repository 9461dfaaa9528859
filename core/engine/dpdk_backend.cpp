// SPDX-License-Identifier: BSD-3-Clause
#include "core/engine/dpdk_backend.hpp"

#include <chrono>
#include <mutex>

#include "core/engine/fault_hooks.hpp"
#include "core/threads/clock.hpp"
#include "transport/dpdk/device.hpp"
#include "transport/message/message_endpoint.hpp"
#include "transport/message/message_heartbeats.hpp"
#include "transport/message/system_platform.hpp"

namespace caisson::engine {

namespace {

// A trouble is reported when so many looks in a row have found it, because a link takes seconds to
// come up.
constexpr std::chrono::seconds kPortLookPeriod{1};
constexpr int kPortLooksUntilSure = 4;

transport::message::MessageOptions message_options(const EngineOptions& options) {
  return {options.replica, others_of(options), options.round_trip_us * 1000};
}

class PollerPlatform final : public transport::message::SystemPlatform {
 public:
  explicit PollerPlatform(Idle idle) : idle_(idle) {}
  uint64_t now_ns() override { return clock_.now_ns(); }
  void pause() override { idle_ == Idle::busy ? _mm_pause() : SystemPlatform::pause(); }

 private:
  const Clock& clock_ = Clock::instance();
  const Idle idle_;
};

// Only the poller stores to the ring, so no peer has access once the poller has ended.
class MessageUpkeep final : public Upkeep {
 public:
  explicit MessageUpkeep(pmem::FileRegion& region) : region_(region) {}
  bool run() override { return true; }
  void look_at_file() override { region_.look_at_name(); }
  bool file_deleted() const override { return region_.deleted(); }
  bool release() override {
    region_.release_lock();
    return true;
  }

 private:
  pmem::FileRegion& region_;
};

class DpdkAdapter final : public Adapter {
 public:
  DpdkAdapter(std::unique_ptr<transport::dpdk::Device> device, uint32_t pollers, Idle idle)
      : device_(std::move(device)), platform_(idle) {
    for (uint32_t i = 0; i < pollers; ++i) {
      dispatchers_.push_back(std::make_unique<transport::message::Dispatcher>(
          fault_hooks().carrier(device_->carrier(i)), platform_));
    }
  }

  Result<LogBackend> open_log(const EngineOptions& options, uint32_t poller,
                              std::unique_ptr<pmem::FileRegion> region) override {
    if (region->persistence() == Persistence::none) return keeps_nothing(region->path());
    auto endpoint = std::make_unique<transport::message::MessageEndpoint>(
        *dispatcher(poller), std::make_unique<transport::message::MappedRing>(*region),
        message_options(options));
    if (const auto opened = endpoint->open(); !opened) return tl::unexpected(opened.error());
    LogBackend backend;
    backend.upkeep = std::make_unique<MessageUpkeep>(*region);
    backend.region = fault_hooks().region(std::move(region), RegionUse::replica);
    backend.endpoint = fault_hooks().endpoint(std::move(endpoint), *backend.region);
    return backend;
  }
  transport::message::Dispatcher* dispatcher(uint32_t poller) override {
    return dispatchers_.at(poller).get();
  }
  std::string fault() const override {
    const std::lock_guard lock(mutex_);
    return fault_;
  }
  void close() override { device_.reset(); }

  // Reports each lasting trouble once. Thread: the housekeeper.
  void look(ReplicaSet unheard, const std::function<void(const Error&)>& tell) {
    const auto now = std::chrono::steady_clock::now();
    if (now < look_at_) return;
    look_at_ = now + kPortLookPeriod;
    const std::string found = trouble(unheard);
    looks_ = found == std::exchange(found_, found) ? looks_ + 1 : 1;
    if (!found.empty() && looks_ != kPortLooksUntilSure) return;
    if (!found.empty()) tell({Code::io, found});
    const std::lock_guard lock(mutex_);
    fault_ = found;
  }

 private:
  std::string trouble(ReplicaSet unheard) const {
    for (const auto& port : device_->ports()) {
      if (!port.up)
        return "the DPDK port " + port.name + " has no link: check its cable, and the other end";
    }
    if (unheard.empty()) return "";
    return "replica " + std::to_string(std::countr_zero(unheard.bits)) +
           " has answered over its control link, but not over DPDK: check dpdk.address on both "
           "nodes, and that the network carries UDP packets of dpdk.mtu bytes";
  }

  std::unique_ptr<transport::dpdk::Device> device_;
  PollerPlatform platform_;
  std::vector<std::unique_ptr<transport::message::Dispatcher>> dispatchers_;
  std::chrono::steady_clock::time_point look_at_{};
  std::string found_;
  int64_t looks_ = 0;
  mutable std::mutex mutex_;
  std::string fault_;  // guarded by mutex_
};

}  // namespace

AdapterSite dpdk_site(const EngineOptions& options, const Topology& topology) {
  const std::string& port = options.dpdk.ports.front();
  const std::string pci = transport::dpdk::pci_address(port);
  const std::string device =
      pci.empty() ? "/sys/class/net/" + transport::dpdk::port_argument(port, "iface") + "/device"
                  : "/sys/bus/pci/devices/" + pci;
  return {transport::dpdk::port_name(port), topology.node_of_device(device)};
}

Result<NodeBackend> dpdk_node_backend(const EngineOptions& options, const AdapterSite& site,
                                      const Placement& placement,
                                      std::function<void(const Error&)> tell) {
  const auto pollers = static_cast<uint32_t>(placement.seats.size());
  const int numa_node = site.numa_node >= 0 ? site.numa_node : placement.seats.front().numa_node;
  auto device = transport::dpdk::open_device({options.dpdk, pollers, numa_node});
  if (!device) return tl::unexpected(device.error());
  auto adapter = std::make_unique<DpdkAdapter>(std::move(*device), pollers, options.idle);
  const uint64_t pause_ns =
      std::min({4 * options.round_trip_us, options.suspect_after_us, options.link_hint_us}) * 1000 /
      8;
  auto heartbeats = std::make_unique<transport::message::MessageHeartbeats>(
      *adapter->dispatcher(0), message_options(options), pause_ns);
  if (const auto opened = heartbeats->open(); !opened) return tl::unexpected(opened.error());
  NodeBackend node;
  node.look_after = [&ports = *adapter, &beats = *heartbeats, tell = std::move(tell)] {
    ports.look(beats.unheard(), tell);
  };
  node.adapter = std::move(adapter);
  node.heartbeats = std::move(heartbeats);
  return node;
}

}  // namespace caisson::engine
