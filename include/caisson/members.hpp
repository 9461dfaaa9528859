// SPDX-License-Identifier: BSD-3-Clause
// The members of a log, and how they change.
#pragma once

#include "caisson/types.hpp"

namespace caisson {

// How far an asynchronous standby may be behind before appends wait, or are refused. `bytes`
// (of the ring, with headers and padding) and `entries` count all entries that the standby lacks,
// the engine's own included. `ms`: for how long the standby may lack an entry. 0: no such bound;
// but there is always one in bytes.
struct StandbyBounds {
  uint64_t bytes = 0;
  uint64_t entries = 0;
  uint64_t ms = 0;
  constexpr bool operator==(const StandbyBounds&) const = default;
};

// The members of a log, from `position` on.
struct Members {
  View view;
  Position position;  // of the entry that names them
  bool committed = false;
  ReplicaSet voters;
  ReplicaSet outgoing;  // the old voters, which still count while a change is half way; else empty
  ReplicaSet learners;  // receive the log, and have no vote
  ReplicaSet joining;   // get a vote once they have caught up
  ReplicaSet leaving;   // lose their vote with the change under way
  uint32_t commit_quorum = 0;      // so many copies of voters commit an entry
  uint32_t election_quorum = 0;    // so many votes elect a leader
  ReplicaSet standbys;             // the learners whose lag is bounded
  StandbyBounds standby_bounds{};  // the bounds of that lag
  ReplicaSet away{};  // lost their vote because they were absent, and get it back by themselves
  bool operator==(const Members&) const = default;
  constexpr bool settled() const {
    return committed && outgoing.empty() && joining.empty() && leaving.empty();
  }
};

// How far a standby is behind, as the leader knows. The true lag is never larger.
struct StandbyLag {
  ReplicaId replica;
  bool attached = false;  // it takes the leader's writes
  Position held;          // it has persisted all entries through here
  uint64_t bytes = 0;
  uint64_t entries = 0;
  uint64_t ms = 0;  // the age of the oldest entry that it lacks; UINT64_MAX: an earlier leader
                    // appended that entry
  bool at_bound = false;  // appends wait for it, or are refused
  bool operator==(const StandbyLag&) const = default;
};

// A change of the members. A new voter gets its vote only once it has caught up.
struct MemberChange {
  ReplicaSet add{};     // as voters
  ReplicaSet learn{};   // as learners
  ReplicaSet remove{};  // voters and learners; also in `add`: replace a lost region by a new one
  View view{};          // not 0: wrong_view unless this view is in force
  // To become standbys: learners whose lag is bounded by the leader's configuration from then on. A
  // standby that is named in `learn`, and not here, becomes an ordinary learner again.
  ReplicaSet standby{};
  // true: the log is meant to have no more voters than this change leaves it.
  bool fewer_voters = false;
  // true: also if only a removed replica may have old entries, or the state of the log's owner.
  bool accept_loss = false;
};

}  // namespace caisson
