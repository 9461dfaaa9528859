// SPDX-License-Identifier: BSD-3-Clause
#include "transport/dpdk/machine.hpp"

#include <linux/capability.h>
#include <sys/resource.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <array>
#include <fstream>

#include "transport/dpdk/device.hpp"

namespace caisson::transport::dpdk {

namespace {

constexpr const char* kUnsafeVfio = "sys/module/vfio/parameters/enable_unsafe_noiommu_mode";

}  // namespace

Machine Machine::here(const std::filesystem::path& plugins) {
  Machine machine;
  machine.plugins = plugins;
  __user_cap_header_struct header{_LINUX_CAPABILITY_VERSION_3, 0};
  std::array<__user_cap_data_struct, 2> halves{};
  if (::syscall(SYS_capget, &header, halves.data()) == 0)
    machine.capabilities = uint64_t{halves[1].effective} << 32 | halves[0].effective;
  if (rlimit limit{}; ::getrlimit(RLIMIT_MEMLOCK, &limit) == 0)
    machine.lockable_bytes = limit.rlim_cur;
  return machine;
}

std::filesystem::path Machine::device_of(const std::string& port) const {
  if (const std::string pci = pci_address(port); !pci.empty())
    return root / "sys/bus/pci/devices" / pci;
  if (const std::string id = vmbus_id(port); !id.empty())
    return root / "sys/bus/vmbus/devices" / id;
  return root / "sys/class/net" / port_argument(port, "iface") / "device";
}

bool Machine::vfio_is_unsafe() const { return first_word_of(root / kUnsafeVfio) == "Y"; }

bool Machine::vfio_can_be_unsafe() const {
  if (is_there(root / "sys/module/vfio")) return is_there(root / kUnsafeVfio);
  std::ifstream config(root / ("boot/config-" + first_word_of(root / "proc/sys/kernel/osrelease")));
  for (std::string line; std::getline(config, line);) {
    if (line == "# CONFIG_VFIO_NOIOMMU is not set") return false;
  }
  return true;
}

// In vfio's unsafe mode DPDK asks for them even behind a real IOMMU (pci_device_iova_mode in
// drivers/bus/pci/linux/pci.c). netvsc passes them to the host (hn_xmit_sg in its hn_rxtx.c).
bool Machine::needs_physical_addresses(const std::string& port) const {
  if (!vmbus_id(port).empty()) return true;
  if (pci_address(port).empty()) return false;
  const std::string driver = kernel_driver_of(device_of(port));
  return driver == "vfio-pci" ? vfio_is_unsafe() : driver.contains("uio");
}

bool is_there(const std::filesystem::path& path) {
  std::error_code error;
  return std::filesystem::exists(path, error);
}

std::string first_word_of(const std::filesystem::path& file) {
  std::string word;
  std::ifstream(file) >> word;
  return word;
}

std::string kernel_driver_of(const std::filesystem::path& device) {
  std::error_code error;
  return std::filesystem::read_symlink(device / "driver", error).filename();
}

// The name is that of vfio_noiommu_group_alloc in Linux's drivers/vfio.
bool has_pretended_iommu(const std::filesystem::path& device) {
  return first_word_of(device / "iommu_group/name") == "vfio-noiommu";
}

}  // namespace caisson::transport::dpdk
