// SPDX-License-Identifier: BSD-3-Clause
// The rules of the table [dpdk].
#include <algorithm>

#include "base/text.hpp"
#include "core/config/config.hpp"
#include "transport/ipv4.hpp"

namespace caisson::engine {

namespace {

std::optional<Violation> dpdk_violation(const std::string& key, std::string sentence) {
  return Violation{"dpdk." + key, std::move(sentence), Code::invalid};
}

std::optional<Violation> check_dpdk_ports(const std::vector<std::string>& ports) {
  if (ports.empty() || ports.size() > kPeersMax) {
    return dpdk_violation(
        "ports",
        "needs 1 to " + std::to_string(kPeersMax) +
            R"( ports: write ["0000:3b:00.0"] for an adapter, or ["net_af_packet0,iface=eth1"] for an interface of the kernel)");
  }
  for (const std::string& port : ports) {
    if (port.empty() || !std::ranges::all_of(port, [](char c) { return c > ' ' && c < 0x7f; })) {
      return dpdk_violation(
          "ports", "has an entry that is no port: write NAME or NAME,KEY=VALUE, without blanks");
    }
  }
  return std::nullopt;
}

std::optional<Violation> check_dpdk_addresses(const DpdkOptions& dpdk) {
  const auto own = transport::parse_ipv4_interface(dpdk.address);
  if (!own) {
    return dpdk_violation(
        "address",
        R"(needs an IPv4 address that no other host and no kernel uses, such as "10.0.1.1/24")");
  }
  const auto gateway = transport::parse_ipv4(dpdk.gateway);
  // The gateway may lie outside of the subnet, as it does for the /32 of a machine in a cloud.
  if (dpdk.gateway.empty() || (gateway && own->mask != 0 && *gateway != own->address))
    return std::nullopt;
  return dpdk_violation(
      "gateway",
      R"(needs the address of a router, and a prefix length in dpdk.address: write for example address = "10.0.1.1/24" and gateway = "10.0.1.254")");
}

}  // namespace

std::optional<Violation> find_dpdk_violation(const EngineOptions& options) {
  const DpdkOptions& dpdk = options.dpdk;
  if (options.fabric != FabricKind::dpdk) {
    if (dpdk.ports.empty() && dpdk.address.empty()) return std::nullopt;
    return Violation{"dpdk", R"(is for node.fabric = "dpdk": leave it out, or choose that fabric)",
                     Code::invalid};
  }
  if (auto found = check_dpdk_ports(dpdk.ports)) return found;
  if (auto found = check_dpdk_addresses(dpdk)) return found;
  const struct {
    const char* key;
    uint32_t value, least, most;
  } numbers[] = {{"mtu", dpdk.mtu, kMtuMin, kMtuMax},
                 {"udp_port", dpdk.udp_port, 1, kUdpPortMax},
                 {"traffic_class", dpdk.traffic_class, 0, kTrafficClassMax}};
  for (const auto& [key, value, least, most] : numbers) {
    if (value >= least && value <= most) continue;
    return dpdk_violation(key, formatted("{} is not allowed: use {} to {}", value, least, most));
  }
  return std::nullopt;
}

}  // namespace caisson::engine
