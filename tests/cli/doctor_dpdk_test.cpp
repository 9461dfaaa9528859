// SPDX-License-Identifier: BSD-3-Clause
// The findings of `caisson doctor` about DPDK ports, on a made-up /sys.
#include <gmock/gmock.h>

#include "tests/support/program.hpp"
#include "tools/doctor.hpp"

namespace caisson::test {
namespace {

namespace fs = std::filesystem;
using testing::HasSubstr;

class DoctorOfDpdk : public testing::Test {
 protected:
  void put(const std::string& file, const std::string& text) const {
    fs::create_directories((sys_.path() / file).parent_path());
    write_file(sys_.path() / file, text);
  }
  void bind(const std::string& device, const std::string& driver) const {
    fs::create_directories(sys_.path() / device);
    fs::remove(sys_.path() / device / "driver");
    fs::create_symlink("../drivers/" + driver, sys_.path() / device / "driver");
  }
  // All findings that are not ok, with their remedies.
  std::string complaints(const std::string& port) {
    options_.ports = {port};
    std::vector<tools::Finding> findings;
    tools::examine_dpdk_ports(findings, sys_.path(), options_);
    std::string text;
    for (const tools::Finding& finding : findings) {
      if (finding.level != tools::Finding::Level::ok)
        text += finding.found + ": " + finding.cure + "\n";
    }
    return text;
  }

  const Scratch sys_;
  DpdkOptions options_;
};

TEST_F(DoctorOfDpdk, EachStepToARunningAdapterIsNamed) {
  const std::string device = "bus/pci/devices/0000:3b:00.0", port = "3B:00.0";
  const std::string pages = "devices/system/node/node1/hugepages/hugepages-2048kB/";
  EXPECT_THAT(complaints(port), HasSubstr("no such PCI device"));
  put(device + "/numa_node", "1\n");
  put(device + "/net/eth1/mtu", "1500\n");
  bind(device, "i40e");
  EXPECT_THAT(complaints(port), HasSubstr("the kernel holds it (i40e, eth1)"));
  EXPECT_THAT(complaints(port), HasSubstr("intel_iommu=on"));
  EXPECT_THAT(complaints(port), HasSubstr("--bind=uio_pci_generic 0000:3b:00.0"));
  bind(device + "/iommu_group/devices/0000:3b:00.1", "i40e");
  EXPECT_THAT(complaints(port), HasSubstr("--bind=vfio-pci 0000:3b:00.0"));
  bind(device, "vfio-pci");
  EXPECT_THAT(complaints(port), HasSubstr("--bind=vfio-pci 0000:3b:00.1"));
  bind(device + "/iommu_group/devices/0000:3b:00.1", "vfio-pci");
  put(pages + "nr_hugepages", "1000\n");  // all in use; the remedy must not take any away
  EXPECT_THAT(complaints(port), HasSubstr("echo 1128 >" + (sys_.path() / pages).string()));
  put(pages + "free_hugepages", "128\n");
  EXPECT_EQ(complaints(port), "");
}

TEST_F(DoctorOfDpdk, EachStepToARunningInterfaceIsNamed) {
  const std::string port = "net_af_packet0,iface=eth1,framecnt=512";
  options_.huge_pages = false;
  options_.mtu = 9000;
  EXPECT_THAT(complaints(port), HasSubstr("no such interface"));
  put("class/net/eth1/operstate", "down\n");
  EXPECT_THAT(complaints(port), HasSubstr("ip link set eth1 up"));
  put("class/net/eth1/operstate", "up\n");
  put("class/net/eth1/mtu", "1500\n");
  EXPECT_THAT(complaints(port), HasSubstr("ip link set eth1 mtu 9000"));
  put("class/net/eth1/mtu", "9000\n");
  EXPECT_EQ(complaints(port), "");
}

TEST(DpdkModule_R54, ProgramNeedsNoLibraryOfDpdk) {
  const Outcome libraries = run_other({"/usr/bin/ldd", program()});
  EXPECT_THAT(libraries.output, HasSubstr("libpmem"));
  EXPECT_THAT(libraries.output, Not(HasSubstr("librte")));
}

}  // namespace
}  // namespace caisson::test
