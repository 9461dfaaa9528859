// SPDX-License-Identifier: BSD-3-Clause
#include <gtest/gtest.h>

#include <fstream>
#include <thread>

#include "pmem/disk_file.hpp"
#include "tests/pmem/scratch.hpp"
#include "tests/support/must.hpp"

namespace caisson::pmem {
namespace {

using test::must;

TEST(FrontScrubber_R71, SuperblockAndOrphansAreWrittenAgain) {
  const testing::ScratchDirectory directory("/var/tmp");
  const std::string path = directory / "region";
  const auto superblock = testing::bytes_of("promises"), orphan = testing::bytes_of("orphan");
  constexpr uint64_t kOrphanAt = 600'000;  // after blank pieces
  CreateOptions options = testing::small_region();
  options.geometry.salvage_bytes = 1 << 20;
  options.superblock = superblock;
  ASSERT_TRUE(FileRegion::create(path, options));
  DiskLayout layout;
  const auto open = [&] {
    auto file = must(DiskFile::open(path, {}, {}));
    layout = file->layout();
    return must(DiskRegion::open(std::move(file), layout, path));
  };
  auto region = open();
  region->store_salvage(kOrphanAt, orphan.data(), orphan.size());
  ASSERT_EQ(region->persist_salvage(kOrphanAt, orphan.size()), Code::ok);
  for (const uint64_t at : {uint64_t{0}, kBlockBytes, layout.salvage_at + kOrphanAt})
    std::fstream(path).seekp(static_cast<std::streamoff>(at)) << "spoilt";
  while (region->compare_with_disk({}, kBlockBytes) == Code::again) std::this_thread::yield();
  region.reset();
  region = open();
  EXPECT_TRUE(std::ranges::equal(must(region->read_superblock()), superblock));
  EXPECT_TRUE(std::ranges::equal(region->salvage().subspan(kOrphanAt, orphan.size()), orphan));
}

}  // namespace
}  // namespace caisson::pmem
