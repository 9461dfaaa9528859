// SPDX-License-Identifier: BSD-3-Clause
// Time for the parts of recipes that wait. Rules never read it.
#pragma once

#include <chrono>
#include <cstdint>
#include <ctime>

#include "recipes/rules/leases.hpp"

namespace caisson::recipes {

inline constexpr uint64_t kMillisecondNs = 1'000'000;

inline uint64_t steady_ns() {
  return static_cast<uint64_t>(std::chrono::steady_clock::now().time_since_epoch().count());
}

// A few times as fast as steady_ns(), and behind it by at most one tick of the kernel.
inline constexpr uint64_t kTickNsMax = 10 * kMillisecondNs;
inline uint64_t coarse_ns() {
  timespec now{};
  clock_gettime(CLOCK_MONOTONIC_COARSE, &now);
  return static_cast<uint64_t>(now.tv_sec) * 1000 * kMillisecondNs +
         static_cast<uint64_t>(now.tv_nsec);
}

// The time begins when a call first asks how much is left, so that a call that never waits reads no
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
  // As left_ns(), for waits that are usually so short that the exact clock would slow them. If the
  // time begins here, it ends up to kTickNsMax late.
  uint64_t roughly_left_ns() {
    if (end_ns_ != 0) return left_ns();
    end_ns_ = later(coarse_ns() + kTickNsMax, timeout_ns_);
    return timeout_ns_;
  }

 private:
  uint64_t timeout_ns_;
  uint64_t end_ns_ = 0;
};

}  // namespace caisson::recipes
