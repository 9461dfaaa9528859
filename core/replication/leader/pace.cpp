// SPDX-License-Identifier: BSD-3-Clause
#include "core/replication/leader/pace.hpp"

#include <algorithm>

namespace caisson::replication {

Pace::Pace(const Context& context, Followers& followers, RingRoom& room, Writer& writer,
           const Trimmer& trimmer, ViewChanger& views, Copier& copier)
    : c_(context),
      followers_(followers),
      room_(room),
      writer_(writer),
      trimmer_(trimmer),
      views_(views),
      copier_(copier) {}

Offset Pace::after_largest_entry() const {
  return writer_.fanned_end() + log::entry_bytes(c_.options.entry_bytes_max);
}

// True if the next entry, with the largest payload, would have to wait for room at this follower,
// and for nothing else.
bool Pace::limits_appends(ReplicaId id) const {
  const Offset needed = after_largest_entry() + room_.headroom_bytes();
  return followers_.in_step().has(id) && followers_.room_of(id) < needed &&
         followers_.room_of(id) < c_.state.window_end();
}

// A follower that stands still does not hold up the others (R9). It is taken out of step, and
// caught up from our ring.
void Pace::keep_in_step(ReplicaId id, uint64_t now_ns) {
  if (!limits_appends(id)) return;
  const bool suspected = c_.detector.suspected(id);
  const bool patient = !suspected && now_ns - followers_[id].moved_ns <=
                                         c_.toward(just(id), c_.options.lag_patience_ns);
  const bool has_voice = c_.membership().electors().has(id);
  const ReplicaSet rest = (followers_.in_step() | just(c_.options.self)) - just(id);
  if (has_voice && (patient || !c_.membership().commits(rest))) return;
  writer_.flush();
  copier_.take_out_of_step(id);
}

// True if the next append would have to wait for room at this follower, or for a trim that this
// follower holds back.
bool Pace::in_the_way(ReplicaId id) {
  if (limits_appends(id)) return true;
  return trimmer_.limited_by() == id && !room_.fits(after_largest_entry(), room_.headroom_bytes());
}

// Decides whether a follower is slow. One that is being caught up counts as slow only if appends
// wait for it, and a suspected one never does. A follower becomes slow at a far greater lag than
// the one at which it keeps pace again, so that the answer does not flicker.
void Pace::judge(ReplicaId id, uint64_t before_ns, uint64_t now_ns) {
  FollowerState& peer = followers_[id];
  const uint64_t since_ns = now_ns - std::max(peer.pace_ns, before_ns);
  if (followers_.in_step().has(id)) peer.kept_up = true;
  const bool blocks = in_the_way(id);
  if (c_.detector.suspected(id) || !(peer.kept_up || peer.slow || blocks)) {
    peer.slow = false;
    peer.pace_ns = now_ns;
    return;
  }
  const Offset reached = std::min(peer.validated_end, peer.persisted);
  const uint64_t behind_bytes = writer_.fanned_end() - std::min(reached, writer_.fanned_end());
  const uint64_t usable_bytes = c_.options.unvalidated_bytes_max -
                                std::min(c_.options.unvalidated_bytes_max, room_.headroom_bytes());
  const uint64_t bound_bytes = usable_bytes / (peer.slow ? 8 : 2);
  if ((behind_bytes >= bound_bytes) == peer.slow) {
    peer.pace_ns = now_ns;
  } else if (now_ns - peer.pace_ns >= c_.toward(just(id), c_.options.slow_after_ns)) {
    peer.slow = !peer.slow;
    peer.pace_ns = now_ns;
    peer.blocked_ns = 0;
  }
  if (!peer.slow || !c_.options.demotes_slow) return;
  if (blocks) peer.blocked_ns += since_ns;
  if (peer.blocked_ns >= c_.options.demote_after_ns) views_.demote(id, ViewChanger::Why::slow);
}

}  // namespace caisson::replication
