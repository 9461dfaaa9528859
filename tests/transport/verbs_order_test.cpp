// SPDX-License-Identifier: BSD-3-Clause
// P2 and P6 on an adapter that lets later requests overtake earlier ones. On the mock adapter, each
// look at completions lets one request arrive.
#include <dlfcn.h>
#include <gtest/gtest.h>

#include "bench/verbs/mock/plugs.hpp"
#include "tests/transport/verbs_writer.hpp"

namespace caisson::transport::testing {
namespace {

class VerbsOrder_P2 : public VerbsWriter {
 protected:
  static constexpr int kRequestsOfABatch = 4;  // at most, in these tests

  void SetUp() override {
    if (set_fault_ == nullptr) GTEST_SKIP() << "needs the mock adapter: mock_adapter_test.sh";
    set_fault_(mock::Fault::reorders);
  }
  void TearDown() override {
    bench_.reset();
    if (set_fault_ != nullptr) set_fault_(mock::Fault::none);
  }
  void let_arrive(int requests) {
    for (int i = 0; i < requests; ++i) await([] { return true; });
  }
  bool target_has_all() { return bench_->ring(kB) == bench_->ring(kA); }

 private:
  decltype(&caisson_mock_break) const set_fault_ =
      reinterpret_cast<decltype(&caisson_mock_break)>(::dlsym(RTLD_DEFAULT, "caisson_mock_break"));
};

TEST_F(VerbsOrder_P2, RevocationPersistsEveryByteThatHasArrived) {
  int with_bytes = 0;
  for (int arrived = 0; arrived <= kRequestsOfABatch; ++arrived) {
    ASSERT_NO_FATAL_FAILURE(start(Making::by_disk));
    write(4096);
    let_arrive(arrived);
    ASSERT_EQ(target().revoke_all(), Code::ok);
    if (target_has_all()) ++with_bytes;
    const auto scanned = bench_->ring(kB);
    bench_->restart(kB);
    EXPECT_TRUE(bench_->ring(kB) == scanned) << "after " << arrived << " requests";
  }
  EXPECT_GT(with_bytes, 0);
}

TEST_F(VerbsOrder_P2, BatchCountsOnlyOnceItHasLeftTheAdapter) {
  for (const Making making : {Making::by_adapter, Making::by_target}) {
    ASSERT_NO_FATAL_FAILURE(start(making, Offset{kRingBytes - 8192}));
    for (const int batches : {1, 1, 5}) {
      for (int i = 0; i < batches; ++i) write(3008);
      ASSERT_TRUE(await([&] { return last_.placed_through == end_; }));
      EXPECT_TRUE(target_has_all()) << batches << " batches";
    }
    EXPECT_TRUE(await_flushed());
  }
}

TEST_F(VerbsOrder_P2, TargetThatFallsAsleepFindsTheBatchOrIsWoken) {
  ASSERT_NO_FATAL_FAILURE(start(Making::by_adapter));
  verbs::WakeChannel& channel = bench_->wake_channel(kB);
  for (int arrived = 0; arrived <= kRequestsOfABatch; ++arrived) {
    for (int batch = 0; batch < 2; ++batch) {  // the first one of all announces a window
      const uint64_t wakes = writer().counts().wakes;
      write(128);
      let_arrive(arrived);
      ASSERT_TRUE(channel.announce_sleep());
      const bool found = target_has_all();
      ASSERT_TRUE(await([&] { return last_.persisted_through == end_; }));
      EXPECT_TRUE(found || writer().counts().wakes > wakes) << "after " << arrived << " requests";
      let_arrive(1);
      channel.await(-1, 0);
      channel.end_sleep();
      target().attend();
    }
  }
}

}  // namespace
}  // namespace caisson::transport::testing
