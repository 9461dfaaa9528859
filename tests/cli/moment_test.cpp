// SPDX-License-Identifier: BSD-3-Clause
// Times and durations, as people type them.
#include "tools/shared/moment.hpp"

#include <gtest/gtest.h>

#include <cstdlib>
#include <ctime>

#include "core/config/duration.hpp"

namespace caisson::test {
namespace {

constexpr int64_t kNoonS = 1'772'366'400;  // 2026-03-01T12:00:00Z
constexpr int64_t kNsPerS = 1'000'000'000;

class Moments : public testing::Test {
 protected:
  // NOLINTBEGIN(concurrency-mt-unsafe): no other thread runs
  Moments() {
    setenv("TZ", "CET-1CEST,M3.5.0,M10.5.0/3", 1);
    tzset();
  }
  ~Moments() override {
    unsetenv("TZ");
    tzset();
  }
  // NOLINTEND(concurrency-mt-unsafe)
};

TEST_F(Moments, UsualSpellingsAreTaken) {
  const std::vector<std::pair<const char*, int64_t>> seconds_after_noon{
      {"now", 0},
      {"2026-03-01T12:00:00Z", 0},
      {"2026-03-01 12:00 UTC", 0},
      {" 2026/3/1 13:00 ", 0},
      {"2026-03-01t07:00:05-05:00", 5},
      {"2026-03-01 17:30:00 +0530", 0},
      {"13:01", 60},
      {"2026-03-01", -13 * 3600},
      {"Today", -13 * 3600},
      {"yesterday 13:00", -86'400},
      {"2026-04-01 14:00", 31 * 86'400},
      {"@1772366401", 1},
      {"90m", -5400},
      {"-1h30m", -5400},
      {"1.5 hours ago", -5400},
      {"2 Days ago", -2 * 86'400},
      {"1w", -7 * 86'400}};
  for (const auto& [text, seconds] : seconds_after_noon)
    EXPECT_EQ(tools::parse_moment(text, kNoonS * kNsPerS).value_or(-1),
              (kNoonS + seconds) * kNsPerS)
        << text;
  EXPECT_EQ(tools::parse_moment("2026-03-01T12:00:00.25Z", 0), kNoonS * kNsPerS + kNsPerS / 4);
}

TEST_F(Moments, DoubtfulSpellingsAreRefused) {
  for (const char* text :
       {"", "5", "2026-02-30", "01/03/2026", "25:00", "2026-03-01 12", "2026-03-01 12:00 CET", "3M",
        "1 month", "@", "@1772366400000", "ago", "1..5h", "999y"}) {
    EXPECT_FALSE(tools::parse_moment(text, kNoonS * kNsPerS)) << text;
  }
}

TEST(Durations, TextIsReadBackAsItWasWritten) {
  for (const uint64_t ms :
       {uint64_t{1}, uint64_t{1500}, uint64_t{90'000}, 14 * config::kDayMs, config::kDurationMsMax})
    EXPECT_EQ(config::duration_ms_of(config::duration_text(ms)), ms);
}

}  // namespace
}  // namespace caisson::test
