// SPDX-License-Identifier: BSD-3-Clause
#include "core/replication/leader/absences.hpp"

#include <algorithm>

namespace caisson::replication {

Absences::Absences(const Context& context, const Followers& followers, const CommitCounter& counter,
                   const RingRoom& room, const Trimmer& trimmer, ViewChanger& views,
                   uint64_t now_ns)
    : c_(context),
      followers_(followers),
      counter_(counter),
      room_(room),
      trimmer_(trimmer),
      views_(views) {
  watched_.fill({Offset{}, now_ns, now_ns});
}

// An append takes a quarter of the ring at most, so the first case holds whenever one waits for a
// trim. Recipes wait from half of the ring on, because they keep the rest for their snapshots.
bool Absences::in_the_way(ReplicaId id) const {
  const uint64_t ring_bytes = c_.state.ring().bytes();
  // A follower whose disk hangs cannot save the last trim, so its ring is full before this one.
  Offset end = c_.state.window_end();
  if (followers_.in_step().has(id)) end = std::min(end, followers_[id].head + ring_bytes);
  const uint64_t free_bytes = end - std::min(end, c_.state.tail().end);
  return free_bytes <= ring_bytes / 4 + room_.headroom_bytes() ||
         (trimmer_.limited_by() == id && free_bytes <= ring_bytes / 3 * 2);
}

void Absences::look_at(ReplicaId id, uint64_t now_ns) {
  Watched& watched = watched_[id.value];
  const Offset persisted = followers_[id].persisted;
  // With one-sided writes, the memory of a stopped process still takes entries.
  const bool present = followers_.attached(id) && !c_.detector.suspected(id);
  if (present && (persisted > watched.furthest || persisted >= counter_.handed_end()))
    watched.moved_ns = now_ns;
  watched.furthest = std::max(watched.furthest, persisted);

  const uint64_t patience_ns = c_.options.absent_after_ns;
  const uint64_t still_ns = now_ns - watched.moved_ns;
  views_.note_standstill(id, still_ns >= patience_ns);
  // Without its archive or its application, a voter frees no room. The leader may have the same
  // trouble.
  const bool stalled = now_ns < followers_[id].stalled_until_ns && !c_.stalled;
  if (!present || stalled || !followers_.in_step().has(id) || still_ns > patience_ns / 2)
    watched.off_step_ns = now_ns;
  const log::Membership& view = c_.membership();
  const bool away = view.away.has(id);
  if (still_ns >= patience_ns || stalled) {
    if ((c_.options.demotes_absent || away) && in_the_way(id))
      views_.demote(id, ViewChanger::Why::absent);
  } else if (away && now_ns - watched.off_step_ns >= patience_ns && view.settled() &&
             views_.may_change()) {
    (void)views_.change({.add = just(id)});  // if it fails, the next look tries again
  }
}

void Absences::discount(uint64_t gap_ns, uint64_t now_ns) {
  for (Watched& watched : watched_) watched.moved_ns = std::min(watched.moved_ns + gap_ns, now_ns);
}

}  // namespace caisson::replication
