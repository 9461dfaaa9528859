// SPDX-License-Identifier: BSD-3-Clause
// Deadlines of the application's calls, by monotonic_ns(). UINT64_MAX is "never". An interrupt
// (caisson/interrupt.hpp) makes every deadline of its thread pass.
#pragma once

#include <cstdint>

#include "base/clock.hpp"
#include "caisson/interrupt.hpp"

namespace caisson {

// Sets the check of this thread, and returns the one before.
engine::InterruptCheck exchange_interrupt_check(engine::InterruptCheck check);
// True if the application wants the waits of this thread to end. Cheap enough for any loop.
bool interrupted();

inline uint64_t deadline_in(uint64_t timeout_ns) {
  if (timeout_ns == UINT64_MAX) return UINT64_MAX;
  const uint64_t now_ns = monotonic_ns();
  return timeout_ns < UINT64_MAX - now_ns ? now_ns + timeout_ns : UINT64_MAX;
}

inline bool has_passed(uint64_t deadline_ns) {
  return (deadline_ns != UINT64_MAX && monotonic_ns() >= deadline_ns) || interrupted();
}

inline uint64_t time_left_ns(uint64_t deadline_ns) {
  if (interrupted()) return 0;
  if (deadline_ns == UINT64_MAX) return UINT64_MAX;
  const uint64_t now_ns = monotonic_ns();
  return deadline_ns > now_ns ? deadline_ns - now_ns : 0;
}

}  // namespace caisson
