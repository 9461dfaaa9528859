// SPDX-License-Identifier: BSD-3-Clause
// Counts the ticks by which names expire (R49). It may fall behind the real time, but must not get
// ahead. So it leaves out the time without a leader, and most of a long gap between two looks,
// which may be a step of the machine's clock.
#pragma once

#include <algorithm>
#include <cstdint>
#include <utility>

namespace caisson::replication {

class NameClock {
 public:
  // `tick` is the last one in the log, or 0.
  NameClock(uint64_t tick, uint64_t tick_ns)
      : tick_ns_(tick_ns), tick_(std::max<uint64_t>(tick, 1)) {}

  uint64_t tick() const { return tick_; }
  // The time of the next look, with which no time is left out.
  uint64_t due_ns() const { return looked_ns_ + gap_ns_max() / 2; }

  // True if the next tick has begun.
  bool look(uint64_t now_ns) {
    const uint64_t gap_ns = now_ns - std::min(now_ns, std::exchange(looked_ns_, now_ns));
    within_ns_ += std::min(gap_ns, gap_ns_max());
    if (within_ns_ < tick_ns_) return false;
    within_ns_ -= tick_ns_;
    ++tick_;
    return true;
  }

 private:
  uint64_t gap_ns_max() const { return tick_ns_ / 2; }

  const uint64_t tick_ns_;
  uint64_t tick_;
  uint64_t within_ns_ = 0;  // of the present tick
  uint64_t looked_ns_ = 0;
};

}  // namespace caisson::replication
