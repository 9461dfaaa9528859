// SPDX-License-Identifier: BSD-3-Clause
// Judges a change of the members by the copies that it leaves (R72). A replica is a copy of a log
// only with its history, and with the state of its owner.
#pragma once

#include "core/replication/leader/followers.hpp"

namespace caisson::replication {

class CopyGuard {
 public:
  CopyGuard(const Context& context, const Followers& followers)
      : c_(context), followers_(followers) {}

  // The replicas that have said that they lack an archive or a program that this log needs.
  ReplicaSet unfit() const { return without_history() | without_state(); }
  // True if only the replicas that leave may have the old entries, or the state of the owner.
  bool takes_only_copy(ReplicaSet leaving) const;
  // True if the log rests on one of these replicas: it runs, is in step, and lacks nothing.
  bool any_is_sound(ReplicaSet replicas) const;

 private:
  bool past_has_left_the_rings() const;
  ReplicaSet without_history() const;
  ReplicaSet without_state() const;
  ReplicaSet running() const;
  ReplicaSet fetching() const;

  const Context& c_;
  const Followers& followers_;
};

}  // namespace caisson::replication
