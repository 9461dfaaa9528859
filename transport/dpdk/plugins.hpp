// SPDX-License-Identifier: BSD-3-Clause
// DPDK's drivers. Each is a plugin with a name such as "net_ice", and Debian has a package for
// each.
#pragma once

#include <optional>

#include "transport/dpdk/machine.hpp"

namespace caisson::transport::dpdk {

struct PciId {
  uint16_t vendor = 0;
  uint16_t device = 0;
};
// Empty: `device` is no PCI device of sysfs.
std::optional<PciId> pci_id_of(const std::filesystem::path& device);

// The driver that DPDK 22.11 has for such an adapter, installed or not. Empty: caisson knows none.
std::string usual_plugin(PciId id);
// The same for an entry of DpdkOptions::ports.
std::string usual_plugin(const Machine& machine, const std::string& port);

bool has_plugin(const Machine& machine, const std::string& plugin);
// True if one of the installed drivers lists this adapter.
bool has_plugin_for(const Machine& machine, PciId id);
// Debian's package, "librte-net-ice23".
std::string package_of(const Machine& machine, const std::string& plugin);

}  // namespace caisson::transport::dpdk
