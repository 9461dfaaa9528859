// SPDX-License-Identifier: BSD-3-Clause
#include "transport/dpdk/arguments.hpp"

#include <algorithm>

#include "transport/dpdk/plugins.hpp"

namespace caisson::transport::dpdk {

namespace {

// Keeps DPDK from the adapters that no node asks for. An allow list holds for one bus only
// (rte_devargs_add), and DPDK does not start if it names a bus whose plugin is missing.
std::vector<std::string> no_other_adapters(const Machine& machine, const DpdkOptions& options) {
  std::vector<std::string> words{"--allow=ffff:ff:1f.7"};
  if (has_plugin(machine, "bus_auxiliary")) words.emplace_back("--allow=auxiliary:");
  // On Hyper-V this driver takes each interface without a route, unless it has been named
  // (vdev_netvsc_scan_callback).
  const auto names_it = [](const std::string& word) { return word.contains("net_vdev_netvsc"); };
  if (has_plugin(machine, "net_vdev_netvsc") && std::ranges::none_of(options.eal, names_it))
    words.emplace_back("--vdev=net_vdev_netvsc,ignore=1");
  return words;
}

}  // namespace

std::vector<std::string> eal_arguments(const Machine& machine, const DpdkOptions& options,
                                       int main_core) {
  std::vector<std::string> words = no_other_adapters(machine, options);
  words.insert(words.end(), {"--no-telemetry", "--log-level=*:error",
                             "--lcores=0@" + std::to_string(main_core)});
  bool physical = false;
  for (const std::string& port : options.ports) {
    physical |= machine.needs_physical_addresses(port);
    // The VMBus probes its devices only now (rte_vmbus_probe), so it needs their arguments now.
    if (!vmbus_id(port).empty()) words.push_back("--allow=" + port);
  }
  // DPDK cannot find this out, because it starts without PCI ports.
  if (physical) words.emplace_back("--iova-mode=pa");
  if (options.huge_pages) {
    words.emplace_back("--in-memory");
  } else {
    words.insert(words.end(), {"--no-huge", "--no-shconf", "-m", "1024"});
  }
  words.insert(words.end(), options.eal.begin(), options.eal.end());
  return words;
}

std::string probe_arguments(const Machine& machine, const std::string& port,
                            const DeviceOptions& options) {
  std::string arguments = device_name(port) + port.substr(port_name(port).size());
  const auto suggest = [&](const std::string& key, uint32_t value) {
    if (port_argument(port, key).empty()) arguments += ',' + key + '=' + std::to_string(value);
  };
  const std::string plugin = usual_plugin(machine, port);
  // These two refuse a large MTU, and take the size of their buffers as an argument instead.
  const uint32_t bytes = buffer_bytes_of(options.dpdk.mtu);
  if (plugin == "net_memif") suggest("bsize", bytes);
  if (plugin == "net_af_packet") {
    suggest("framesz", bytes);
    suggest("blocksz", std::max(bytes, 4096u));
    suggest("framecnt", kDescriptors);
    suggest("qpairs", options.pollers);
  }
  // Otherwise the adapter reports received packets in batches (ice_vsi_queues_bind_intr).
  if (plugin == "net_ice") suggest("rx_low_latency", 1);
  return arguments;
}

}  // namespace caisson::transport::dpdk
