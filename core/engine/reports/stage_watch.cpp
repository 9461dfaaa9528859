// SPDX-License-Identifier: BSD-3-Clause
#include "core/engine/reports/stage_watch.hpp"

#include <algorithm>

namespace caisson::engine {

void StageWatch::look(uint64_t taken_ns) {
  const Term term = replica_.leading();
  // After its term, another entry may be committed at the position of the sample.
  if (term == Term{} || (state_ != State::paused && term != term_)) return pause(taken_ns);
  const Position tail = replica_.log().tail().position;
  if (state_ == State::paused) {
    state_ = State::armed;
    term_ = term;
    sample_.last = tail;
    return;
  }
  if (state_ == State::armed) {
    if (tail == sample_.last) return;
    state_ = State::taken;
    sample_ = {tail, taken_ns};
  }
  follow();
}

void StageWatch::follow() {
  if (state_ == State::replicated && replica_.log().committed() < sample_.last) return;
  // Another core's counter may be a little behind.
  const uint64_t now_ns = std::max(clock_.now_ns(), sample_.taken_ns);
  const Marks marks = replica_.status().marks;
  if (state_ == State::taken && marks.replicated >= sample_.last) {
    state_ = State::replicated;
    times_.replicated.record(now_ns - sample_.taken_ns);
  }
  if (marks.committed < sample_.last) return;
  times_.committed.record(now_ns - sample_.taken_ns);
  if (unapplied_.last == Position{}) unapplied_ = sample_;
  note_applied(marks.applied);
  pause(now_ns);
}

void StageWatch::pause(uint64_t now_ns) {
  state_ = State::paused;
  due_ns_ = now_ns + kPauseNs;
}

void StageWatch::note_applied(Position through) {
  if (unapplied_.last == Position{} || through < unapplied_.last) return;
  times_.applied.record(std::max(clock_.now_ns(), unapplied_.taken_ns) - unapplied_.taken_ns);
  unapplied_ = {};
}

}  // namespace caisson::engine
