// SPDX-License-Identifier: BSD-3-Clause
// Region files that were copied with holes, on a file system that fills up.
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <sys/stat.h>

#include <cstdlib>
#include <cstring>
#include <vector>

#include "pmem/file_region.hpp"
#include "tests/pmem/scratch.hpp"
#include "tests/support/small_disk.hpp"

namespace caisson::pmem {
namespace {

using test::Scratch;
using ::testing::HasSubstr;
using testing::kEmulated;
using testing::small_region;

class Holes : public ::testing::Test {
 protected:
  // A region with a few bytes in its ring, and its copy on the small disk, without the zeros.
  void SetUp() override {
    if (!disk_.mounted()) GTEST_SKIP() << "needs the right to mount a small tmpfs";
    auto region = FileRegion::create(scratch_ / "region", small_region());
    ASSERT_TRUE(region) << region.error().message;
    (*region)->store_ring(Offset{0}, "kept", 4);
    EXPECT_EQ((*region)->persist_ring(Offset{0}, 4), Code::ok);
    region->reset();
    const std::string copy = "cp --sparse=always " + (scratch_ / "region") + " " + copy_;
    ASSERT_EQ(std::system(copy.c_str()), 0);
    struct stat info {};
    ASSERT_EQ(::stat(copy_.c_str(), &info), 0);
    ASSERT_LT(info.st_blocks * 512, info.st_size) << "no holes";
  }

  Scratch scratch_;
  const test::SmallDisk disk_{scratch_ / "disk", "3m"};
  const std::string copy_ = disk_.path() / "region";
};

TEST_F(Holes, FullDiskIsNamedAndNothingIsCalledDamaged) {
  disk_.fill();
  const auto refused = FileRegion::open(copy_, kEmulated);
  ASSERT_FALSE(refused);
  EXPECT_EQ(refused.error().code, Code::no_space) << refused.error().message;
  EXPECT_THAT(refused.error().message, HasSubstr("free some space"));
  disk_.empty();
  const auto region = FileRegion::open(copy_, kEmulated);
  ASSERT_TRUE(region) << region.error().message;
  EXPECT_EQ(std::memcmp((*region)->ring_data(), "kept", 4), 0);
}

TEST_F(Holes, OpenRegionHasItsRoomWhenTheDiskFillsUp) {
  const auto region = FileRegion::open(copy_, kEmulated);
  ASSERT_TRUE(region) << region.error().message;
  disk_.fill();
  const std::vector<std::byte> full((*region)->geometry().salvage_bytes, std::byte{7});
  (*region)->store_salvage(0, full.data(), full.size());
  EXPECT_EQ((*region)->persist_salvage(0, full.size()), Code::ok);
  EXPECT_FALSE((*region)->poisoned());
  EXPECT_EQ(std::memcmp((*region)->salvage().data(), full.data(), full.size()), 0);
}

}  // namespace
}  // namespace caisson::pmem
