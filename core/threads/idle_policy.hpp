// SPDX-License-Identifier: BSD-3-Clause
// How a poller without sockets passes the time after a turn without work (R60).
// docs/internals/architecture.md has the table. This code reads no clock and changes nothing.
#pragma once

#include <cstdint>

#include "caisson/options.hpp"
#include "transport/fabric.hpp"

namespace caisson::threads {

// After this idle time, a poller may sleep until there is news. Before that it keeps looking,
// because such a sleep costs every processor a fence at its beginning.
inline constexpr uint64_t kSleepAfterNs = 2'000'000;
// The longest time between two turns, except in deep sleep.
inline constexpr uint64_t kSleepMaxNs = 10'000'000;

// Constant for one poller, except that `wakeable` may turn out to be false.
struct IdleRules {
  Idle idle = Idle::adaptive;
  uint64_t spin_ns = 0;
  bool pinned = false;
  bool alone = true;     // the node has no other poller
  bool wakeable = true;  // peers can end a sleep of it
  uint64_t suspect_after_ns = 0;
  bool events = false;  // an adapter wakes it for entries, but not for all other news
};

// The poller's knowledge after the turn.
struct IdleState {
  uint64_t idle_ns = 0;          // since the last work, its own or that of a borrower
  uint64_t asleep_ns = 0;        // since it announced a sleep that no news has ended
  bool awaited = true;           // a thread or a peer may be waiting for its next turn
  bool lent = false;             // a borrower has done the last work, and would do the next
  bool expects_message = false;  // of an election
  bool calm = false;             // nothing is under way in its logs
  bool suspects = false;         // a peer
  bool answers_marks = false;    // the appends of a peer wait until this poller has flushed them
};

struct Pause {
  enum class Kind : uint8_t {
    spin,   // takes the next turn at once
    yield,  // offers its core to other threads first
    wait,   // for `ns`; only threads of its own process end that earlier
    sleep,  // for `ns`; news of peers ends that, too
  };
  Kind kind = Kind::spin;
  uint64_t ns = 0;
  uint64_t heartbeat_ns = 0;  // sleep: the longest time between two heartbeats
  transport::WokenBy woken_by = transport::WokenBy::any_news;  // sleep

  bool deep() const { return ns > kSleepMaxNs; }
  bool operator==(const Pause&) const = default;
};

// False: no state makes this poller sleep.
bool may_sleep(const IdleRules& rules);
Pause pause_for(const IdleRules& rules, const IdleState& state);

// The sleep of a poller for which no thread and no peer waits.
inline constexpr uint64_t kUnawaitedSleepNs = 1'000'000;

}  // namespace caisson::threads
