// SPDX-License-Identifier: BSD-3-Clause
// Each row of the idle policy (R60).
#include "core/threads/idle_policy.hpp"

#include <gtest/gtest.h>

#include <vector>

namespace caisson::engine {
namespace {

using transport::WokenBy;

struct IdleRow {
  const char* what;
  void (*change)(threads::IdleRules&);
  threads::IdleState state;
  threads::Pause pause;
};

TEST(IdlePolicy_R60, GivesThePauseOfEachRow) {
  constexpr uint64_t kUs = 1'000, kMs = 1'000'000;
  constexpr threads::Pause kSpin{threads::Pause::Kind::spin}, kYield{threads::Pause::Kind::yield};
  constexpr threads::Pause kWait{threads::Pause::Kind::wait, 50 * kUs};
  const auto sleep = [](uint64_t ns, WokenBy by) {
    return threads::Pause{threads::Pause::Kind::sleep, ns, ns, by};
  };
  const auto deep = [](uint64_t beat_ns) {
    return threads::Pause{threads::Pause::Kind::sleep, 50 * kMs, beat_ns};
  };
  const auto usual = [](threads::IdleRules&) {};
  const auto pinned = [](threads::IdleRules& rules) { rules.pinned = true; };
  const auto hasty = [](threads::IdleRules& rules) { rules.suspect_after_ns = 2 * kMs; };
  const threads::IdleState calm{.idle_ns = 2 * kMs, .calm = true};
  const threads::IdleState long_calm{.idle_ns = 2000 * kMs, .asleep_ns = 1000 * kMs, .calm = true};
  threads::IdleState suspecting = long_calm;
  suspecting.suspects = true;
  const std::vector<IdleRow> rows{
      {"just after work", usual, {.idle_ns = 19 * kUs}, kSpin},
      {"after the spin", usual, {.idle_ns = 20 * kUs}, kWait},
      {"a borrower would do the work", usual, {.lent = true}, kWait},
      {"pinned", pinned, {.idle_ns = 999 * kUs}, kYield},
      {"pinned, later", pinned, {.idle_ns = kMs}, kWait},
      {"a mark may come",
       pinned,
       {.idle_ns = kMs, .answers_marks = true},
       sleep(50 * kUs, WokenBy::any_news)},
      {"an election", usual, {.idle_ns = 9 * kMs, .expects_message = true, .calm = true}, kYield},
      {"nobody waits", usual, {.awaited = false}, sleep(kMs, WokenBy::urgent_news)},
      {"nobody waits, hasty peers",
       hasty,
       {.awaited = false},
       sleep(400 * kUs, WokenBy::urgent_news)},
      {"calm, but not for long", usual, {.idle_ns = 1999 * kUs, .calm = true}, kWait},
      {"something is under way", usual, {.idle_ns = 9000 * kMs, .awaited = false}, kWait},
      {"calm", usual, calm, sleep(10 * kMs, WokenBy::any_news)},
      {"calm, hasty peers", hasty, calm, sleep(400 * kUs, WokenBy::any_news)},
      {"long calm", usual, long_calm, deep(50 * kMs)},
      {"a peer is missing", usual, suspecting, sleep(10 * kMs, WokenBy::any_news)},
      {"three heartbeats in a suspicious silence",
       [](threads::IdleRules& rules) { rules.suspect_after_ns = 30 * kMs; }, long_calm,
       deep(10 * kMs)},
      {"two heartbeats end with a turn",
       [](threads::IdleRules& rules) { rules.suspect_after_ns = 149 * kMs; }, long_calm,
       deep(25 * kMs)},
      {"a heartbeat may skip one wake-up", [](threads::IdleRules& rules) { rules.alone = false; },
       long_calm, deep(10 * kMs)},
      {"the shortest silence",
       [](threads::IdleRules& rules) { rules.suspect_after_ns = 999 * kUs; }, long_calm, kWait},
      {"no peer can wake it", [](threads::IdleRules& rules) { rules.wakeable = false; }, long_calm,
       kWait},
      {"yield", [](threads::IdleRules& rules) { rules.idle = Idle::yield; }, long_calm, kYield},
      {"busy", [](threads::IdleRules& rules) { rules.idle = Idle::busy; }, long_calm, kSpin},
  };
  for (const IdleRow& row : rows) {
    threads::IdleRules rules{.spin_ns = 20 * kUs, .suspect_after_ns = 500 * kMs};
    row.change(rules);
    EXPECT_TRUE(threads::pause_for(rules, row.state) == row.pause) << row.what;
  }
}

}  // namespace
}  // namespace caisson::engine
