// SPDX-License-Identifier: BSD-3-Clause
// The findings of `caisson doctor` about a machine, with their remedies.
#pragma once

#include <cstdint>
#include <filesystem>
#include <optional>
#include <string>
#include <vector>

#include "caisson/options.hpp"
#include "tools/shared/finding.hpp"
#include "transport/dpdk/machine.hpp"

namespace caisson::tools {

// The PCIe root port above an adapter. It decides whether the adapter's writes go to the caches.
struct RootPort {
  std::string address;  // 0000:16:00.0
  uint16_t vendor = 0;
  uint16_t device = 0;
  // The register PERFCTRLSTS_0 (offset 0x180), with PERFCTRLSTS_1 in the upper half. Empty: this
  // user may not read it.
  std::optional<uint64_t> control;
};
// Judges whether the adapter's writes go to the caches. `port` empty: the adapter is no PCI device.
Finding ddio_finding(const std::string& adapter, const std::optional<RootPort>& port);

// Judges whether regions can lie on `device` (dax0.0). `sys` is /sys, or a copy of it.
Finding devdax_finding(const std::filesystem::path& sys, const std::string& device, bool writable);
// Judges the kernel's clock source. `clock`: its name in /sys/…/current_clocksource.
Finding clock_finding(const std::string& clock);

// The names in `folder` that begin with `prefix`, in order.
std::vector<std::string> entries_of(const std::filesystem::path& folder, const std::string& prefix);

// All findings about this machine. `directory`: the place for regions, whose file system and free
// space are judged, too.
std::vector<Finding> examine(const std::filesystem::path& directory);

// Each of the following functions adds one group of findings.
void examine_processor(std::vector<Finding>& findings);
void examine_topology(std::vector<Finding>& findings);
void examine_memory(std::vector<Finding>& findings, const std::filesystem::path& directory);
void examine_persistence(std::vector<Finding>& findings, const std::filesystem::path& directory);
void examine_adapters(std::vector<Finding>& findings);
void examine_fabrics(std::vector<Finding>& findings);
void examine_kernel(std::vector<Finding>& findings);
// `configured` is null unless a node with this fabric is examined.
void examine_dpdk(std::vector<Finding>& findings, const DpdkOptions* configured);
void examine_dpdk_ports(std::vector<Finding>& findings, const transport::dpdk::Machine& machine,
                        const DpdkOptions& options);

}  // namespace caisson::tools
