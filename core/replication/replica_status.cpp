// SPDX-License-Identifier: BSD-3-Clause
// The status of one replica.
#include "core/replication/peer_memory.hpp"
#include "core/replication/replica_impl.hpp"

namespace caisson::replication {

ReplicaStatus ReplicaImpl::status() const {
  ReplicaStatus s;
  const bool leads = leader_.has_value();
  if (closed_) {
    s.role = Role::closed;
  } else if (leads) {
    s.role = serving() ? Role::leader : Role::attaching;
  } else if (withdrawn_ || follower_.damaged()) {
    s.role = Role::damaged;
  } else if (election_.stage() == Election::Stage::asking) {
    s.role = Role::asking;
  } else if (election_.stage() != Election::Stage::idle) {
    s.role = Role::sealing;
  } else if (!c_.elector()) {
    s.role = Role::learner;
  }
  s.promised = c_.durable.saved().promised;
  const bool follows = follower_.granted() && !follower_.unsure();
  s.leader = leads ? c_.options.self : follows ? follower_.leader() : ReplicaId{};
  s.term = leads ? leader_->term() : follows ? promised() : Term{0};
  s.membership = c_.membership();
  s.view_position = c_.state.view_position();
  const Position committed = c_.state.committed();
  s.marks = {leads ? c_.state.tail().position : committed,
             leads ? std::max(leader_->counter().replicated(), committed) : committed,
             committed,
             committed,
             committed,
             c_.applied,
             c_.state.trimmed()};
  s.tail_end = c_.state.tail().end;
  s.incarnation = c_.durable.superblock().incarnation;
  s.birth = c_.birth();
  s.format_level = c_.state.format_level();
  if (s.format_level < log::kFormatLevelMax) {
    s.format_waits_for = leads ? leader_->level_raiser().awaited()
                               : c_.peer_levels.older() & c_.membership().members();
  }
  s.has_names = c_.state.names().used();
  s.region_id = c_.durable.superblock().region_id;
  s.replaced = replaced_ && c_.birth() == 0;
  s.given_up = given_up_;
  s.base_wanted = follower_.granted() ? Position{0} : base_wanted_;
  const SalvageArea& aside = follower_.salvaged();
  s.orphans = {aside.records().size(), aside.kept_bytes(), aside.full()};
  s.repairs = repairs_;
  s.elections = elections_;
  s.elections_begun = election_.begun();
  s.faults = c_.durable.superblock().damaged_through.value != 0 ? 1 : 0;
  s.detected_by = evidence_;
  s.forgot = forgot_;
  s.disk_error = c_.region.disk_error();
  s.stalls = stalls_;
  s.poisoned = (withdrawn_ && !forgot_ && s.disk_error == 0) ||
               c_.durable.superblock().damaged_through == log::kDamagedForGood;
  if (withdrawn_) s.poison = c_.region.poison();
  s.persistent = log::remembered_of(c_.durable.saved());
  if (!follows && !leads) s.contradiction = contradiction_;
  s.stuck = follower_.stuck();
  s.stuck_by = follower_.stuck_by();
  s.scrub = scrubber_.status();
  s.scrub.findings += disk_scrubber_.repaired();
  s.scrub.repaired += disk_scrubber_.repaired();
  return s;
}

}  // namespace caisson::replication
