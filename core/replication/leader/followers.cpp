// SPDX-License-Identifier: BSD-3-Clause
#include "core/replication/leader/followers.hpp"

#include <algorithm>

#include "base/invariant.hpp"
#include "core/replication/leader/far_standby.hpp"

namespace caisson::replication {

Followers::Followers(Context& context, Term term, const Milestones& milestones, uint64_t now_ns)
    : c_(context), term_(term), milestones_(milestones) {
  // The candidate has just sent `Seal` to every peer, so it is not repeated at once.
  for (FollowerState& peer : states_) peer.retry_ns = now_ns + c_.options.retry_ns;
  const log::Membership& view = c_.membership();
  for_each(view.electors() & c_.options.far,
           [&](ReplicaId id) { (*this)[id].retry_ns = now_ns + c_.retry_ns(id); });
  for_each(view.standbys, [&](ReplicaId id) {
    const control::StandbyHolds& said = c_.standbys_hold[id.value];
    if (has_trailed(said, view, c_.state.view_position(), c_.options.far))
      (*this)[id].held = {said.end, said.position, 0};
  });
}

ReplicaSet Followers::attached() const {
  ReplicaSet set = just(c_.options.self);
  for_each(all_, [&](ReplicaId id) {
    if (attached(id)) set.add(id);
  });
  return set;
}

// Until an entry of our own term has arrived there, that is the end it had when it was attached. A
// standby that takes over cannot tell later entries from leftovers (log::Granted).
Milestone Followers::held_by(ReplicaId id) const {
  const FollowerState& peer = (*this)[id];
  const Offset copied = peer.counted(peer.persisted);
  const Milestone reached = milestones_.reached(attached(id) ? copied : peer.held.end);
  // At the same end, only the milestone knows for how long the log has been idle there.
  return reached.end >= peer.held.end ? reached : peer.held;
}

Offset Followers::room_of(ReplicaId id) const {
  const FollowerState& peer = (*this)[id];
  const Offset by_head = peer.head + c_.state.ring().bytes();
  const Offset by_validation = peer.validated_end + c_.options.unvalidated_bytes_max;
  return std::min(by_head, by_validation);
}

Term Followers::read_cell(ReplicaId id) {
  FollowerState& peer = (*this)[id];
  const transport::TargetCell cell = c_.endpoint.target_cell(id);
  // The values count only if they were published in this term and by this incarnation (P11).
  if (cell.term == term_ && cell.incarnation == peer.incarnation) {
    peer.head = std::max(peer.head, cell.head);
    peer.validated_end = std::max(peer.validated_end, cell.validated_end);
  }
  return cell.term;
}

bool Followers::read_valid_end(ReplicaId id) {
  FollowerState& peer = (*this)[id];
  const transport::TargetCell cell = c_.endpoint.target_cell(id);
  const bool ours = cell.term == term_ && cell.incarnation == peer.incarnation;
  if (!ours || cell.validated_end <= peer.valid_end) return false;
  peer.valid_end = cell.validated_end;
  return true;
}

void Followers::unseal(ReplicaId id, uint64_t retry_ns) {
  FollowerState& peer = (*this)[id];
  c_.endpoint.detach(id);
  in_step_.remove(id);
  peer.held = held_by(id);
  peer.phase = FollowerPhase::unsealed;
  peer.placed = peer.persisted = Offset{0};
  peer.valid_end = Offset{UINT64_MAX};
  peer.told_commit = peer.needs_repair = peer.kept_up = peer.slow = false;
  peer.retry_ns = retry_ns;
}

void Followers::detach_all() {
  for_each(all_, [&](ReplicaId id) { c_.endpoint.detach(id); });
  in_step_ = {};
}

void Followers::follow_view() {
  const log::Membership& view = c_.membership();
  const ReplicaSet members = view.members() - just(c_.options.self);
  departed_ = all_ - members;
  all_ = members | departed_;
  trailing_ = c_.options.far - view.electors();
  // If the view names another region of a member than before, nothing is known of the new region
  // yet.
  for_each(members, [&](ReplicaId id) {
    FollowerState& peer = (*this)[id];
    const uint64_t named = view.births[id.value];
    if (peer.answer == 0 && c_.standbys_hold[id.value].birth != named) peer.held = {};
    if (peer.answer == 0 || log::speaks_for(named, peer.birth, peer.region_id)) return;
    unseal(id, 0);
    peer = {};
  });
}

// Departed replicas stay attached until they hold the view that leaves them out, and know that it
// is committed.
void Followers::release_departed(Position told, uint64_t now_ns) {
  if (departed_.empty()) {
    departed_ns_ = 0;
    return;
  }
  if (departed_ns_ == 0) departed_ns_ = now_ns;
  const bool settled = c_.membership().settled() && c_.state.view_position() <= told;
  const uint64_t patience_ns = settled ? c_.options.retry_ns : c_.options.quorum_patience_ns;
  if (now_ns - departed_ns_ < c_.toward(departed_, patience_ns)) return;
  for_each(departed_, [&](ReplicaId id) {
    unseal(id, now_ns);
    (*this)[id] = {};
  });
  all_ = all_ - departed_;
  CAISSON_INVARIANT((in_step_ - all_).empty(), "a released replica gets no more entries");
  departed_ = {};
  departed_ns_ = 0;
}

}  // namespace caisson::replication
