// SPDX-License-Identifier: BSD-3-Clause
#include "core/engine/reports/step_watch.hpp"

#include <algorithm>
#include <utility>

namespace caisson::engine {

Steps StepWatch::look(const replication::ReplicaStatus& own,
                      std::span<const replication::PeerStatus> followers, Room room,
                      uint64_t now_ns) {
  if (own.term != term_) {
    *this = {};
    term_ = own.term;
  }
  Steps steps;
  for (const replication::PeerStatus& peer : followers) {
    Follower& seen = followers_[peer.id.value];
    // A new grant alone proves nothing, because it needs only the control link.
    const bool takes = peer.persisted_end > seen.furthest || peer.persisted_end >= tail_end_;
    seen.furthest = std::max(seen.furthest, peer.persisted_end);
    const bool in_step = peer.attached && peer.in_sync && !peer.suspected && takes;
    if (in_step) ever_in_step_.add(peer.id);
    if (in_step || seen.in_step_ns == 0) seen.in_step_ns = now_ns;
    steps.out_of_step_ns[peer.id.value] = now_ns - seen.in_step_ns;
  }
  steps.ever_in_step = ever_in_step_;
  tail_end_ = own.tail_end;

  // The log's own entries are committed even while those of clients wait, so the obstacle has to
  // move.
  std::optional<Position> obstacle;
  if (room != Room::enough || own.marks.submitted > own.marks.committed)
    obstacle = room == Room::none ? own.marks.trimmed : own.marks.committed;
  for (const replication::PeerStatus& peer : followers) {
    if (peer.lag.at_bound) obstacle = peer.lag.held;
  }
  if (std::exchange(obstacle_, obstacle) != obstacle || !obstacle) unblocked_ns_ = now_ns;
  steps.blocked_ns = now_ns - unblocked_ns_;
  return steps;
}

}  // namespace caisson::engine
