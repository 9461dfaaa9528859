// SPDX-License-Identifier: BSD-3-Clause
// How a leader trims the log (R8), and keeps the stream table beyond the trim (R30).
#include <algorithm>

#include "core/replication/leader.hpp"

namespace caisson::replication {

// The replica that needs the oldest entries, and the last position that it needs no more. It is
// this replica, unless another one needs older entries.
Leader::Holder Leader::holder() const {
  Holder holding{c_.options.self, follower_.trimmable()};
  const auto hold = [&](ReplicaId id, Position applied) {
    if (applied < holding.applied) holding = {id, applied};
  };
  const ReplicaSet joining = c_.membership().joining;
  // A trim waits for standbys, too, because a standby that takes over needs what it has not
  // applied.
  for_each(
      (c_.state.possible_voters() | joining | c_.membership().standbys) - just(c_.options.self),
      [&](ReplicaId id) {
        const Peer& peer = peers_[id.value];
        // A joining replica holds the trim only while it is being caught up, or has just been
        // given a base.
        if (joining.has(id) && peer.phase != Phase::attached) {
          if (tend_ns_ < peer.based_until_ns) hold(id, c_.state.trimmed());
          return;
        }
        const transport::TargetCell cell = c_.endpoint.target_cell(id);
        const bool known = peer.phase == Phase::attached && cell.term == term_ &&
                           cell.incarnation == peer.incarnation;
        hold(id, known ? cell.applied : c_.state.trimmed());
      });
  return holding;
}

// Appends a checkpoint of the stream table and the names. too_large: the table is full, and no
// stream in it can be forgotten.
Code Leader::write_checkpoint() {
  const log::StreamTable& streams = c_.state.streams();
  const size_t part_bytes = std::min<size_t>(kCheckpointPartBytes, c_.options.entry_bytes_max);
  const size_t left_out =
      streams.carry(c_.state.committed(), part_bytes, checkpoint_bytes_max() / 2, checkpoint_);
  if (streams.full() && left_out == 0) return Code::too_large;
  const auto of_streams = checkpoint_.payloads();
  const auto of_names = c_.state.names().carry(c_.state.tail().position, of_streams.back());
  if (of_names.empty()) return append_own(log::Kind::checkpoint, of_streams);
  std::vector parts(of_streams.begin(), of_streams.end());
  parts.insert(parts.end(), of_names.begin(), of_names.end());
  return append_own(log::Kind::checkpoint, parts);
}

Position Leader::trimmable() {
  if (!serving()) return Position{};
  (void)follower_.save_progress();
  return std::max(c_.state.trimmed(), std::min(c_.state.committed(), holder().applied));
}

Code Leader::trim(Position p, ReplicaId* held_by) {
  if (!serving()) return Code::not_leader;
  if (p <= c_.state.trimmed()) return Code::ok;
  if (p > c_.state.committed()) return Code::not_yet;
  if (p > follower_.trimmable()) {
    if (const Code code = follower_.save_progress(); code != Code::ok) return code;
  }
  const Holder holding = holder();
  trim_holder_ = holding.applied < p ? holding.id : ReplicaId{};
  if (trim_holder_.value != 0) {
    if (held_by != nullptr) *held_by = trim_holder_;
    return Code::held;
  }
  if (p >= c_.state.checkpoint() && !c_.state.streams().empty()) {
    if (c_.state.checkpoint_pending() || trim_wish_.value != 0) return Code::again;
    const Code code = write_checkpoint();
    if (code == Code::ok) trim_wish_ = p;
    // If there is no room for a new checkpoint, an older one may allow a part of this trim. An
    // earlier leader may have trimmed further than this replica, and its checkpoint is still in the
    // log.
    const Position allowed = c_.state.checkpoint();
    if (code == Code::again && allowed > c_.state.trimmed() + 1) {
      (void)trim_through(Position{allowed.value - 1});
    }
    if (code != Code::ok) return code;
    return Code::again;
  }
  return trim_through(p);
}

Code Leader::trim_through(Position p) {
  if (const Code code = follower_.trim(p); code != Code::ok) return code;
  trim_to_ = std::max(trim_to_, p);
  return Code::ok;
}

uint32_t Leader::trim_as_wished() {
  if (c_.state.checkpoint() <= trim_wish_) return 0;
  const Position wish = trim_wish_;
  trim_wish_ = Position{0};
  (void)trim(wish, nullptr);  // if a reader holds these entries by now, the next call says so
  return 1;
}

}  // namespace caisson::replication
