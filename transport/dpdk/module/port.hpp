// SPDX-License-Identifier: BSD-3-Clause
// One Ethernet port, with a queue for each poller. If the driver has fewer queues, pollers share
// them. A poller locks its queue for each burst, so the Runtime's thread can take all queues away,
// and set the port up again after a reset.
#pragma once

#include <atomic>
#include <chrono>
#include <mutex>
#include <span>

#include "transport/dpdk/module/eth_dev.hpp"

namespace caisson::transport::dpdk {

// Thread: the Runtime's, except where others are named.
class Port {
 public:
  // `port` is an entry of DpdkOptions::ports. `pool` outlives this object.
  Port(Runtime& runtime, const std::string& port, const DeviceOptions& options, rte_mempool& pool);
  ~Port();
  Port(const Port&) = delete;
  Port& operator=(const Port&) = delete;

  Result<void> open();
  bool stays_probed() const { return device_->adopted(); }
  // Restarts the port if it needs that, and renews its state.
  void look_after();
  PortState state() const;  // [any thread]

  // ---- For pollers. The first two return how many packets they have moved. ----
  uint16_t receive(uint32_t poller, std::span<rte_mbuf*> out);
  uint16_t send(uint32_t poller, std::span<rte_mbuf*> packets);
  uint64_t mac() const { return mac_.load(std::memory_order_relaxed); }
  // Packets from before a restart may still be under way.
  bool has_had_mac(uint64_t other) const { return other == mac() || other == former_mac_.load(); }
  // The host with this Ethernet address has claimed the node's IP address.
  void note_rival(uint64_t other) { rival_.noted.store(other); }
  // Only so many bytes of an IP packet for the node have arrived.
  void note_cut(size_t ip_bytes) { cut_.noted.store(ip_bytes); }

  // ---- For the MemifKeeper ----
  // Between these two calls, no poller uses the port.
  void suspend();
  void resume();
  // True if a packet has arrived since the last call.
  bool has_received() { return received_.exchange(false, std::memory_order_relaxed); }
  bool has_link() const { return device_->has_link(); }
  // No poller may use the port during these.
  Result<void> start() { return device_->start(); }
  bool stop() { return device_->stop(); }  // false: it was not started

 private:
  using Clock = std::chrono::steady_clock;
  struct alignas(kCacheLineBytes) Lock {
    std::atomic<bool> taken{false};
  };
  // A trouble that pollers see in packets. It ends when they have not seen it for a while.
  struct Sighting {
    std::atomic<uint64_t> noted{0};
    uint64_t value = 0;  // 0: it has ended
    Clock::time_point ends_at{};
    void renew(Clock::time_point now);
  };

  template <class Burst>
  uint16_t with_queue(uint32_t poller, Burst burst);
  void restart();
  void ask_rival();
  std::string trouble(const KernelInterface::State& kernel, bool has_link) const;
  void publish();

  Runtime& runtime_;
  const std::string port_;
  rte_mempool& pool_;
  // Pollers read it only under a lock. It is empty only in the destructor.
  std::optional<EthDev> device_;
  std::vector<Lock> locks_;             // by queue; one for each poller
  std::atomic<bool> suspended_{false};  // a busy poller would otherwise always win the lock
  std::atomic<uint16_t> queues_{1};
  std::atomic<uint64_t> mac_{0}, former_mac_{0};
  std::atomic<bool> received_{false};
  Sighting rival_, cut_;
  bool needs_restart_ = false;
  Clock::time_point restart_at_{};
  Clock::time_point asks_rival_until_{};
  std::string restart_failure_;
  mutable std::mutex mutex_;
  PortState state_;  // guarded by mutex_
};

}  // namespace caisson::transport::dpdk
