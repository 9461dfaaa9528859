// SPDX-License-Identifier: BSD-3-Clause
// Times the stages of a leader's appends for the metrics (R59). It follows one batch at a time, and
// pauses after each, so that the other appends pay one comparison. It changes nothing in the log.
#pragma once

#include <cstdint>

#include "base/time_histogram.hpp"
#include "core/replication/replica.hpp"
#include "core/threads/clock.hpp"

namespace caisson::engine {

// Each counts from the moment at which the leader takes the entry.
struct StageTimes {
  TimeHistogram replicated;
  TimeHistogram committed;
  TimeHistogram applied;  // only where the application says what it has applied
};

class StageWatch {
 public:
  // A hundred samples in a second give a 99th percentile within a minute.
  static constexpr uint64_t kPauseNs = 10'000'000;

  StageWatch(const replication::Replica& replica, const threads::FastClock& clock)
      : replica_(replica), clock_(clock) {}

  const StageTimes& times() const { return times_; }  // [any thread]

  // ---- Poller ----
  // Called in each turn, after the replica's. `turn_ns`: when the turn began.
  void after_turn(uint64_t turn_ns) {
    if (turn_ns >= due_ns_) [[unlikely]]
      look(turn_ns);
  }
  // An append that is submitted between two turns may be committed within that call. Its thread
  // therefore asks before, and then calls look() with the time before the call.
  bool wants_sample() const { return state_ == State::armed; }
  // Entries that are new since the last look count as taken at `taken_ns`.
  void look(uint64_t taken_ns);
  void note_applied(Position through);

 private:
  enum class State : uint8_t { paused, armed, taken, replicated };
  struct Sample {
    Position last;  // 0: there is no sample
    uint64_t taken_ns = 0;
  };

  void follow();
  void pause(uint64_t now_ns);

  uint64_t due_ns_ = 0;
  State state_ = State::paused;
  const replication::Replica& replica_;
  const threads::FastClock& clock_;
  Term term_;
  Sample sample_;     // while armed, `last` is the tail
  Sample unapplied_;  // committed; an application that is behind does not delay other samples
  StageTimes times_;
};

}  // namespace caisson::engine
