// SPDX-License-Identifier: BSD-3-Clause
// Tells the followers the commit mark when no entry carries it, and the trim point (P11).
#pragma once

#include "core/replication/leader/commit_counter.hpp"
#include "core/replication/leader/followers.hpp"
#include "core/replication/leader/trimmer.hpp"
#include "core/replication/leader/writer.hpp"

namespace caisson::replication {

class CommitTeller {
 public:
  CommitTeller(Context& context, Term term, Followers& followers, const CommitCounter& counter,
               const Writer& writer, const Trimmer& trimmer, uint64_t now_ns);

  // Returns the work done.
  uint32_t poll(uint64_t now_ns);
  Position told_committed() const { return told_committed_; }
  // Both marks were told as they are now.
  bool up_to_date() const {
    return told_committed_ == counter_.committed().position && told_trim_ == trimmer_.trim_to();
  }

 private:
  Context& c_;
  const Term term_;
  Followers& followers_;
  const CommitCounter& counter_;
  const Writer& writer_;
  const Trimmer& trimmer_;
  Position told_committed_;
  Position told_trim_;
  Offset seen_end_;  // of the log
  Position seen_committed_;
  uint64_t seen_ns_;      // when both were first seen there
  Offset end_at_commit_;  // of the log, when that commit mark was first seen
};

}  // namespace caisson::replication
