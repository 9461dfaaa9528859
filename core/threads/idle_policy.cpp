// SPDX-License-Identifier: BSD-3-Clause
#include "core/threads/idle_policy.hpp"

#include <algorithm>

#include "core/threads/waiting.hpp"

namespace caisson::threads {

namespace {

using transport::WokenBy;

// A pinned poller yields so long before it waits, so that appends with shorter pauses never meet a
// wait. On a shared core, yielding gives whole time slices to threads that never sleep, while a
// thread that has slept is preferred when it wakes.
constexpr uint64_t kYieldNs = 1'000'000;
// A shorter sleep costs more than it saves.
constexpr uint64_t kSleepMinNs = 4 * kNapNs;
// After a sleep of this length without news, most wake-ups only serve the heartbeat. A turn with
// cold caches costs as much as the wake-up itself.
constexpr uint64_t kDeepAfterNs = 1'000'000'000;
constexpr uint64_t kDeepSleepNs = 50'000'000;
static_assert(kDeepSleepNs > kSleepMaxNs);

// Allows five heartbeats within a suspicious silence.
uint64_t sleep_ns(const IdleRules& rules) {
  return std::min(rules.suspect_after_ns / 5, kSleepMaxNs);
}

// Allows three. Several pollers keep the shorter time, because their node's heartbeat may skip one
// of their wake-ups (BeatGate). A whole number of heartbeats fills a deep sleep.
uint64_t deep_heartbeat_ns(const IdleRules& rules) {
  const uint64_t most_ns = rules.alone ? (rules.suspect_after_ns + 2) / 3 : sleep_ns(rules);
  const uint64_t beats = (kDeepSleepNs + most_ns - 1) / most_ns;
  return (kDeepSleepNs + beats - 1) / beats;
}

Pause sleep(uint64_t ns, WokenBy woken_by) { return {Pause::Kind::sleep, ns, ns, woken_by}; }

}  // namespace

bool may_sleep(const IdleRules& rules) {
  return rules.idle == Idle::adaptive && rules.wakeable && sleep_ns(rules) >= kSleepMinNs;
}

Pause pause_for(const IdleRules& rules, const IdleState& state) {
  const bool spins = state.awaited && !state.lent && state.idle_ns < rules.spin_ns;
  if (rules.idle == Idle::busy || spins) return {Pause::Kind::spin};
  // A wait hears no message of a peer.
  if (rules.idle == Idle::yield || state.expects_message ||
      (rules.pinned && state.idle_ns < kYieldNs)) {
    return {Pause::Kind::yield};
  }
  if (!may_sleep(rules)) return {Pause::Kind::wait, kNapNs};
  const Pause wait =
      state.answers_marks ? sleep(kNapNs, WokenBy::any_news) : Pause{Pause::Kind::wait, kNapNs};
  if (state.idle_ns < kSleepAfterNs) {
    if (state.awaited) return wait;
    return sleep(std::min(kUnawaitedSleepNs, sleep_ns(rules)), WokenBy::urgent_news);
  }
  if (!state.calm) return wait;
  // A leader that misses a peer needs frequent turns to notice that its quorum is lost.
  if (state.asleep_ns < kDeepAfterNs || state.suspects)
    return sleep(sleep_ns(rules), WokenBy::any_news);
  return {Pause::Kind::sleep, kDeepSleepNs, deep_heartbeat_ns(rules), WokenBy::any_news};
}

}  // namespace caisson::threads
