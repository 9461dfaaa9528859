// SPDX-License-Identifier: BSD-3-Clause
// Leases are part of the replicated state, and know no clock. Each handle times them by its own
// clock, and proposes their end by an entry. The entry counts only if nothing has happened that
// restarts the time: a renewal, or a new leader.
#pragma once

#include <map>
#include <set>
#include <vector>

#include "caisson/recipes/state_machine.hpp"
#include "recipes/rules/record_format.hpp"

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

  // Starts the time of the changed leases at `now_ns`, which is later than their renewal.
  void update(Leases& leases, Term term, uint64_t now_ns);
  uint64_t next_due_ns() const { return due_.empty() ? kNoDeadline : due_.begin()->first; }
  // The proposal for a lease that is due. The timer repeats it after another full time.
  std::optional<Record> take_due(const Leases& leases, uint64_t now_ns);

 private:
  void restart(const Leases& leases, Lease lease, uint64_t now_ns);

  const uint8_t delay_;
  Term term_;
  std::map<Lease, uint64_t> due_ns_;
  std::set<std::pair<uint64_t, Lease>> due_;
};

}  // namespace caisson::recipes
