// SPDX-License-Identifier: BSD-3-Clause
// One Ethernet port, with a queue for each poller. If the driver has fewer queues, pollers share
// them.
#pragma once

#include <rte_ethdev.h>

#include <atomic>
#include <span>

#include "transport/dpdk/device.hpp"
#include "transport/dpdk/module/runtime.hpp"

namespace caisson::transport::dpdk {

inline constexpr uint16_t kDescriptors = 1024;  // of each queue, in each direction

// The room for one packet. net_af_packet wants whole pages above 2 KiB.
constexpr uint32_t buffer_bytes_of(uint32_t mtu) {
  return mtu <= RTE_ETHER_MTU ? 2048 : (mtu + 128 + 4095) / 4096 * 4096;
}

// Thread: the Runtime's, except where pollers are named.
class Port {
 public:
  explicit Port(Runtime& runtime) : runtime_(runtime) {}
  ~Port();
  Port(const Port&) = delete;
  Port& operator=(const Port&) = delete;

  // `port` is an entry of DpdkOptions::ports. `pool` outlives this object.
  Result<void> open(const std::string& port, const DeviceOptions& options, rte_mempool* pool);
  PortState state() const;

  // ---- For pollers. Both calls return how many packets they have moved. ----
  uint16_t receive(uint32_t poller, std::span<rte_mbuf*> out);
  uint16_t send(uint32_t poller, std::span<rte_mbuf*> packets);
  uint64_t mac() const { return mac_; }

  // ---- For the MemifKeeper ----
  // Between these two calls, no poller uses the port.
  void suspend();
  void resume();
  // True if a packet has arrived since the last call.
  bool has_received() { return received_.exchange(false, std::memory_order_relaxed); }
  // No poller may use the port during these. 0, or DPDK's negative error number.
  int start();
  bool stop();  // false: it was not started

 private:
  struct alignas(kCacheLineBytes) Lock {
    std::atomic<bool> taken{false};
  };
  bool try_lock(uint16_t queue) {
    return !shared_ || (!suspended_.load(std::memory_order_relaxed) &&
                        !locks_[queue].taken.exchange(true, std::memory_order_acquire));
  }
  void unlock(uint16_t queue) { locks_[queue].taken.store(false, std::memory_order_release); }
  Result<void> probe(const std::string& port, const DeviceOptions& options);
  Result<void> configure(const DeviceOptions& options, rte_mempool* pool);
  void steer(const DeviceOptions& options) const;
  tl::unexpected<Error> refused(const std::string& what, int error) const;
  uint16_t queue_of(uint32_t poller) const {
    return static_cast<uint16_t>(poller < queues_ ? poller : poller % queues_);
  }

  Runtime& runtime_;
  std::string name_;
  uint16_t id_ = RTE_MAX_ETHPORTS;
  rte_eth_dev_info info_{};
  uint64_t mac_ = 0;
  uint16_t queues_ = 1;
  bool shared_ = false;
  bool started_ = false;
  std::atomic<bool> suspended_{false};  // a busy poller would otherwise always win the lock
  std::atomic<bool> received_{false};
  std::vector<Lock> locks_;
};

}  // namespace caisson::transport::dpdk
