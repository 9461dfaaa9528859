// SPDX-License-Identifier: BSD-3-Clause
// Time for the parts of recipes that wait. Rules never read it.
#pragma once

#include <chrono>
#include <cstdint>

#include "recipes/rules/leases.hpp"

namespace caisson::recipes {

inline constexpr uint64_t kMillisecondNs = 1'000'000;

inline uint64_t steady_ns() {
  return static_cast<uint64_t>(std::chrono::steady_clock::now().time_since_epoch().count());
}

// The time begins with the first left_ns() or passed(), so that a call that never waits reads no
// clock.
class Deadline {
 public:
  explicit Deadline(uint64_t timeout_ns) : timeout_ns_(timeout_ns) {}
  uint64_t left_ns() {
    const uint64_t now_ns = steady_ns();
    if (end_ns_ == 0) end_ns_ = later(now_ns, timeout_ns_);
    return end_ns_ > now_ns ? end_ns_ - now_ns : 0;
  }
  bool passed() { return left_ns() == 0; }
  Deadline renewed() const { return Deadline(timeout_ns_); }
  // As left_ns(), but does not let the time begin.
  uint64_t left_or_all_ns() { return end_ns_ == 0 ? timeout_ns_ : left_ns(); }

 private:
  uint64_t timeout_ns_;
  uint64_t end_ns_ = 0;
};

}  // namespace caisson::recipes
