// SPDX-License-Identifier: BSD-3-Clause
// Changes the members (R24, R25). Each step is an entry of the log, so that the next
// leader completes the change:
//
//   intent   names the joining and leaving replicas; joining ones are caught up, and do not count
//   joint    the new voters and the outgoing ones both have to agree
//   settled  the new voters alone
//
// A view is in force once it is in the leader's log. The next one is appended only when the one
// before is committed (docs/internals/protocol.md).
#pragma once

#include <array>

#include "core/replication/follower.hpp"
#include "core/replication/leader/commit_counter.hpp"
#include "core/replication/leader/copy_guard.hpp"
#include "core/replication/leader/followers.hpp"
#include "core/replication/leader/ring_room.hpp"
#include "core/replication/leader/standby_limit.hpp"
#include "core/replication/leader/writer.hpp"

namespace caisson::replication {

class ViewChanger {
 public:
  // Puts the log's latest view in force.
  ViewChanger(Context& context, Follower& own, Followers& followers, CommitCounter& counter,
              StandbyLimit& standbys, RingRoom& room, Writer& writer);

  // See Replica::change_members(). Only for a leader that serves.
  [[nodiscard]] Code change(const MemberChange& change);
  // Makes a voter a learner, if the others can do without it. An absent one is marked as away, and
  // may also be a joining replica with that mark. If nothing happens, the caller tries again later.
  enum class Why : uint8_t { slow, absent };
  void demote(ReplicaId id, Why why);
  // A voter that takes no entries does not count when another voter is removed.
  void note_standstill(ReplicaId id, bool stands_still) {
    standing_still_ = stands_still ? standing_still_ | just(id) : standing_still_ - just(id);
  }
  // Notes the region from which a replica has sent `Hello`. True: the view names that region.
  bool note_region(ReplicaId from, uint64_t birth);
  bool has_new_region(ReplicaId id) const {
    return unnamed_.has(id) && births_[id.value] != c_.membership().births[id.value];
  }

  // A stream of this client was opened, which may declare the owner of the log. The first one
  // stays.
  void note_stream(uint64_t client);
  void give_up_owner() { owner_ = LogOwner::nobody; }
  // Names the owner in the view, if that is due and possible. Returns the work done.
  uint32_t record_owner() { return owner_ != c_.membership().owner ? put_owner() : 0; }

  // The view has to change further, or this replica has no vote in it.
  bool unsettled() const { return unsettled_; }
  // This leader serves, and the view in force is committed, so another one may follow.
  bool may_change() const {
    return counter_.serving() && c_.state.view_position() <= c_.state.committed();
  }
  // Takes the next step of a change. Returns the work done.
  uint32_t poll();
  // Names the new region of an admitted replica, if the named one has not taken the log since the
  // admission. Returns the work done.
  uint32_t follow_admission(ReplicaId id);

 private:
  void follow_view();
  bool records_facts() const { return c_.state.format_level() > log::kFormatLevelMin; }
  uint32_t put_owner();
  [[nodiscard]] Code expect_copies(const MemberChange& change, const log::Membership& next) const;
  bool keeps_a_quorum(log::Membership view, ReplicaSet able) const;
  bool may_demote(const log::Membership& now, ReplicaId id) const;
  void withdraw_removal_that_needs(ReplicaId id);
  // Appends `next` under the next number.
  [[nodiscard]] Code append_view(log::Membership next);
  [[nodiscard]] Code put_view(const log::Membership& next);
  [[nodiscard]] Code expect_memory_lost(ReplicaSet replicas) const;
  void await_regions(ReplicaSet replicas);
  uint32_t name_regions();
  bool caught_up(ReplicaSet joining) const;
  ReplicaSet holders_of_the_view() const;

  Context& c_;
  Follower& own_;
  Followers& followers_;
  CommitCounter& counter_;
  StandbyLimit& standbys_;
  RingRoom& room_;
  Writer& writer_;
  const CopyGuard copies_;
  LogOwner owner_;  // that the view is to name
  bool unsettled_ = false;
  ReplicaSet standing_still_;
  ReplicaSet unnamed_;    // their last Hello came from a region that the view does not name
  ReplicaSet returning_;  // their lost region leaves, then their new one joins
  ReplicaSet awaited_;    // admitted, but their region has not validated the log …
  Offset awaited_end_;    // … up to here
  std::array<uint64_t, kReplicaIdMax + 1> births_{};  // region ids from their latest Hello
};

}  // namespace caisson::replication
