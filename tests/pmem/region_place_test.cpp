// SPDX-License-Identifier: BSD-3-Clause
#include "pmem/region_place.hpp"

#include <errno.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <sys/mount.h>
#include <sys/syscall.h>

#include <filesystem>

#include "tests/pmem/scratch.hpp"
#include "tests/support/forbid_call.hpp"

namespace caisson::pmem {
namespace {

using test::Scratch;
using testing::exit_status;
using ::testing::HasSubstr;
using testing::spawn;

// From here on this process makes links as on exFAT: it is told that it may not.
bool forbid_links() { return test::forbid_call(SYS_link) && test::forbid_call(SYS_linkat); }

TEST(RegionPlace, OrdinaryDirectoryHoldsRegionsAndIsLeftAsItWas) {
  Scratch directory;
  const auto found = expect_place_for_regions(directory.path());
  EXPECT_TRUE(found) << found.error().message;
  EXPECT_TRUE(std::filesystem::is_empty(directory.path()));
}

TEST(RegionPlace, FileSystemWithoutLinksIsNamed) {
  Scratch directory;
  EXPECT_EQ(exit_status(spawn([&] {
              if (!forbid_links()) return 1;
              const auto found = expect_place_for_regions(directory.path());
              if (found || found.error().code != Code::unsupported) return 2;
              return found.error().message.find("no hard links") == std::string::npos ? 3 : 0;
            })),
            0);
  EXPECT_TRUE(std::filesystem::is_empty(directory.path()));
}

TEST(RegionPlace, HugetlbfsIsNamed) {
  Scratch directory;
  if (::mount("none", directory.path().c_str(), "hugetlbfs", 0, nullptr) != 0) {
    GTEST_SKIP() << "needs the right to mount hugetlbfs";
  }
  const auto found = expect_place_for_regions(directory.path());
  EXPECT_TRUE(std::filesystem::is_empty(directory.path()));
  ::umount2(directory.path().c_str(), MNT_DETACH);
  ASSERT_FALSE(found);
  EXPECT_EQ(found.error().code, Code::unsupported);
  EXPECT_THAT(found.error().message, HasSubstr("hugetlbfs"));
}

TEST(RegionPlace_R68, VolatileOverlayIsRefusedAndAnyOtherIsNamed) {
  for (const std::string option : {"", ",volatile"}) {
    const Scratch directory;
    for (const char* const part : {"lower", "upper", "work", "all"})
      std::filesystem::create_directory(directory / part);
    const std::string all = directory / "all";
    const std::string options = "lowerdir=" + directory / "lower" +
                                ",upperdir=" + directory / "upper" +
                                ",workdir=" + directory / "work" + option;
    if (::mount("none", all.c_str(), "overlay", 0, options.c_str()) != 0)
      GTEST_SKIP() << "needs the right to mount an overlay";
    EXPECT_EQ(expect_lasting_place(all + "/data").has_value(), option.empty());
    EXPECT_THAT(overlay_warning(all + "/data"), HasSubstr("use a volume"));
    ::umount2(all.c_str(), MNT_DETACH);
  }
}

}  // namespace
}  // namespace caisson::pmem
