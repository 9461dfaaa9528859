// SPDX-License-Identifier: BSD-3-Clause
// The facts about a machine and a process that decide whether a DPDK port can run. Reading them
// starts no DPDK, so the doctor and the module judge by the same rules.
#pragma once

#include <cstdint>
#include <filesystem>
#include <string>

namespace caisson::transport::dpdk {

struct Machine {
  // This machine, with the rights of the calling thread.
  static Machine here(const std::filesystem::path& plugins);

  std::filesystem::path root = "/";  // holds boot, dev, lib/firmware, proc and sys
  std::filesystem::path plugins;     // from which DPDK loads its drivers; empty: not known
  uint64_t capabilities = 0;         // bit n: the capability with the number n is effective
  uint64_t lockable_bytes = 0;       // RLIMIT_MEMLOCK

  bool has_capability(int number) const { return (capabilities >> number & 1) != 0; }
  // The folder in sysfs of the adapter behind an entry of DpdkOptions::ports.
  std::filesystem::path device_of(const std::string& port) const;
  // True if vfio accepts adapters that have no IOMMU.
  bool vfio_is_unsafe() const;
  // False if the kernel is known to be built without that mode, as Debian's kernels are.
  bool vfio_can_be_unsafe() const;
  // True if the adapter has to be given physical addresses.
  bool needs_physical_addresses(const std::string& port) const;
};

bool is_there(const std::filesystem::path& path);
// Empty: there is no such file.
std::string first_word_of(const std::filesystem::path& file);
// The kernel's driver of a device in sysfs. Empty: it has none.
std::string kernel_driver_of(const std::filesystem::path& device);
// True if vfio has put the device into a group that no IOMMU guards.
bool has_pretended_iommu(const std::filesystem::path& device);

}  // namespace caisson::transport::dpdk
