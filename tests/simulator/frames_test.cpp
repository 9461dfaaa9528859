// SPDX-License-Identifier: BSD-3-Clause
// Whole days, with every class of faults, on the message fabric.
#include <gtest/gtest.h>

#include "tests/simulator/runs.hpp"
#include "tests/simulator/world/day.hpp"

namespace caisson::simtest {
namespace {

Outcome day_of_frames(uint64_t seed) {
  const Verdict verdict = run_day(draw_schedule(kFramesSeedFirst + seed));
  return {verdict.violations, verdict.trace, verdict.totals.committed, verdict.totals.failovers};
}

TEST(Frames_R54, EveryInvariantHoldsWhileFramesAreLostRepeatedAndReordered) {
  const Outcome all = over_seeds(1, kSanitized ? 5 : 40, day_of_frames);
  EXPECT_GT(all.committed, 0u);
  EXPECT_GT(all.elections, 0u);
}

TEST(Frames_R54, TheSameSeedIsTheSameRun) {
  EXPECT_TRUE(draw_schedule(kFramesSeedFirst).world.fabric.frames);
  EXPECT_EQ(day_of_frames(3).trace, day_of_frames(3).trace);
}

}  // namespace
}  // namespace caisson::simtest
