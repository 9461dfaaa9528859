// SPDX-License-Identifier: BSD-3-Clause
// Whole days, with every class of faults, on ordered connections and disks.
#include <gtest/gtest.h>

#include "tests/simulator/runs.hpp"
#include "tests/simulator/world/day.hpp"
#include "tests/simulator/world/schedule_json.hpp"

namespace caisson::simtest {
namespace {

TEST(Machines_R61, EveryInvariantHoldsWhileConnectionsBreakAndDisksFail) {
  Totals sum;
  over_seeds(1, kSanitized ? 15 : 30, [&](uint64_t seed) {
    const Verdict verdict = run_day(draw_schedule(kMachinesSeedFirst + seed));
    add(sum, verdict.totals);
    return Outcome{verdict.violations};
  });
  for (auto i = static_cast<size_t>(Fault::reset); i <= static_cast<size_t>(Fault::disk_failure);
       ++i)
    EXPECT_GT(sum.by_class[i], 0U) << name(static_cast<Fault>(i)) << " never struck";
  for (const uint64_t count :
       {sum.committed, sum.connections_timed_out, sum.buffers_filled, sum.frames_cut_off,
        sum.disks.flushes_failed, sum.disks.sectors_kept, sum.disks.sectors_lost}) {
    EXPECT_GT(count, 0U);
  }
}

TEST(Machines_R61, DayWrittenAsTextIsTheSameRun) {
  const Schedule day = draw_schedule(kMachinesSeedFirst + 3);
  ASSERT_TRUE(day.world.disks);
  EXPECT_EQ(run_day(schedule_of(Json::parse(to_json(day).dump()))).trace, run_day(day).trace);
}

TEST(Machines_R53, EveryMemberHasTheWholeHistoryAfterABadDay) {
  Totals sum;
  over_seeds(1, kSanitized ? 8 : 20, [&](uint64_t seed) {
    const Verdict verdict =
        run_day(schedule_of(Json::parse(to_json(draw_schedule(kArchivesSeedFirst + seed)).dump())));
    add(sum, verdict.totals);
    return Outcome{verdict.violations};
  });
  for (auto i = static_cast<size_t>(Fault::archive_full); i < kFaults; ++i)
    EXPECT_GT(sum.by_class[i], 0U) << name(static_cast<Fault>(i)) << " never struck";
}

TEST(Machines_R61, EarlierSeedsKeepTheirFabric) {
  const WorldOptions last = draw_schedule(kMachinesSeedFirst - 1).world;
  EXPECT_TRUE(last.fabric.frames);
  EXPECT_FALSE(last.fabric.ordered || last.disks);
}

}  // namespace
}  // namespace caisson::simtest
