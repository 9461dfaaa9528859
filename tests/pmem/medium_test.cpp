// SPDX-License-Identifier: BSD-3-Clause
// How the engine judges the memory of a region. The tests make trees like /sys, because no machine
// has all of these devices.
#include <gtest/gtest.h>

#include <filesystem>
#include <fstream>

#include "pmem/file_region.hpp"
#include "tests/pmem/scratch.hpp"

namespace caisson::pmem {
namespace {

using std::filesystem::path;
using test::Scratch;

class MediumTest : public ::testing::Test {
 protected:
  path sys() const { return directory.path(); }

  static void write(const path& file, const std::string& text) {
    std::filesystem::create_directories(file.parent_path());
    std::ofstream(file) << text << '\n';
  }
  // Links a device number to its device, as the kernel does.
  void name(const std::string& number, const path& device) {
    std::filesystem::create_directories(sys() / device);
    std::filesystem::create_directories((sys() / number).parent_path());
    std::filesystem::create_directory_symlink(sys() / device, sys() / number);
  }
  void region(const path& bus, const std::string& region, const std::string& domain) {
    write(sys() / bus / "provider", "ACPI.NFIT");
    write(sys() / bus / region / "devtype", "nd_pmem");
    write(sys() / bus / region / "persistence_domain", domain);
  }
  void module(const path& bus, const std::string& region, int number, const std::string& id,
              const std::string& unsafe) {
    const std::string name = "nmem" + id;
    write(sys() / bus / region / ("mapping" + std::to_string(number)), name + ",0,1073741824,0");
    write(sys() / bus / name / "nfit/id", "8089-a2-1837-" + id);
    if (!unsafe.empty()) write(sys() / bus / name / "nfit/dirty_shutdown", unsafe);
  }

  const path nfit = "devices/LNXSYSTM:00/ACPI0012:00/ndbus0";
  Scratch directory;
};

TEST_F(MediumTest, DevdaxOnAnNvdimmKeepsStores) {
  region(nfit, "region0", "memory_controller");
  name("dev/char/252:0", nfit / "region0/dax0.1/dax0.0");
  const Medium medium = medium_of(sys(), "dev/char/252:0");
  EXPECT_EQ(medium.regions, 1u);
  EXPECT_EQ(persistence_on(medium, true, Persistence::adr), Persistence::adr);
}

TEST_F(MediumTest, DevdaxOnOrdinaryMemoryIsRefused) {
  for (const char* const device :
       {"devices/platform/hmem.0/dax0.0",
        "devices/platform/ACPI0017:00/root0/decoder0.0/region0/dax_region0/dax1.0"}) {
    const std::string number = "dev/char/252:" + path(device).filename().string();
    name(number, device);
    const auto found = persistence_on(medium_of(sys(), number), true, Persistence::eadr);
    ASSERT_FALSE(found) << device;
    EXPECT_EQ(found.error().code, Code::unsupported);
  }
}

TEST_F(MediumTest, VolatileRegionsAndVirtioPmemAreRefused) {
  region(nfit, "region0", "memory_controller");
  write(sys() / nfit / "region0/devtype", "nd_volatile");
  name("dev/char/252:0", nfit / "region0/dax0.1/dax0.0");
  EXPECT_FALSE(persistence_on(medium_of(sys(), "dev/char/252:0"), true, Persistence::adr));

  const path virtio = "devices/pci0000:00/0000:00:04.0/virtio1/ndbus1";
  region(virtio, "region1", "");
  write(sys() / virtio / "provider", "virtio-pmem");
  name("dev/char/252:1", virtio / "region1/dax1.1/dax1.0");
  EXPECT_FALSE(persistence_on(medium_of(sys(), "dev/char/252:1"), true, Persistence::adr));
}

TEST_F(MediumTest, CachesAreSavedOnlyWhereEveryRegionBeneathSaysSo) {
  region(nfit, "region0", "cpu_cache");
  region(nfit, "region1", "memory_controller");
  name("dev/block/259:0", nfit / "region0/namespace0.0/block/pmem0");
  name("dev/block/259:1", nfit / "region1/pfn1.0/block/pmem1");
  const Medium saved = medium_of(sys(), "dev/block/259:0");
  EXPECT_EQ(persistence_on(saved, false, Persistence::eadr), Persistence::eadr);
  EXPECT_EQ(persistence_on(saved, false, Persistence::adr), Persistence::adr);
  // PMEM2_FORCE_GRANULARITY=BYTE makes libpmem2 say so of any memory.
  const Medium controller = medium_of(sys(), "dev/block/259:1");
  EXPECT_EQ(persistence_on(controller, false, Persistence::eadr), Persistence::adr);
  EXPECT_EQ(persistence_on(Medium{}, false, Persistence::eadr), Persistence::adr);

  name("dev/block/253:0", "devices/virtual/block/dm-0");
  const path slaves = sys() / "devices/virtual/block/dm-0/slaves";
  std::filesystem::create_directories(slaves);
  for (const char* const number : {"259:0", "259:1"}) {
    std::filesystem::create_directory_symlink(sys() / "dev/block" / number, slaves / number);
  }
  const Medium both = medium_of(sys(), "dev/block/253:0");
  EXPECT_EQ(both.regions, 2u);
  EXPECT_FALSE(both.caches_saved);
}

TEST_F(MediumTest, UnsafeShutdownsAreThoseOfAllModules) {
  region(nfit, "region0", "memory_controller");
  module(nfit, "region0", 0, "1", "3");
  module(nfit, "region0", 1, "2", "4");
  name("dev/char/252:0", nfit / "region0/dax0.1/dax0.0");
  const auto before = medium_of(sys(), "dev/char/252:0").shutdowns;
  ASSERT_TRUE(before);
  EXPECT_EQ(before->unsafe, 7u);
  EXPECT_FALSE(lost_lines(before, medium_of(sys(), "dev/char/252:0").shutdowns));

  module(nfit, "region0", 1, "2", "5");
  EXPECT_TRUE(lost_lines(before, medium_of(sys(), "dev/char/252:0").shutdowns));
  module(nfit, "region0", 1, "9", "6");
  EXPECT_FALSE(lost_lines(before, medium_of(sys(), "dev/char/252:0").shutdowns))
      << "the region was copied to other modules";
  module(nfit, "region0", 1, "7", "");
  EXPECT_FALSE(medium_of(sys(), "dev/char/252:0").shutdowns) << "one of them counts nothing";
}

TEST_F(MediumTest, DevicesThatCanOnlyBeMappedInLargerUnitsAreRefused) {
  const path about = sys() / "dax0.0";
  write(about / "size", "68719476736");
  EXPECT_EQ(devdax_bytes(about, "/dev/dax0.0"), 68719476736u) << "older kernels tell no alignment";
  write(about / "align", "2097152");
  EXPECT_EQ(devdax_bytes(about, "/dev/dax0.0"), 68719476736u);
  write(about / "align", "1073741824");
  const auto large = devdax_bytes(about, "/dev/dax0.0");
  ASSERT_FALSE(large);
  EXPECT_NE(large.error().message.find("--align=2M"), std::string::npos) << large.error().message;
  EXPECT_EQ(devdax_bytes(sys() / "null", "/dev/null").error().code, Code::invalid);
}

OpenOptions counting(uint64_t unsafe, UnsafeShutdown what = UnsafeShutdown::refused) {
  OpenOptions options;
  options.unsafe_shutdown = what;
  options.medium.emplace().shutdowns = Shutdowns{1, unsafe};
  return options;
}

TEST(UnsafeShutdowns, ARegionThatMayHaveLostFlushedLinesIsRefused) {
  const Scratch directory;
  const std::string file = directory / "log";
  { ASSERT_TRUE(FileRegion::create(file, testing::small_region())); }
  ASSERT_TRUE(FileRegion::open(file, counting(4))) << "nothing was noted before";
  ASSERT_TRUE(FileRegion::open(file, counting(4)));
  ASSERT_TRUE(FileRegion::open(file, PersistenceChoice::emulated));
  const auto refused = FileRegion::open(file, counting(5));
  ASSERT_FALSE(refused);
  EXPECT_EQ(refused.error().code, Code::amnesia);
  ASSERT_TRUE(FileRegion::open(file, counting(5, UnsafeShutdown::tolerated)));
  EXPECT_FALSE(FileRegion::open(file, counting(5))) << "tolerated once is not forgiven";
  ASSERT_TRUE(FileRegion::open(file, counting(5, UnsafeShutdown::forgiven)));
  EXPECT_TRUE(FileRegion::open(file, counting(5)));
}

TEST_F(MediumTest, ModuleWithoutABatteryIsRefused) {
  region(nfit, "region0", "memory_controller");
  module(nfit, "region0", 0, "1", "");
  name("dev/char/252:0", nfit / "region0/dax0.1/dax0.0");
  const auto refusal = [&] {
    const auto keeps = persistence_on(medium_of(sys(), "dev/char/252:0"), true, Persistence::adr);
    return keeps ? "" : keeps.error().message;
  };
  write(sys() / nfit / "nmem1/nfit/flags", "smart_notify ");
  write(sys() / nfit / "region0/read_only", "0");
  EXPECT_EQ(refusal(), "");
  write(sys() / nfit / "region0/read_only", "1");
  EXPECT_EQ(refusal(), "region0 is read-only");
  write(sys() / nfit / "nmem1/nfit/flags", "not_armed smart_notify ");
  EXPECT_EQ(refusal(), "nmem1 is not armed, so check its battery");
}

TEST_F(MediumTest, FailedBackupOfAnyModuleIsFound) {
  region(nfit, "region0", "memory_controller");
  module(nfit, "region0", 0, "1", "");
  module(nfit, "region0", 1, "2", "");
  name("dev/char/252:0", nfit / "region0/dax0.1/dax0.0");
  EXPECT_EQ(medium_of(sys(), "dev/char/252:0").failed_backup, "");
  for (const std::string flag : {"save_fail", "restore_fail", "flush_fail"}) {
    write(sys() / nfit / "nmem1/nfit/flags", flag + " smart_event ");
    EXPECT_EQ(medium_of(sys(), "dev/char/252:0").failed_backup, "nmem1 reports " + flag);
  }
}

TEST(UnsafeShutdowns, RegionStaysRefusedAfterTheReportOfAFailedBackupHasEnded) {
  const Scratch directory;
  const std::string file = directory / "log";
  ASSERT_TRUE(FileRegion::create(file, testing::small_region()));
  const auto open = [&](const std::string& report, UnsafeShutdown what = UnsafeShutdown::refused) {
    OpenOptions options;
    options.unsafe_shutdown = what;
    options.medium.emplace().failed_backup = report;
    const auto opened = FileRegion::open(file, options);
    return opened ? Code::ok : opened.error().code;
  };
  EXPECT_EQ(open(""), Code::ok);
  EXPECT_EQ(open("nmem0 reports save_fail"), Code::amnesia);
  EXPECT_EQ(open(""), Code::amnesia);
  EXPECT_EQ(open("", UnsafeShutdown::tolerated), Code::ok);
  EXPECT_EQ(open(""), Code::amnesia);
  EXPECT_EQ(open("", UnsafeShutdown::forgiven), Code::ok);
  EXPECT_EQ(open(""), Code::ok);
}

}  // namespace
}  // namespace caisson::pmem
