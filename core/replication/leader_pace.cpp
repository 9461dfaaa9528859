// SPDX-License-Identifier: BSD-3-Clause
// How a leader judges whether its followers keep pace (R27), and how it treats one that does not
// (R9): it waits, takes the follower out of step, or proposes a view in which it has no vote.
#include <algorithm>

#include "core/replication/leader.hpp"

namespace caisson::replication {

// True if the next entry, with the largest payload, would have to wait for room at this follower,
// and for nothing else.
bool Leader::limits_appends(ReplicaId id, const Peer& peer) const {
  const Offset needed =
      fanned_end_ + log::entry_bytes(c_.options.entry_bytes_max) + headroom_bytes_;
  return in_sync_.has(id) && room_of(peer) < needed && room_of(peer) < c_.state.window_end();
}

// A follower that stands still does not hold up the others (R9). It is taken out of step, and
// caught up from our ring.
void Leader::keep_in_step(ReplicaId id, Peer& peer, uint64_t now_ns) {
  if (!limits_appends(id, peer)) return;
  const bool suspected = c_.detector.suspected(id);
  const bool patient = !suspected && now_ns - peer.moved_ns <= c_.options.lag_patience_ns;
  const bool has_voice = c_.membership().electors().has(id);
  const ReplicaSet rest = (in_sync_ | just(c_.options.self)) - just(id);
  if (has_voice && (patient || !c_.membership().commits(rest))) return;
  flush();
  in_sync_.remove(id);
  peer.caught_from = peer.posted;
  // Before a catch-up sends an entry, it verifies our copy of it. The follower already got all
  // bytes up to the last batch that was handed to the fabric, so verifying begins after that
  // batch. If this leader has handed over no batch yet, it begins at the tail.
  peer.vouched = c_.state.tail();
  if (record_tail_ != 0) {
    const Record& handed = record(record_tail_ - 1);
    peer.vouched = {handed.position, handed.end, term_, handed.chain};
  }
  limit_ = room_end_ = Offset{0};
}

// True if the next append would have to wait for room at this follower, or for a trim that this
// follower holds back.
bool Leader::in_the_way(ReplicaId id, const Peer& peer) {
  if (limits_appends(id, peer)) return true;
  return trim_holder_ == id &&
         !room_for(fanned_end_ + log::entry_bytes(c_.options.entry_bytes_max), headroom_bytes_);
}

// Decides whether a follower is slow. One that is being caught up counts as slow only if appends
// wait for it, and a suspected one never does. A follower becomes slow at a far greater lag than
// the one at which it keeps pace again, so that the answer does not flicker.
void Leader::judge_pace(ReplicaId id, Peer& peer, uint64_t now_ns) {
  const uint64_t since_ns = now_ns - std::max(peer.pace_ns, tended_ns_);
  if (in_sync_.has(id)) peer.kept_up = true;
  const bool blocks = in_the_way(id, peer);
  if (c_.detector.suspected(id) || !(peer.kept_up || peer.slow || blocks)) {
    peer.slow = false;
    peer.pace_ns = now_ns;
    return;
  }
  const Offset reached = std::min(peer.validated_end, peer.persisted);
  const uint64_t behind_bytes = fanned_end_ > reached ? fanned_end_ - reached : 0;
  const uint64_t usable_bytes = c_.options.unvalidated_bytes_max -
                                std::min(c_.options.unvalidated_bytes_max, headroom_bytes_);
  const uint64_t bound_bytes = usable_bytes / (peer.slow ? 8 : 2);
  if ((behind_bytes >= bound_bytes) == peer.slow) {
    peer.pace_ns = now_ns;
  } else if (now_ns - peer.pace_ns >= c_.options.slow_after_ns) {
    peer.slow = !peer.slow;
    peer.pace_ns = now_ns;
    peer.blocked_ns = 0;
  }
  if (!peer.slow || !c_.options.demotes_slow) return;
  if (blocks) peer.blocked_ns += since_ns;
  if (peer.blocked_ns >= c_.options.demote_after_ns && may_demote(id)) demote(id);
}

// True if this follower may lose its vote. At least `voters_min` voters must be left, and those in
// step must be able to commit without it, in the old view and in the new one.
bool Leader::may_demote(ReplicaId id) const {
  const log::Membership& now = c_.membership();
  log::Membership next = now;
  next.voters.remove(id);
  const ReplicaSet rest = (in_sync_ | just(c_.options.self)) - just(id);
  return serving() && now.settled() && c_.state.view_position() <= c_.state.committed() &&
         now.voters.has(id) &&
         static_cast<uint32_t>(next.voters.count()) >= std::max(1u, c_.options.voters_min) &&
         now.commits(rest) && next.commits(rest);
}

// The follower loses its vote, and becomes a learner. A change of members can give the vote back.
void Leader::demote(ReplicaId id) {
  log::Membership next = c_.membership();
  next.leaving.add(id);
  next.learners.add(id);
  (void)append_view(next);  // if it fails, the next look tries again
}

}  // namespace caisson::replication
