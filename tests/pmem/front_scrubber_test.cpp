// SPDX-License-Identifier: BSD-3-Clause
#include "pmem/front_scrubber.hpp"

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
  const test::Scratch directory(true);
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

TEST(FrontScrubber_R71, BlockThatTheStartCouldNotReadIsLeftAlone) {
  struct FullDisk final : Disk {
    int read(uint64_t /*at*/, std::span<std::byte> out) override {
      std::ranges::fill(out, std::byte{1});
      return 0;
    }
    void begin_flush(std::span<const Write> /*writes*/) override {}
    bool flush_ended() override { return true; }
    void await_flush() override {}
    bool hangs() const override { return false; }
    int error() const override { return 0; }
  } disk;
  std::vector<std::byte> front(kBlockBytes), salvage(2 * kBlockBytes);
  salvage.back() = std::byte{2};
  const auto repairs = FrontScrubber(disk).look(front, salvage);
  ASSERT_EQ(repairs.size(), 1U);
  EXPECT_EQ(repairs[0].at, 2 * kBlockBytes);
}

}  // namespace
}  // namespace caisson::pmem
