// SPDX-License-Identifier: BSD-3-Clause
// The clock by which all waits are measured. It never goes back, and all processes of a machine
// read the same.
#pragma once

#include <cstdint>
#include <ctime>

namespace caisson {

// CLOCK_MONOTONIC_COARSE is a few times as fast, and behind by at most one tick of the kernel.
inline uint64_t monotonic_ns(clockid_t clock = CLOCK_MONOTONIC) {
  timespec now{};
  clock_gettime(clock, &now);
  return static_cast<uint64_t>(now.tv_sec) * 1'000'000'000 + static_cast<uint64_t>(now.tv_nsec);
}

// Since 1970. It may jump, so no wait is measured by it.
inline int64_t wall_clock_ns() {
  timespec now{};
  clock_gettime(CLOCK_REALTIME, &now);
  return now.tv_sec * 1'000'000'000 + now.tv_nsec;
}

}  // namespace caisson
