// SPDX-License-Identifier: BSD-3-Clause
// Monotonic nanoseconds for pollers: the time stamp counter where it is invariant, else the
// kernel's clock. Both are read without a system call. Clocks decide when a replica acts, and never
// what is safe (R21), so a drift against other clocks of some parts per million does not matter.
#pragma once

#ifdef __x86_64__
// x86intrin.h would add 50,000 lines to nearly every source of the engine.
#include <emmintrin.h>
#include <x86gprintrin.h>
#endif

#include <cstdint>

#include "base/clock.hpp"

namespace caisson::threads {

class FastClock {
 public:
  // The process's clock; calibrated at the first call, which takes a few milliseconds.
  static const FastClock& instance();

  uint64_t now_ns() const {
#ifdef __x86_64__
    if (!invariant_) return monotonic_ns();
    const uint64_t ticks = __rdtsc() - base_ticks_;
    return base_ns_ + static_cast<uint64_t>((static_cast<unsigned __int128>(ticks) * ratio_) >> 32);
#else
    return monotonic_ns();
#endif
  }

  // The instant `timeout_ns` from now; UINT64_MAX stays "never".
  uint64_t deadline_ns(uint64_t timeout_ns) const {
    if (timeout_ns == UINT64_MAX) return UINT64_MAX;
    const uint64_t now = now_ns();
    return timeout_ns < UINT64_MAX - now ? now + timeout_ns : UINT64_MAX;
  }

  bool invariant() const { return invariant_; }

 private:
  FastClock();

  bool invariant_ = false;
#ifdef __x86_64__
  uint64_t base_ticks_ = 0;
  uint64_t base_ns_ = 0;
  uint64_t ratio_ = 0;  // nanoseconds per tick, 32.32 fixed point
#endif
};

}  // namespace caisson::threads
