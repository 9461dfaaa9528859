// SPDX-License-Identifier: BSD-3-Clause
// The DPDK ports of a cluster on this machine. CAISSON_TEST_DPDK names the driver: memif, which
// needs no set-up, or af_packet inside scripts/ethernet. CAISSON_TEST_MTU: 1500 unless
// given.
#pragma once

#include <unistd.h>

#include <algorithm>
#include <cstdlib>
#include <string>

#include "transport/dpdk/device.hpp"

namespace caisson::test {

// Null: the module is there.
inline const char* why_no_dpdk() {
#ifdef __SANITIZE_THREAD__
  return "TSan does not see how DPDK's libraries synchronise";
#endif
  static const auto loaded = transport::dpdk::load_module("");
  return loaded ? nullptr : loaded.error().message.c_str();
}

inline std::string dpdk_driver() {
  const char* const driver = std::getenv("CAISSON_TEST_DPDK");
  return driver != nullptr ? driver : "memif";
}

// The options of node `id` of `nodes`. `cluster` tells apart the clusters of one process.
inline DpdkOptions dpdk_options(int id, int nodes, int cluster = 0) {
  const auto text = [](int number) { return std::to_string(number); };
  DpdkOptions options;
  options.address = "10.78." + text(cluster % 256) + "." + text(id) + "/24";
  options.huge_pages = false;
  if (const char* const mtu = std::getenv("CAISSON_TEST_MTU"))
    options.mtu = static_cast<uint32_t>(std::stoul(mtu));
  const std::string name = "net_" + dpdk_driver() + text(cluster) + "_" + text(id);
  if (dpdk_driver() != "memif") {
    options.ports = {name + ",iface=node" + text(id)};
    return options;
  }
  for (int peer = 1; peer <= std::max(nodes, 2); ++peer) {
    if (peer == id) continue;
    options.ports.push_back(name + "_" + text(peer) +
                            (id < peer ? ",role=server" : ",role=client") + ",id=" + text(cluster) +
                            ",socket=/caisson-" + text(getpid()) + "-" + text(std::min(id, peer)) +
                            "-" + text(std::max(id, peer)));
  }
  return options;
}

}  // namespace caisson::test
