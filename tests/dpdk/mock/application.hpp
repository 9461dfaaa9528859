// SPDX-License-Identifier: BSD-3-Clause
// For tests/dpdk: an application that uses DPDK itself, and the habits of adapters that are not at
// hand. This library stands in front of a few functions of DPDK. No product links it.
#pragma once

#include <atomic>
#include <cstdint>
#include <span>
#include <string>

namespace caisson::transport::dpdk::mock {

// Starts DPDK, unless it runs.
bool start_dpdk();
// These return false if DPDK refuses.
bool probe(const std::string& arguments);
bool start_port(const std::string& name);
bool stop_port(const std::string& name);
bool is_probed(const std::string& name);
// True if the application's loops over its ports find this one.
bool is_free(const std::string& name);

// As a virtual function does after the reset of its adapter (iavf_handle_pf_event_msg): the port
// raises RTE_ETH_EVENT_INTR_RESET, and moves no packet until it has been configured again.
void break_port(const std::string& name);
// As ena_start and ena_timer_wd_callback do: the next start of a port sets a timer on the calling
// thread. The port breaks when that thread runs its timers.
void break_next_port_by_timer();

// The port, a net_ring, receives this packet as a chain of buffers with so many bytes each, as
// gve_rx_burst of DPDK 24.11 delivers it. Its first queue must be idle.
bool receive_chained(const std::string& name, std::span<const std::byte> packet,
                     size_t piece_bytes);

struct Habits {
  std::atomic<bool> queues_in_powers_of_two{false};  // vmxnet3_dev_configure
  std::atomic<bool> refuses_to_start{false};         // the adapter is still in its reset
  std::atomic<uint16_t> mtu_max{0};                  // gve_dev_info_get; 0: the driver's own
  // Counted:
  std::atomic<int> resets{0};
  std::atomic<int> bursts_during_set_up{0};  // a poller was in a queue while its port was changed
};
Habits& habits();

}  // namespace caisson::transport::dpdk::mock
