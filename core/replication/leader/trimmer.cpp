// SPDX-License-Identifier: BSD-3-Clause
#include "core/replication/leader/trimmer.hpp"

#include <algorithm>
#include <utility>
#include <vector>

#include "base/invariant.hpp"

namespace caisson::replication {

Trimmer::Trimmer(Context& context, Term term, Follower& own, const Followers& followers,
                 const RingRoom& room, Writer& writer, log::CheckpointParts& scratch)
    : c_(context),
      term_(term),
      own_(own),
      followers_(followers),
      room_(room),
      writer_(writer),
      checkpoint_(scratch),
      trim_to_(context.state.trimmed()) {}

ReplicaSet Trimmer::waited_for() const {
  // A trim waits for standbys, too, because a standby that takes over needs what it has not
  // applied.
  const log::Membership& view = c_.membership();
  return (c_.state.possible_voters() | view.joining | view.standbys) - just(c_.options.self);
}

Trimmer::Holder Trimmer::holder(Position own, ReplicaSet left_out) const {
  Holder holding{c_.options.self, own};
  const auto hold = [&](ReplicaId id, Position applied) {
    if (applied < holding.applied) holding = {id, applied};
  };
  const ReplicaSet joining = c_.membership().joining;
  for_each(waited_for() - left_out, [&](ReplicaId id) {
    const FollowerState& peer = followers_[id];
    // A joining replica holds the trim only while it is being caught up, or has just been
    // given a base.
    if (joining.has(id) && !followers_.attached(id)) {
      if (followers_.looked_ns() < peer.based_until_ns) hold(id, c_.state.trimmed());
      return;
    }
    const transport::TargetCell cell = c_.endpoint.target_cell(id);
    const bool known =
        followers_.attached(id) && cell.term == term_ && cell.incarnation == peer.incarnation;
    hold(id, known ? cell.applied : c_.state.trimmed());
  });
  return holding;
}

Code Trimmer::write_checkpoint() {
  CAISSON_INVARIANT(!c_.state.checkpoint_pending(),
                    "a checkpoint is written only after the one before has committed");
  const log::StreamTable& streams = c_.state.streams();
  constexpr size_t kPartBytesMax = size_t{32} * 1024;
  const size_t part_bytes = std::min<size_t>(kPartBytesMax, c_.options.entry_bytes_max);
  const size_t left_out = streams.carry(c_.state.committed(), part_bytes,
                                        room_.checkpoint_bytes_max() / 2, checkpoint_);
  if (streams.full() && left_out == 0) return Code::too_large;
  const auto of_streams = checkpoint_.payloads();
  const auto of_names = c_.state.names().carry(c_.state.tail().position, of_streams.back());
  last_of_streams_.assign_range(of_streams.back());
  if (c_.state.format_level() >= log::kCarriedTermsLevel) c_.state.carry_terms(last_of_streams_);
  parts_.assign_range(of_streams);
  parts_.back() = last_of_streams_;
  parts_.append_range(of_names);
  return writer_.write_own(log::Kind::checkpoint, parts_);
}

Position Trimmer::trimmable() {
  // On a disk, a caller that asks again and again would otherwise cause two flushes each time.
  if (own_.trimmable() < c_.ring_free()) (void)own_.save_progress(Follower::Wait::never);
  return std::max(c_.state.trimmed(),
                  std::min(c_.state.committed(), holder(own_.trimmable()).applied));
}

Code Trimmer::trim(Position p, ReplicaId* held_by) {
  if (p <= c_.state.trimmed()) return Code::ok;
  if (p > c_.state.committed()) return Code::not_yet;
  if (p > own_.trimmable()) {
    const Code code = own_.save_progress(Follower::Wait::never);
    if (code == Code::again && p <= c_.ring_free()) return after_saving(p);
    if (code != Code::ok && code != Code::again) return code;
  }
  const Holder holding = holder(own_.trimmable());
  limited_by_ = holding.applied < p ? holding.id : ReplicaId{};
  if (limited_by_.value != 0) {
    if (held_by != nullptr) *held_by = limited_by_;
    return Code::held;
  }
  if (p >= c_.state.checkpoint() && !c_.state.streams().empty()) {
    if (c_.state.checkpoint_pending() || wish_.value != 0) return Code::again;
    const Code code = write_checkpoint();
    if (code == Code::ok) wish_ = p;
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

Code Trimmer::trim_through(Position p) {
  CAISSON_INVARIANT(c_.state.streams().empty() || p < c_.state.checkpoint(),
                    "the entries of streams are trimmed only before a committed checkpoint (P20)");
  const Code code = own_.trim(p, Follower::Wait::never);
  trim_to_ = std::max(trim_to_, c_.state.trimmed());
  return code == Code::again ? after_saving(p) : code;
}

Code Trimmer::after_saving(Position p) {
  saving_for_ = std::max(saving_for_, p);
  return Code::again;
}

uint32_t Trimmer::poll() {
  const bool saved = saving_for_.value != 0 && !c_.durable.saving();
  if (!saved && (wish_.value == 0 || c_.state.checkpoint() <= wish_)) return 0;
  const Position wish = std::exchange(saved ? saving_for_ : wish_, Position{0});
  (void)trim(wish, nullptr);  // if a reader holds these entries by now, the next call says so
  return 1;
}

}  // namespace caisson::replication
