// SPDX-License-Identifier: BSD-3-Clause
// Counts the copies that the fabric reports as persisted, and commits what a quorum holds. A copy
// that a follower's poller has stored counts only as far as that follower has validated it (P12).
#pragma once

#include <array>
#include <span>

#include "base/invariant.hpp"
#include "core/replication/append_queue.hpp"
#include "core/replication/leader/followers.hpp"

namespace caisson::replication {

// The end of a batch that was handed to the fabric as a whole.
struct BatchEnd {
  Offset end;
  Position position;
  uint32_t chain;
};

class CommitCounter {
 public:
  // The own log is persistent up to its tail. The size of `batches` is a power of two.
  CommitCounter(Context& context, Term term, Followers& followers, std::span<BatchEnd> batches);

  // The view in force has changed.
  void follow_view();

  // No further batch can be counted until one has committed.
  bool full() const { return handed_ - committed_ == batches_.size(); }
  // The log was handed to the fabric up to its tail, which is the end of a batch.
  void note_handed() {
    const log::Cursor& tail = c_.state.tail();
    CAISSON_INVARIANT(!full(), "an uncommitted batch keeps its record");
    CAISSON_INVARIANT(tail.term == term_,
                      "entries of older terms are counted only with one of this term (P8)");
    // Field by field. The compiler would build the whole on the stack and read it in larger pieces,
    // which waits for the stores to the rings.
    BatchEnd& last = batch(handed_++);
    last.end = handed_end_ = tail.end;
    last.position = tail.position;
    last.chain = tail.chain;
  }
  Offset handed_end() const { return handed_end_; }
  // The last batch that was handed over; the tail of the log if this leader has handed over none.
  log::Cursor last_handed() const;

  // Takes the completions of the fabric, and counts. Returns the work done.
  uint32_t take_completions(uint64_t now_ns);
  // Moves the marks to what the replicas hold now.
  void count();

  // The term-start entry is committed (H6).
  bool serving() const { return committed_cursor_.term == term_; }
  // The last committed batch of this term; all 0 if there is none.
  const log::Cursor& committed() const { return committed_cursor_; }
  Position replicated() const { return replicated_position_; }
  Offset own_persisted() const { return own_persisted_; }
  // The own ring may be read up to here, to catch a follower up. Under load, a disk never has all
  // that was handed over, so a follower that waited for it would never get in step.
  Offset own_readable() const {
    return c_.region.persistence() == Persistence::disk ? handed_end_ : own_persisted_;
  }
  const LevelMarks& marks() const { return marks_; }

 private:
  using Mark = Offset FollowerState::*;
  BatchEnd& batch(uint64_t number) const { return batches_[number & (batches_.size() - 1)]; }
  Offset reached_by(ReplicaSet set, uint32_t count, Mark mark, Offset own) const;
  Offset reached_by_quorum(Mark mark, Offset own) const;
  ReplicaSet holders_of(Offset end) const;
  void await_validation(ReplicaId id);
  uint32_t take_validations();

  Context& c_;
  const Term term_;
  Followers& followers_;
  const std::span<BatchEnd> batches_;
  const bool targets_store_;  // on the node's own fabric; toward another site they always do
  ReplicaSet unvalidated_;    // these followers have persisted bytes that do not count yet
  uint64_t handed_ = 0, replicated_ = 0, committed_ = 0;  // counts of batches
  Offset handed_end_;
  Offset own_placed_;
  Offset own_persisted_;
  // Of the view in force.
  ReplicaSet voters_;
  ReplicaSet outgoing_;
  uint32_t commit_voters_ = 0;  // the commit quorum of the voters
  uint32_t commit_outgoing_ = 0;

  log::Cursor committed_cursor_;
  Position replicated_position_;
  LevelMarks marks_;
  std::array<transport::Completion, 16> completions_{};  // scratch of take_completions()
};

}  // namespace caisson::replication
