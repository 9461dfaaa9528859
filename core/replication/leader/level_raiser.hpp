// SPDX-License-Identifier: BSD-3-Clause
// Raises the format level of a log during a term (P28). The leader saves the new level, gives up
// all of its grants, and seals its followers again. Each of them saves the level before it replies.
#pragma once

#include "core/replication/follower.hpp"
#include "core/replication/leader/followers.hpp"
#include "core/replication/leader/hand_over.hpp"
#include "core/replication/leader/view_changer.hpp"

namespace caisson::replication {

class LevelRaiser {
 public:
  LevelRaiser(Context& context, Follower& own, Followers& followers, const HandOver& hand_over,
              const ViewChanger& views);

  // True until the log is at the highest level of this release.
  bool waits() const { return c_.state.format_level() < log::kFormatLevelMax; }
  // Only while waits(). Returns the work done.
  uint32_t look(uint64_t now_ns);
  // The nodes for which the level waited at the last look.
  ReplicaSet awaited() const { return awaited_; }

 private:
  ReplicaSet unready_members() const;
  bool may_rise(uint64_t now_ns);

  Context& c_;
  Follower& own_;
  Followers& followers_;
  const HandOver& hand_over_;
  const ViewChanger& views_;
  ReplicaSet awaited_;
  uint64_t ask_engine_ns_ = 0;  // Context::awaited_outsiders() is not called before this time
};

}  // namespace caisson::replication
