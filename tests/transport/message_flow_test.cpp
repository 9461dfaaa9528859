// SPDX-License-Identifier: BSD-3-Clause
// The rate and the latency of the message fabric on a simulated network. Time is virtual, so the
// figures are the same on every machine.
#include <algorithm>

#include "tests/transport/frames_rig.hpp"

namespace caisson::transport::testing {
namespace {

// Appends as fast as B acknowledges. Returns the persisted bits in a nanosecond.
double gbit_per_s(FramesRig& rig, uint64_t ns, size_t entry_bytes = 65'536) {
  const auto entry = filled(entry_bytes, 1);
  const Offset before = rig.persisted;
  for (uint64_t passed = 0; passed < ns; passed += FramesRig::kTurnNs) {
    if (rig.end - rig.persisted < kRingBytes / 2) rig.append(entry);
    rig.run(FramesRig::kTurnNs);
  }
  EXPECT_FALSE(rig.fenced);
  return 8 * static_cast<double>(rig.persisted - before) / static_cast<double>(ns);
}

TEST(MessageFlow_R54, OnePercentOfLossKeepsSeventyPercentOfTheRate) {
  FramesRig rig;
  const double clean = gbit_per_s(rig, 3'000'000);
  EXPECT_GT(clean, 0.9 * 25);
  EXPECT_EQ(rig.count(kA, "repeated"), 0u);
  rig.fabric.options().frame_loss_permille = 10;
  const double lossy = gbit_per_s(rig, 6'000'000);
  EXPECT_GT(rig.count(kA, "repeated"), 50u);
  EXPECT_GT(lossy, 0.7 * clean);
  std::printf("%.1f Gbit/s without loss, %.1f with 1 %%\n", clean, lossy);
}

// There is one target here. With a quorum of three, the other follower hides most losses.
TEST(MessageFlow_R54, OnePercentOfLossDelaysNoAppendByMoreThanTenRoundTrips) {
  FramesRig rig;
  rig.fabric.options().frame_loss_permille = 10;
  std::vector<uint64_t> took_ns;
  for (uint64_t i = 0; i < 20'000 && !rig.fenced; ++i) {
    const uint64_t began_ns = rig.fabric.now_ns();
    for (rig.append(filled(128, i)); rig.persisted != rig.end && !rig.fenced;)
      rig.run(FramesRig::kTurnNs);
    took_ns.push_back(rig.fabric.now_ns() - began_ns);
  }
  ASSERT_FALSE(rig.fenced);
  std::ranges::sort(took_ns);
  const auto trips = [&](size_t rank) {
    return static_cast<double>(took_ns[rank]) / static_cast<double>(took_ns[0]);
  };
  EXPECT_GT(rig.count(kA, "repeated"), 100u);
  EXPECT_LE(trips(19'999), 10);
  std::printf("p99.9: %.1f round trips, maximum: %.1f\n", trips(19'980), trips(19'999));
}

// A target that has lost its core is silent for a while. Probes would delay the other target.
TEST(MessageFlow_R54, SilentTargetIsProbedOnlyWhenNoNewWriteFollows) {
  FramesRig rig;
  rig.append(filled(128, 0));
  rig.run();
  rig.watch(message::Kind::persisted, false);
  for (uint64_t i = 1; i <= 6; ++i) {
    rig.append(filled(128, i));
    rig.run(12'000);  // a little more than a round trip
  }
  EXPECT_EQ(rig.count(kA, "repeated"), 0u);
  rig.run(30'000);
  EXPECT_GT(rig.count(kA, "repeated"), 0u);
}

TEST(MessageFlow_R54, SlowLinkIsFilledAndItsQueueStaysShort) {
  sim::SimOptions options = clean_network();
  options.frame_gbit_per_s = 1;
  FramesRig rig(options);
  gbit_per_s(rig, 5'000'000);
  EXPECT_GT(gbit_per_s(rig, 5'000'000), 0.85);
  const uint64_t queued =
      rig.count(kA, "writes") - rig.persisted.value / message::piece_bytes_of(options.frame_bytes);
  EXPECT_LE(queued, 10u);
}

TEST(MessageFlow_R54, ShallowQueueIsNotFlooded) {
  sim::SimOptions options = clean_network();
  options.frame_queue_ns_max = 5'000;
  FramesRig rig(options);
  EXPECT_GT(gbit_per_s(rig, 5'000'000), 0.7 * 25);
  EXPECT_LT(rig.count(kA, "repeated"), rig.count(kA, "writes") / 20);
}

TEST(MessageFlow_R54, SmallAppendsShareFrames) {
  FramesRig rig;
  gbit_per_s(rig, 1'000'000, 128);
  EXPECT_LT(rig.count(kA, "writes"), rig.end.value / 128 / 2);
}

}  // namespace
}  // namespace caisson::transport::testing
