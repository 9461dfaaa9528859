// SPDX-License-Identifier: BSD-3-Clause
// R61 over RDMA: the adapter writes to memory, and the target's poller has to bring that to its
// disk. A restart shows what the disk has, because the ring in memory ends with it.
#include <gtest/gtest.h>

#include "tests/transport/verbs_writer.hpp"

namespace caisson::transport::testing {
namespace {

constexpr Offset kFrom{3 * kRingBytes - 8192};

class VerbsDisk_R61 : public VerbsWriter {
 protected:
  void SetUp() override {
    if (const char* const why = why_no_verbs_disk()) GTEST_SKIP() << why;
  }
  // Leaves bytes in B's memory of which its poller has not heard.
  void write_unheard(bool after_a_flush, size_t bytes = 20'032) {
    ASSERT_NO_FATAL_FAILURE(start(Making::by_disk, kFrom));
    if (after_a_flush) {
      write(4096 + 64);
      ASSERT_TRUE(await_flushed());
    }
    write(bytes);
    ASSERT_TRUE(await([&] { return bench_->ring(kB) == bench_->ring(kA); }));
  }
  bool disk_has_all() {
    bench_->restart(kB);
    return bench_->ring(kB) == bench_->ring(kA);
  }
};

TEST_F(VerbsDisk_R61, WriteCountsOnlyAfterTheTargetsFlush) {
  ASSERT_NO_FATAL_FAILURE(write_unheard(false));
  const uint64_t until_ns = monotonic_ns() + 100'000'000;
  ASSERT_TRUE(await([&] { return monotonic_ns() > until_ns; }));
  EXPECT_EQ(last_.placed_through, kFrom);
  EXPECT_EQ(last_.persisted_through, kFrom);
  ASSERT_TRUE(await_flushed());
  EXPECT_EQ(last_.placed_through, end_);
  EXPECT_TRUE(disk_has_all());
}

TEST_F(VerbsDisk_R61, RevocationFlushesWhatThePollerHasNotHeardOf) {
  for (const bool after_a_flush : {false, true}) {
    ASSERT_NO_FATAL_FAILURE(write_unheard(after_a_flush));
    ASSERT_EQ(target().revoke_all(), Code::ok);
    EXPECT_TRUE(disk_has_all()) << after_a_flush;
  }
}

TEST_F(VerbsDisk_R61, RevocationFlushesAWindowAsLargeAsTheRing) {
  ASSERT_NO_FATAL_FAILURE(write_unheard(true, kRingBytes - kCacheLineBytes));
  ASSERT_EQ(target().revoke_all(), Code::ok);
  EXPECT_TRUE(disk_has_all());
}

TEST_F(VerbsDisk_R61, FirstRevocationOnANewDeviceFlushesWhatCameByTheOldOne) {
  ASSERT_NO_FATAL_FAILURE(write_unheard(true));
  target().leave_device();
  ASSERT_NO_FATAL_FAILURE(resume(kB));
  ASSERT_EQ(target().revoke_all(), Code::ok);
  EXPECT_TRUE(disk_has_all());
}

// A follower validates entries as soon as they lie in its memory.
TEST_F(VerbsDisk_R61, CursorIsSavedAfterTheBytesThatItNames) {
  for (const bool after_a_flush : {false, true}) {
    ASSERT_NO_FATAL_FAILURE(write_unheard(after_a_flush));
    (void)bench_->region(kB).begin_superblock(filled(64, 1), kFrom, end_ - kFrom);
    ASSERT_EQ(bench_->region(kB).await_superblock(), Code::ok);
    EXPECT_TRUE(disk_has_all()) << after_a_flush;
  }
}

}  // namespace
}  // namespace caisson::transport::testing
