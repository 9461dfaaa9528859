// SPDX-License-Identifier: BSD-3-Clause
// Remembers which writes of one grant have arrived. A target stores each write once, as it comes,
// and acknowledges the unbroken prefix (P9).
#pragma once

#include "base/invariant.hpp"
#include "transport/message/frame_format.hpp"

namespace caisson::transport::message {

class ReceiveWindow {
 public:
  // Notes a write. False: it must not be stored. A repetition could come so late that the ring has
  // wrapped, and would then overwrite newer entries.
  bool admit(uint64_t sequence) {
    if (sequence - expected_ >= kWindowFrames || arrivals_.has(sequence)) return false;
    arrivals_.flip(sequence);
    for (++early_; arrivals_.has(expected_); --early_) arrivals_.flip(expected_++);
    CAISSON_INVARIANT(early_ < kWindowFrames,
                      "the writes after a missing one fit into the window (P9)");
    return true;
  }
  // Every write below this one has arrived.
  uint64_t expected() const { return expected_; }
  // The Arrivals; empty if no write is missing.
  Bytes later() const { return early_ == 0 ? Bytes{} : view_of(arrivals_); }

 private:
  uint64_t expected_ = 0;
  uint32_t early_ = 0;
  Arrivals arrivals_;
};

}  // namespace caisson::transport::message
