// SPDX-License-Identifier: BSD-3-Clause
// Time for the parts of recipes that wait. Rules never read it.
#pragma once

#include <cstdint>

#include "base/deadline.hpp"
#include "recipes/rules/leases.hpp"

namespace caisson::recipes {

inline constexpr uint64_t kMillisecondNs = 1'000'000;

// CLOCK_MONOTONIC_COARSE is behind by at most so much.
inline constexpr uint64_t kTickNsMax = 10 * kMillisecondNs;

// The time begins when a call first asks how much is left, so that a call that never waits reads no
// clock.
class Deadline {
 public:
  explicit Deadline(uint64_t timeout_ns) : timeout_ns_(timeout_ns) {}
  uint64_t left_ns() {
    const uint64_t now_ns = monotonic_ns();
    if (end_ns_ == 0) end_ns_ = later(now_ns, timeout_ns_);
    return end_ns_ > now_ns && !interrupted() ? end_ns_ - now_ns : 0;
  }
  bool passed() { return left_ns() == 0; }
  Deadline renewed() const { return Deadline(timeout_ns_); }
  // As left_ns(), for waits that are usually so short that the exact clock would slow them. If the
  // time begins here, it ends up to kTickNsMax late.
  uint64_t roughly_left_ns() {
    if (end_ns_ != 0) return left_ns();
    end_ns_ = later(monotonic_ns(CLOCK_MONOTONIC_COARSE) + kTickNsMax, timeout_ns_);
    return timeout_ns_;
  }

 private:
  uint64_t timeout_ns_;
  uint64_t end_ns_ = 0;
};

}  // namespace caisson::recipes
