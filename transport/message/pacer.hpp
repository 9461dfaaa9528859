// SPDX-License-Identifier: BSD-3-Clause
// Decides by measured round trips how many frames may be on their way to one target. It follows
// Swift (Kumar et al., SIGCOMM 2020); docs/internals/fabrics.md says where it differs. Pure: no
// clock.
#pragma once

#include <algorithm>
#include <cstdint>

namespace caisson::transport::message {

class Pacer {
 public:
  // `round_trip_ns` as in MessageOptions.
  explicit Pacer(uint64_t round_trip_ns) : limit_ns_(round_trip_ns) {}

  // With a window below one frame, pauses lie between single frames.
  bool allows(uint32_t in_flight, uint64_t now_ns) const {
    return window_ >= 1 ? in_flight < window_ : in_flight == 0 && now_ns >= resume_at_ns_;
  }
  void on_answer(uint32_t frames, uint64_t round_trip_ns, uint64_t now_ns);
  void on_loss(uint64_t now_ns);

  // The time in which a further append is likely. Has a bound, because round trips that include
  // pauses of a process say nothing about that.
  uint64_t two_round_trips_ns() const { return std::min(2 * smooth_ns_, limit_ns_); }
  // A frame that a later one has overtaken counts as lost at this age (RACK, RFC 8985).
  uint64_t loss_age_ns() const { return latest_ns_ + least_ns_ / 4; }
  // The time to wait for an answer after so many unanswered probes.
  uint64_t probe_after_ns(uint32_t probes) const;

 private:
  void measure(uint64_t round_trip_ns, uint64_t now_ns);
  void shrink(double factor, uint64_t now_ns);

  uint64_t limit_ns_;
  double window_ = 64;     // frames
  double lost_share_ = 0;  // of the recent frames
  uint64_t latest_ns_ = 0;
  uint64_t smooth_ns_ = 0;
  uint64_t least_ns_ = UINT64_MAX;       // of this period and the one before
  uint64_t next_least_ns_ = UINT64_MAX;  // of this period
  uint64_t period_end_ns_ = 0;
  uint64_t shrunk_ns_ = 0;
  uint64_t resume_at_ns_ = 0;
};

}  // namespace caisson::transport::message
