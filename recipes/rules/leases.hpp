// SPDX-License-Identifier: BSD-3-Clause
// Leases are part of the replicated state, and know no clock. Each handle times them by its own
// clock, and proposes their end by an entry. The entry counts only if nothing has happened that
// restarts the time: a renewal, or a new leader. A handle proposes nothing while the log takes no
// renewals.
#pragma once

#include <map>
#include <set>
#include <vector>

#include "base/recipe_record_format.hpp"
#include "caisson/recipes/state_machine.hpp"

namespace caisson::recipes {

// Ends at kNoDeadline instead of overflowing.
constexpr uint64_t later(uint64_t ns, uint64_t by_ns) {
  return by_ns > kNoDeadline - ns ? kNoDeadline : ns + by_ns;
}

struct LeaseState {
  uint64_t ttl_ns = 0;
  Position renewed;
  auto fields() { return std::tie(ttl_ns, renewed); }
};

struct Leases {
  std::map<Lease, LeaseState> running;
  // Not replicated: the changes that the timer of this handle has not seen yet.
  std::set<Lease> changed;
  bool all_changed = false;
};

class LeaseTimer {
 public:
  // The timer waits longer by `delay` 256ths of each lease, so that handles seldom propose
  // together.
  explicit LeaseTimer(uint8_t delay) : delay_(delay) {}

  // Starts the time of the leases that are new or were renewed at `now_ns`, which is later than
  // their renewal.
  void update(Leases& leases, Term term, uint64_t now_ns);
  uint64_t next_due_ns() const { return due_.empty() ? kNoDeadline : due_.begin()->first; }
  // The log takes no renewals now. Each lease gets its full time, and once more after that, because
  // the renewals may get through only at the end of that time.
  void suspend(const Leases& leases, uint64_t now_ns);
  // The proposal for a lease that is due. The timer repeats it after another full time. `doubt`:
  // the log may have refused renewals lately, so a lease is spared once after each renewal.
  std::optional<Record> take_due(const Leases& leases, uint64_t now_ns, bool doubt = false);

 private:
  struct Timed {
    uint64_t due_ns = 0;
    Position renewed;
    bool suspended = false;
    bool spared = false;
  };
  void follow(const Leases& leases, Lease lease, uint64_t now_ns);
  void restart(const Leases& leases, Lease lease, uint64_t now_ns);

  const uint8_t delay_;
  Term term_;
  std::map<Lease, Timed> timed_;
  std::set<std::pair<uint64_t, Lease>> due_;
};

}  // namespace caisson::recipes
