// SPDX-License-Identifier: BSD-3-Clause
// The findings of `caisson doctor` about DPDK ports, on a made-up machine.
#include <gmock/gmock.h>
#include <linux/capability.h>

#include "tests/support/made_up_machine.hpp"
#include "tests/support/program.hpp"
#include "tools/doctor/doctor.hpp"

namespace caisson::test {
namespace {

using testing::HasSubstr;

class DoctorOfDpdk : public testing::Test, protected MadeUpMachine {
 protected:
  DoctorOfDpdk() { put("sys/kernel/mm/hugepages/hugepages-2048kB/free_hugepages", "128\n"); }

  // All findings that are not ok, with their remedies.
  std::string complaints(const std::string& port = kPort) {
    options_.ports = {port};
    std::vector<tools::Finding> findings;
    tools::examine_dpdk_ports(findings, *this, options_);
    std::string text;
    for (const tools::Finding& finding : findings) {
      if (finding.level != tools::Finding::Level::ok)
        text += finding.found + ": " + finding.cure + "\n";
    }
    return text;
  }

  DpdkOptions options_;
};

TEST_F(DoctorOfDpdk, EachStepToARunningAdapterIsNamed) {
  const std::string port = "3B:00.0", other = kDevice + "/iommu_group/devices/0000:3b:00.1";
  const std::string pages = "sys/devices/system/node/node1/hugepages/hugepages-2048kB/";
  EXPECT_THAT(complaints(port), HasSubstr("no such PCI device"));
  plug_in("0x8086", "0x1572", "i40e");
  put(kDevice + "/numa_node", "1\n");
  put(kDevice + "/net/eth1/mtu", "1500\n");
  EXPECT_THAT(complaints(port), HasSubstr("apt-get install librte-net-i40e23"));
  install("net_i40e", 0x8086, 0x1572);
  EXPECT_THAT(complaints(port), HasSubstr("the kernel holds it (i40e, eth1)"));
  EXPECT_THAT(complaints(port), HasSubstr("intel_iommu=on"));
  guard_by_iommu();
  bind(other, "i40e");
  EXPECT_THAT(complaints(port),
              HasSubstr("vfio-pci && dpdk-devbind.py --bind=vfio-pci 0000:3b:00.0"));
  bind(kDevice, "vfio-pci");
  EXPECT_THAT(complaints(port), HasSubstr("--bind=vfio-pci 0000:3b:00.1"));
  bind(other, "vfio-pci");
  put(pages + "nr_hugepages", "1000\n");  // all in use; the remedy must not take any away
  EXPECT_THAT(complaints(port), HasSubstr("echo 1128 >" + (root / pages).string()));
  put(pages + "free_hugepages", "128\n");
  EXPECT_EQ(complaints(port), "");
}

TEST_F(DoctorOfDpdk, EachStepToARunningInterfaceIsNamed) {
  const std::string port = "net_af_packet0,iface=eth1,framecnt=512";
  options_.huge_pages = false;
  options_.mtu = 9000;
  EXPECT_THAT(complaints(port), HasSubstr("no such interface"));
  put("sys/class/net/eth1/operstate", "down\n");
  EXPECT_THAT(complaints(port), HasSubstr("ip link set eth1 up"));
  put("sys/class/net/eth1/operstate", "up\n");
  put("sys/class/net/eth1/mtu", "1500\n");
  EXPECT_THAT(complaints(port), HasSubstr("ip link set eth1 mtu 9000"));
  put("sys/class/net/eth1/mtu", "9000\n");
  EXPECT_EQ(complaints(port), "");
  capabilities = 1 << CAP_NET_RAW;
  EXPECT_THAT(complaints(port), HasSubstr("lacks CAP_NET_ADMIN: "));
  EXPECT_THAT(complaints(port), HasSubstr("/usr/share/caisson/systemd/dpdk.conf"));
  capabilities |= 1 << CAP_NET_ADMIN;
  EXPECT_THAT(complaints(port), HasSubstr("locks 12288 KiB"));
  lockable_bytes = 12 << 20;
  EXPECT_EQ(complaints(port), "");
}

TEST_F(DoctorOfDpdk, OrdinaryUserNeedsTheGroupOfVfioAndLockedMemory) {
  plug_in("0x8086", "0x1572", "vfio-pci");
  install("net_i40e", 0x8086, 0x1572);
  guard_by_iommu();
  capabilities = 0;
  EXPECT_THAT(complaints(), HasSubstr("LimitMEMLOCK"));
  lockable_bytes = UINT64_MAX;
  EXPECT_EQ(complaints(), "");
  std::filesystem::remove(root / "dev/vfio/7");
  EXPECT_THAT(complaints(), HasSubstr("cannot open " + (root / "dev/vfio/7").string()));
}

// The steps of doc/guides/nics/ena.rst in DPDK 22.11.
TEST_F(DoctorOfDpdk, MachineWithoutIommuIsLedToVfioAndIsNotCalledProtected) {
  plug_in("0x1d0f", "0xec20", "ena");
  EXPECT_THAT(complaints(), HasSubstr("apt-get install librte-net-ena23"));
  install("net_ena", 0x1d0f, 0xec20);
  const auto vfio = HasSubstr("enable_unsafe_noiommu_mode && dpdk-devbind.py --bind=vfio-pci");
  EXPECT_THAT(complaints(), vfio);
  bind(kDevice, "uio_pci_generic");
  EXPECT_THAT(complaints(), vfio);
  bind_to_vfio_without_iommu();
  EXPECT_THAT(complaints(), testing::MatchesRegex("only pretended[^\n]*no protection[^\n]*\n"));
  capabilities = 1 << CAP_NET_RAW | 1 << CAP_NET_ADMIN;
  options_.huge_pages = false;
  EXPECT_THAT(complaints(),
              HasSubstr("lacks CAP_SYS_ADMIN and CAP_SYS_RAWIO: run the node as root"));
  EXPECT_THAT(complaints(), HasSubstr("dpdk.huge_pages = true"));
}

TEST_F(DoctorOfDpdk, KernelWhoseVfioNeedsAnIommuIsLedToUio) {
  put("proc/sys/kernel/osrelease", "6.1.0-59-cloud-amd64\n");
  put("boot/config-6.1.0-59-cloud-amd64", "CONFIG_VFIO=m\n# CONFIG_VFIO_NOIOMMU is not set\n");
  plug_in("0x1af4", "0x1041", "virtio-pci");
  EXPECT_THAT(complaints(), HasSubstr("--bind=uio_pci_generic 0000:3b:00.0"));
  std::filesystem::remove_all(root / "boot");
  put("sys/module/vfio/refcnt", "0\n");  // it is loaded, and has no such parameter
  plug_in("0x1d0f", "0xec20", "ena");
  EXPECT_THAT(complaints(), HasSubstr("dpdk-kmods-dkms && modprobe igb_uio"));
}

// ice_dev_init fails unless ice_load_pkg finds the file, or safe mode is allowed.
TEST_F(DoctorOfDpdk, IntelE810NeedsItsDriverAndItsFirmware) {
  plug_in("0x8086", "0x159b", "vfio-pci");
  guard_by_iommu();
  std::filesystem::remove(plugins / "librte_mempool_ring.so.23.0");
  EXPECT_THAT(complaints(), HasSubstr("install librte-mempool-ring23 librte-net-ice23\n"));
  install("mempool_ring");
  install("net_ice", 0x8086, 0x159b);
  put("lib/firmware/intel/ice/ddp/ice-1.3.30.0.pkg", "");  // DPDK does not look for this name
  put("lib/firmware/intel/ice/ddp/ice.pkg.zst", "");
  EXPECT_THAT(complaints(), HasSubstr("/lib/firmware/intel/ice/ddp/ice.pkg is missing"));
  EXPECT_EQ(complaints("3b:00.0,safe-mode-support=1"), "");
  put("lib/firmware/updates/intel/ice/ddp/ice.pkg", "");
  EXPECT_EQ(complaints(), "");
}

TEST_F(DoctorOfDpdk, AdapterThatNoDriverListsIsNotCalledReady) {
  plug_in("0x14e4", "0x1657", "vfio-pci");
  guard_by_iommu();
  install("net_bnxt", 0x14e4, 0x16d7);
  EXPECT_THAT(complaints(), HasSubstr("knows its PCI id, 0x14e4:0x1657"));
  install("net_future", 0x14e4, 0x1657);
  EXPECT_EQ(complaints(), "");
}

// mlx5_dev_configure calls mlx5_dev_set_mtu, which changes the kernel's interface.
TEST_F(DoctorOfDpdk, MellanoxNeedsCapabilitiesAndTheMtuOfItsInterface) {
  plug_in("0x15b3", "0x101d", "mlx5_core");
  put(kDevice + "/net/eth1/mtu", "9000\n");
  capabilities = 0;
  EXPECT_THAT(complaints(), HasSubstr("apt-get install librte-net-mlx5-23"));
  EXPECT_THAT(complaints(), HasSubstr("lacks CAP_NET_RAW and CAP_NET_ADMIN"));
  EXPECT_THAT(complaints(), HasSubstr("MTU of eth1 from 9000 to 1500"));
  options_.mtu = 9000;
  EXPECT_THAT(complaints(), Not(HasSubstr("MTU")));
}

// doc/guides/nics/gve.rst in DPDK 22.11.
TEST_F(DoctorOfDpdk, GoogleAdapterNeedsASmallerMtu) {
  plug_in("0x1ae0", "0x0042", "vfio-pci");
  EXPECT_THAT(complaints(), HasSubstr("set dpdk.mtu = 1460"));
  options_.mtu = 1460;
  EXPECT_THAT(complaints(), Not(HasSubstr("dpdk.mtu")));
}

// The steps of doc/guides/nics/netvsc.rst.
TEST_F(DoctorOfDpdk, EachStepToARunningPortOfHyperVIsNamed) {
  const std::string id = "000d3a4e-1c2b-000d-3a4e-1c2b000d3a4e";
  EXPECT_THAT(complaints(id), HasSubstr("no such device on the VMBus"));
  bind("sys/bus/vmbus/devices/" + id, "hv_netvsc");
  EXPECT_THAT(complaints(id), HasSubstr("apt-get install librte-net-netvsc23"));
  EXPECT_THAT(complaints(id), HasSubstr("set-override " + id + " uio_hv_generic"));
  install("net_netvsc");
  bind("sys/bus/vmbus/devices/" + id, "uio_hv_generic");
  EXPECT_EQ(complaints(id), "");
}

TEST(DpdkModule_R54, ProgramNeedsNoLibraryOfDpdk) {
  const Outcome libraries = run_other({"/usr/bin/ldd", program()});
  EXPECT_THAT(libraries.output, HasSubstr("libpmem"));
  EXPECT_THAT(libraries.output, Not(HasSubstr("librte")));
}

}  // namespace
}  // namespace caisson::test
