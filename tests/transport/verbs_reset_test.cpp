// SPDX-License-Identifier: BSD-3-Clause
// An endpoint leaves its device and resumes on a new one, as after a reset of the adapter. No grant
// outlives that.
#include <gtest/gtest.h>

#include "tests/transport/verbs_writer.hpp"

namespace caisson::transport::testing {
namespace {

class VerbsReset_R19 : public VerbsWriter {
 protected:
  // B's poller flushes, so a write counts as persisted only after attend().
  void write_and_flush() {
    write(4096);
    ASSERT_TRUE(await_flushed());
  }
  bool await_fenced() {
    return await([&] {
      bench_->pass();
      return last_.code == Code::fenced;
    });
  }
  bool await_acquainted() {
    return await([&] {
      bench_->pass();
      return writer().reachable(kB) && target().reachable(kA);
    });
  }
};

TEST_F(VerbsReset_R19, TargetTakesNoWriteOfItsOldGrant) {
  ASSERT_NO_FATAL_FAILURE(start(Making::by_target));
  ASSERT_NO_FATAL_FAILURE(write_and_flush());
  const Offset flushed = end_;
  const auto held = bench_->ring(kB);
  target().leave_device();
  EXPECT_EQ(target().revoke_all(), Code::io) << "nothing proves that the adapter has finished";
  ASSERT_NO_FATAL_FAILURE(resume(kB));
  write(4096);
  ASSERT_TRUE(await_fenced());
  EXPECT_EQ(last_.persisted_through, flushed);
  EXPECT_TRUE(bench_->ring(kB) == held);

  ASSERT_TRUE(await_acquainted());
  EXPECT_FALSE(target().grant(kA, Term{1})) << "the old grant is not revoked yet (P4)";
  ASSERT_EQ(target().revoke_all(), Code::ok);
  const auto grant = target().grant(kA, Term{1});
  ASSERT_TRUE(grant) << grant.error().message;
  ASSERT_EQ(writer().attach(kB, *grant, flushed), Code::ok);
  ASSERT_NO_FATAL_FAILURE(write_and_flush());
  EXPECT_TRUE(bench_->ring(kB) == bench_->ring(kA));
}

TEST_F(VerbsReset_R19, IdleWriterLearnsThatItsGrantHasEnded) {
  ASSERT_NO_FATAL_FAILURE(start(Making::by_adapter));
  target().leave_device();
  ASSERT_NO_FATAL_FAILURE(resume(kB));
  EXPECT_TRUE(await_fenced());
}

TEST_F(VerbsReset_R19, IdleWriterThatLosesItsAdapterIsFenced) {
  ASSERT_NO_FATAL_FAILURE(start(Making::by_adapter));
  writer().leave_device();
  EXPECT_TRUE(await_fenced());
}

TEST_F(VerbsReset_R19, WriterCountsNothingMoreAndCannotUseAnOldGrant) {
  ASSERT_NO_FATAL_FAILURE(start(Making::by_target));
  ASSERT_EQ(target().revoke_all(), Code::ok);
  const auto grant = target().grant(kA, Term{2});
  ASSERT_TRUE(grant) << grant.error().message;
  ASSERT_EQ(writer().attach(kB, *grant, end_), Code::ok);
  write(4096);
  writer().leave_device();
  write(4096);
  EXPECT_EQ(writer().standing_of(kB).promised, Term{});
  ASSERT_TRUE(await_fenced());
  EXPECT_EQ(last_.persisted_through, Offset{0});
  EXPECT_EQ(writer().attach(kB, *grant, Offset{0}), Code::again);
  ASSERT_NO_FATAL_FAILURE(resume(kA));
  ASSERT_TRUE(await_acquainted());
  EXPECT_EQ(writer().attach(kB, *grant, Offset{0}), Code::again);
}

}  // namespace
}  // namespace caisson::transport::testing
