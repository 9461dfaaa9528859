// SPDX-License-Identifier: BSD-3-Clause
// The thread that loads a snapshot into the machine, and applies the commands after it.
#pragma once

#include "recipes/store/proposer.hpp"
#include "recipes/store/saver.hpp"

namespace caisson::recipes::store {

class Replayer {
 public:
  Replayer(SharedParts& shared, Proposer& proposer, Saver& saver)
      : shared_(shared), proposer_(proposer), saver_(saver) {}
  void start();
  void stop() { worker_.stop(); }  // the engine is closed

 private:
  uint64_t step();
  Result<void> follow();
  Result<void> load(const Listing& snapshot);
  Result<void> apply_some(Subscription& entries);
  Result<void> apply(StoreMachine& machine, const Entry& entry);
  void note_lag();
  void forget_state();
  bool is_outdated() const;
  tl::unexpected<Error> unreadable(Code code, Position passed);
  void put_off();

  SharedParts& shared_;
  Proposer& proposer_;
  Saver& saver_;

  // Only the thread uses these.
  GuardedMachine::Progress reached_;  // also before the log has confirmed the snapshot
  std::vector<Proposer::Outcome> outcomes_;
  uint64_t failures_ = 0;     // in a row
  Position failed_at_;        // the trouble ends once this entry is applied
  Position wanted_;           // see StateCondition
  Position goal_;             // the end of the log at an earlier look
  uint64_t goal_due_ns_ = 0;  // then a state that has only reached goal_ is too old
  uint64_t pause_ns_ = kRetryMinNs;
  uint64_t resume_ns_ = 0;
  Worker worker_;
};

}  // namespace caisson::recipes::store
