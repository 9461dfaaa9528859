// SPDX-License-Identifier: BSD-3-Clause
// One Ethernet device of DPDK: takes it, sets it up, resets it and gives it back. No poller may use
// its queues during a call that changes it. Thread: the Runtime's.
#pragma once

#include <rte_ethdev.h>

#include <atomic>
#include <optional>

#include "transport/dpdk/arguments.hpp"
#include "transport/dpdk/module/kernel_interface.hpp"
#include "transport/dpdk/module/runtime.hpp"

namespace caisson::transport::dpdk {

inline bool is_memif(const std::string& port) { return port.starts_with("net_memif"); }

class EthDev {
 public:
  // `port` is an entry of DpdkOptions::ports. `pool` outlives this object.
  EthDev(Runtime& runtime, std::string port, DeviceOptions options, rte_mempool& pool);
  ~EthDev();
  EthDev(const EthDev&) = delete;
  EthDev& operator=(const EthDev&) = delete;

  // Probes the device, or adopts it if it is probed and free. Leaves it stopped, with its queues.
  Result<void> open();
  Result<void> start();
  bool stop();  // false: it was not started
  // Sets the device up again, and starts it. May take seconds, and may be repeated if it fails.
  Result<void> restart();
  // True if the driver has asked for restart() since the last call.
  bool has_asked_for_reset() { return asks_for_reset_.exchange(false); }

  const std::string& name() const { return name_; }
  const std::string& driver() const { return driver_; }
  const DeviceOptions& options() const { return options_; }
  // Null: the device does not lie on an interface of the kernel.
  const KernelInterface* interface() const { return interface_ ? &*interface_ : nullptr; }
  // The application or the start of DPDK has probed it, so it stays probed after this object.
  bool adopted() const { return adopted_ && id_ != RTE_MAX_ETHPORTS; }
  bool has_link() const;
  uint16_t id() const { return id_; }
  bool started() const { return started_; }
  uint16_t queues() const { return queues_; }
  uint64_t mac() const { return mac_; }

  // The error for a call of DPDK that has returned `error`.
  tl::unexpected<Error> refused(const std::string& what, int error) const;

 private:
  Result<void> probe();
  Result<void> own(uint16_t id);
  void disown();
  void remove();
  Result<void> configure();
  Result<void> choose_queues(const rte_eth_conf& conf);
  void steer() const;
  tl::unexpected<Error> failed(Error error) const;
  static int on_reset(uint16_t id, rte_eth_event_type event, void* self, void* answer);

  Runtime& runtime_;
  const std::string port_;
  const DeviceOptions options_;
  rte_mempool& pool_;
  const std::string name_;
  std::string arguments_;  // of the probe
  std::string driver_;
  std::optional<KernelInterface> interface_;
  bool adopted_ = false;
  uint16_t id_ = RTE_MAX_ETHPORTS;  // that value: it is not ours now
  rte_eth_dev_info info_{};
  uint16_t queues_ = 1;
  uint64_t mac_ = 0;
  bool started_ = false;
  std::atomic<bool> asks_for_reset_{false};  // set by a thread of DPDK or of the driver
};

}  // namespace caisson::transport::dpdk
