// SPDX-License-Identifier: BSD-3-Clause
// Counters that stay within their bounds, whichever of the pending changes are confirmed in the
// end. Long-running orders can therefore share a counter without a lock. state_machine.hpp lists
// the errors of every call.
#pragma once

#include "caisson/recipes/state_machine.hpp"

namespace caisson::recipes {

struct Counter {
  int64_t low = 0;  // the bounds, both included
  int64_t high = 0;
  int64_t value = 0;    // after the confirmed changes
  int64_t lowest = 0;   // if only the pending decreases are confirmed
  int64_t highest = 0;  // if only the pending increases are confirmed
  bool operator==(const Counter&) const = default;
  auto fields() { return std::tie(low, high, value, lowest, highest); }
};

class Escrow : public Handle {
 public:
  static Result<Escrow> open(Log& log, const Options& options = {});

  // exists · invalid: `value` is out of bounds.
  Result<void> create(std::string_view name, int64_t value, int64_t low, int64_t high);
  Result<Counter> read(std::string_view name);  // not_found

  // Sets room aside for a change, until confirm(), cancel() or the end of `ttl_ns`. held: the
  // change might cross a bound · not_found.
  Result<Lease> hold(std::string_view name, int64_t change, uint64_t ttl_ns);
  Result<void> confirm(Lease hold);  // fenced: the hold has expired, or was ended before
  Result<void> cancel(Lease hold);   // fenced
  Result<void> change(std::string_view name, int64_t by);  // hold() and confirm() in one command

 private:
  explicit Escrow(Handle handle) : Handle(std::move(handle)) {}
};

}  // namespace caisson::recipes
