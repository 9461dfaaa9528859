// SPDX-License-Identifier: BSD-3-Clause
// The arguments with which the module starts DPDK and probes a port.
#pragma once

#include "transport/dpdk/device.hpp"
#include "transport/dpdk/machine.hpp"

namespace caisson::transport::dpdk {

inline constexpr uint16_t kDescriptors = 1024;  // of each queue, in each direction

// The room for one packet. net_af_packet wants whole pages above 2 KiB.
constexpr uint32_t buffer_bytes_of(uint32_t mtu) {
  return mtu <= 1500 ? 2048 : (mtu + 128 + 4095) / 4096 * 4096;
}

// Without the name of the program. The words of `options.eal` come last, and so prevail.
std::vector<std::string> eal_arguments(const Machine& machine, const DpdkOptions& options,
                                       int main_core);

// The entry `port` of DpdkOptions::ports, with its full name and the arguments that it leaves out.
std::string probe_arguments(const Machine& machine, const std::string& port,
                            const DeviceOptions& options);

}  // namespace caisson::transport::dpdk
