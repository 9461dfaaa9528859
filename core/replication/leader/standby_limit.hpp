// SPDX-License-Identifier: BSD-3-Clause
// Keeps appends within the bounds of the standbys (R14). A leader takes no append of a client that
// would leave a standby farther behind than the view allows. Only what a standby has persisted
// counts, as the completions of our writes report it. If a standby is not attached, its last known
// state counts.
#pragma once

#include "core/replication/leader/followers.hpp"
#include "core/replication/leader/milestones.hpp"

namespace caisson::replication {

class StandbyLimit {
 public:
  StandbyLimit(Context& context, Term term, const Followers& followers, Milestones& milestones,
               uint64_t now_ns);

  // The view in force has changed.
  void follow_view();
  ReplicaSet standbys() const { return standbys_; }
  // Notes how long the log is now. True: a standby has fallen behind its bound in time.
  bool watch(uint64_t now_ns);
  // Now and then, tells the other voters what each far standby holds.
  void tell_voters(uint64_t now_ns);

  // Up to this offset, appends surely stay within the bounds, whatever their size.
  Offset sure_end() const;
  // Whether the standbys allow so many appends, up to `end`: ok, too_large, or the code that the
  // log's policy asks for.
  [[nodiscard]] Code ask(Offset end, uint32_t entries) const;
  // The replica is attached, and lags by no more bytes than a standby may.
  bool keeps_up(ReplicaId id) const;
  StandbyLag lag_of(ReplicaId id) const;

 private:
  bool overdue(const Milestone& held) const;
  bool allow(Offset end, uint32_t entries) const;

  Context& c_;
  const Term term_;
  const Followers& followers_;
  Milestones& milestones_;
  ReplicaSet standbys_;
  StandbyBounds bounds_;
  Position bounds_since_;  // of the view that first named these bounds
  uint64_t now_ns_;
  uint64_t tell_at_ns_ = 0;
  uint32_t rounds_ = 0;  // of tell_voters()
  // The last append that ask() has refused, for the status only. It counts for a standby that lacks
  // entries from before it.
  mutable struct {
    Position after;
    uint64_t bytes = 0;
    uint32_t entries = 0;
  } refused_;
};

}  // namespace caisson::replication
