// SPDX-License-Identifier: BSD-3-Clause
// R60: a writer wakes a target that sleeps, and no other.
#include <gtest/gtest.h>

#include "tests/transport/verbs_writer.hpp"

namespace caisson::transport::testing {
namespace {

using VerbsSleep_R60 = VerbsWriter;

TEST_F(VerbsSleep_R60, FirstBatchWakesTheTargetOnce) {
  ASSERT_NO_FATAL_FAILURE(start(Making::by_adapter));
  verbs::WakeChannel& channel = bench_->wake_channel(kB);
  // More sleeps than the target has buffers for marks.
  for (uint64_t sleep = 1; sleep <= 70; ++sleep) {
    ASSERT_TRUE(channel.announce_sleep());
    for (int batch = 0; batch < 3; ++batch) {
      write(128);
      ASSERT_TRUE(await([&] { return last_.persisted_through == end_; }));
    }
    ASSERT_EQ(writer().counts().wakes, sleep);
    channel.await(-1, kPatienceNs);
    ASSERT_FALSE(channel.sleep_announced());
    channel.end_sleep();
    ASSERT_EQ(target().attend(), 1u);
  }
}

TEST_F(VerbsSleep_R60, TargetThatIsAwakeGetsNoMark) {
  ASSERT_NO_FATAL_FAILURE(start(Making::by_adapter));
  ASSERT_TRUE(bench_->wake_channel(kB).announce_sleep());
  bench_->wake_channel(kB).end_sleep();
  write(128);
  ASSERT_TRUE(await([&] { return last_.persisted_through == end_; }));
  EXPECT_EQ(writer().counts().wakes, 0u);
}

TEST_F(VerbsSleep_R60, MarkOfABatchWakesATargetThatFlushes) {
  ASSERT_NO_FATAL_FAILURE(start(Making::by_target));
  verbs::WakeChannel& channel = bench_->wake_channel(kB);
  ASSERT_TRUE(channel.announce_sleep());
  write(128);
  channel.await(-1, kPatienceNs);
  EXPECT_FALSE(channel.sleep_announced());
  ASSERT_TRUE(await_flushed());
  EXPECT_EQ(writer().counts().wakes, 0u);
}

}  // namespace
}  // namespace caisson::transport::testing
