// SPDX-License-Identifier: BSD-3-Clause
// The files by which caisson judges a machine for DPDK, in a scratch directory.
#pragma once

#include <fstream>

#include "tests/pmem/scratch.hpp"
#include "transport/dpdk/machine.hpp"

namespace caisson::test {

// At first it has the drivers that each port needs, and its process has every right.
class MadeUpMachine : public transport::dpdk::Machine {
 public:
  static constexpr const char* kPort = "0000:3b:00.0";
  static inline const std::string kDevice = "sys/bus/pci/devices/0000:3b:00.0";

  MadeUpMachine() {
    root = scratch_.path();
    plugins = root / "pmds-23.0";
    capabilities = ~uint64_t{0};
    lockable_bytes = 8 << 20;
    for (const char* const plugin : {"bus_pci", "mempool_ring", "net_af_packet"}) install(plugin);
  }

  void put(const std::string& file, const std::string& text) const {
    std::filesystem::create_directories((root / file).parent_path());
    std::ofstream(root / file) << text;
  }
  void link(const std::string& file, const std::string& target) const {
    std::filesystem::create_directories((root / file).parent_path());
    std::filesystem::remove(root / file);
    std::filesystem::create_symlink(root / target, root / file);
  }
  void bind(const std::string& device, const std::string& driver) const {
    link(device + "/driver", "drivers/" + driver);
  }
  // The text is that of DPDK's buildtools/pmdinfogen.py.
  void install(const std::string& plugin, int vendor = 0, int device = 0) const {
    put("pmds-23.0/librte_" + plugin + ".so.23.0",
        R"(PMD_INFO_STRING= {"pci_ids": [[)" + std::to_string(vendor) + ", " +
            std::to_string(device) + ", 65535, 65535]]}");
  }
  // Puts an adapter at kPort, with ids such as "0x8086".
  void plug_in(const std::string& vendor, const std::string& device,
               const std::string& driver) const {
    put(kDevice + "/vendor", vendor + "\n");
    put(kDevice + "/device", device + "\n");
    bind(kDevice, driver);
  }
  // Puts the adapter into the IOMMU group 7, whose file the process may open.
  void guard_by_iommu() const {
    put("sys/kernel/iommu_groups/7/type", "DMA\n");
    link(kDevice + "/iommu_group", "sys/kernel/iommu_groups/7");
    put("dev/vfio/7", "");
  }
  // As vfio_noiommu_group_alloc and vfio_create_group of Linux's drivers/vfio leave it.
  void bind_to_vfio_without_iommu() const {
    put("sys/module/vfio/parameters/enable_unsafe_noiommu_mode", "Y\n");
    put("sys/kernel/iommu_groups/0/name", "vfio-noiommu\n");
    link(kDevice + "/iommu_group", "sys/kernel/iommu_groups/0");
    put("dev/vfio/noiommu-0", "");
    bind(kDevice, "vfio-pci");
  }

 private:
  const test::Scratch scratch_;
};

}  // namespace caisson::test
