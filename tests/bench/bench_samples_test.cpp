// SPDX-License-Identifier: BSD-3-Clause
#include <gtest/gtest.h>

#include "bench/harness/samples.hpp"
#include "bench/harness/ticks.hpp"

namespace caisson::test {
namespace {

TEST(BenchSamples, ThoseBeyondTheCapacityCountForThePercentiles) {
  bench::Samples part(100), all(10);
  for (uint64_t ticks = 1; ticks <= 100'000; ++ticks) part.add(ticks);
  all.add(part);
  const bench::Percentiles found = all.percentiles();
  EXPECT_NEAR(found.min_ns * bench::ticks_per_ns(), 1, 0.01);
  EXPECT_NEAR(found.p50_ns * bench::ticks_per_ns(), 50'000, 500);
  EXPECT_NEAR(found.max_ns * bench::ticks_per_ns(), 100'000, 0.01);
  EXPECT_EQ(found.count + all.in_histogram(), 100'000U);
}

TEST(BenchSamples, StallOfSecondsKeepsItsLength) {
  bench::Samples samples(10);
  samples.add(10'000'000'000);
  EXPECT_NEAR(samples.percentiles().max_ns * bench::ticks_per_ns(), 1e10, 1);
}

}  // namespace
}  // namespace caisson::test
