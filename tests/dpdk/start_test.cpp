// SPDX-License-Identifier: BSD-3-Clause
// The start of DPDK: its arguments on a made-up machine, and its effects on the process.
#include <sys/resource.h>

#include <regex>

#include "tests/dpdk/ports.hpp"
#include "tests/support/made_up_machine.hpp"
#include "transport/dpdk/arguments.hpp"
#include "transport/dpdk/lacks.hpp"
#include "transport/dpdk/plugins.hpp"

namespace caisson::transport::dpdk {
namespace {

using ::testing::Contains;
using ::testing::Not;

class DpdkStart_R54 : public ::testing::Test, protected test::MadeUpMachine {
 protected:
  std::vector<std::string> words(const std::string& port = kPort) {
    options_.ports = {port};
    return eal_arguments(*this, options_, 0);
  }

  DpdkOptions options_;
};

// rte_eal_init would take vfio's pretended group for an IOMMU (is_iommu_enabled), and
// rte_pci_probe_one_driver would then refuse the port (pci_device_iova_mode).
TEST_F(DpdkStart_R54, AdapterWithoutIommuGetsPhysicalAddresses) {
  plug_in("0x1d0f", "0xec20", "vfio-pci");
  guard_by_iommu();
  EXPECT_THAT(words(), Not(Contains("--iova-mode=pa")));
  for (const char* const driver : {"uio_pci_generic", "igb_uio"}) {
    bind(kDevice, driver);
    EXPECT_THAT(words(), Contains("--iova-mode=pa"));
  }
  bind_to_vfio_without_iommu();
  EXPECT_THAT(words(), Contains("--iova-mode=pa"));
  EXPECT_THAT(words("net_af_packet0,iface=eth1"), Not(Contains("--iova-mode=pa")));
}

// vmbus_scan_one looks up the arguments of a device during the start.
TEST_F(DpdkStart_R54, PortOfHyperVIsNamedAtTheStart) {
  const std::string port = "000d3a4e-1c2b-000d-3a4e-1c2b000d3a4e,latency=5";
  EXPECT_THAT(words(port), Contains("--allow=" + port));
  EXPECT_THAT(words(port), Contains("--iova-mode=pa"));
}

// See vdev_netvsc_scan_callback, and auxiliary_parse.
TEST_F(DpdkStart_R54, DriversThatTakeAdaptersUnaskedAreHeldBackIfInstalled) {
  const std::string netvsc = "--vdev=net_vdev_netvsc,ignore=1", auxiliary = "--allow=auxiliary:";
  EXPECT_THAT(words(), Not(Contains(::testing::AnyOf(netvsc, auxiliary))));
  install("net_vdev_netvsc");
  install("bus_auxiliary");
  EXPECT_THAT(words(), ::testing::IsSupersetOf({netvsc, auxiliary}));
  options_.eal = {"--vdev=net_vdev_netvsc0,iface=eth1"};
  EXPECT_THAT(words(), Not(Contains(netvsc)));
}

// doc/guides/nics/ice.rst, "Low Rx latency". iavf does not know that argument.
TEST_F(DpdkStart_R54, IntelE810IsAskedForLowLatencyUnlessThePortSaysOtherwise) {
  plug_in("0x8086", "0x159b", "vfio-pci");
  EXPECT_EQ(probe_arguments(*this, "3B:00.0", {}), "0000:3b:00.0,rx_low_latency=1");
  EXPECT_EQ(probe_arguments(*this, "3b:00.0,rx_low_latency=0", {}),
            "0000:3b:00.0,rx_low_latency=0");
  plug_in("0x8086", "0x1889", "vfio-pci");
  EXPECT_EQ(probe_arguments(*this, kPort, {}), kPort);
}

TEST_F(DpdkStart_R54, MissingDriverIsGivenAsTheCauseOfAFailure) {
  const Error vague{Code::invalid, "failed to parse device"};
  const std::vector<std::string> ports{"net_af_packet0,iface=eth1"};
  EXPECT_EQ(explained(*this, ports, options_, vague).message, vague.message);
  std::filesystem::remove_all(plugins);
  const Error error = explained(*this, ports, options_, vague);
  EXPECT_EQ(error.code, Code::not_found);
  EXPECT_THAT(error.message,
              HasSubstr("install librte-bus-pci23 librte-mempool-ring23 librte-net-af-packet23"));
  options_.eal = {"-d", "/opt/drivers"};
  EXPECT_EQ(explained(*this, ports, options_, vague).message, vague.message);
}

// The ids in the plugins of this machine are the reference for caisson's table.
TEST(DpdkPlugins_R54, TableNamesTheInstalledDriverOfEachAdapter) {
  if (const char* const why = test::why_no_dpdk()) GTEST_SKIP() << why;
  const Machine machine = Machine::here((*load_module(""))->plugins);
  if (machine.plugins.filename() != "pmds-23.0") GTEST_SKIP() << "the table is that of DPDK 22.11";
  const std::regex entry(R"(\[(\d+), (\d+), )");
  int adapters = 0;
  for (const std::string plugin :
       {"net_bnxt", "net_e1000", "net_ena", "net_gve", "net_i40e", "net_iavf", "net_ice", "net_igc",
        "net_ixgbe", "net_mlx4", "net_mlx5", "net_virtio", "net_vmxnet3"}) {
    std::ifstream file(machine.plugins / ("librte_" + plugin + ".so.23.0"), std::ios::binary);
    for (std::string text; std::getline(file, text, '\0');) {
      // net_ice_dcf takes a virtual function only if it is asked to.
      if (!text.starts_with("PMD_INFO_STRING") || text.find("_dcf") != std::string::npos) continue;
      for (std::sregex_iterator at(text.begin(), text.end(), entry), end; at != end; ++at) {
        const PciId id{static_cast<uint16_t>(std::stoi((*at)[1])),
                       static_cast<uint16_t>(std::stoi((*at)[2]))};
        EXPECT_EQ(usual_plugin(id), plugin) << at->str();
        if (++adapters % 50 == 1) {
          EXPECT_TRUE(has_plugin_for(machine, id)) << at->str();
        }
      }
    }
  }
  EXPECT_GT(adapters, 0);
  EXPECT_FALSE(has_plugin_for(machine, {0x14e4, 0x1657})) << "DPDK has no driver for the BCM5719";
}

[[noreturn]] void start_with_few_files() {
  rlimit files{};
  if (getrlimit(RLIMIT_NOFILE, &files) != 0) _exit(2);
  files.rlim_cur = 500;
  if (setrlimit(RLIMIT_NOFILE, &files) != 0 || !open_device({test::dpdk_options(1, 2)})) _exit(2);
  _exit(getrlimit(RLIMIT_NOFILE, &files) == 0 && files.rlim_cur == 500 ? 0 : 1);
}

// rte_eal_memseg_init raises it, which breaks an application that uses select().
TEST(DpdkProcess_R54, LimitOnOpenFilesStaysAsTheApplicationHasSetIt) {
  if (const char* const why = test::why_no_dpdk()) GTEST_SKIP() << why;
  GTEST_FLAG_SET(death_test_style, "threadsafe");
  EXPECT_EXIT(start_with_few_files(), ::testing::ExitedWithCode(0), "");
}

}  // namespace
}  // namespace caisson::transport::dpdk
