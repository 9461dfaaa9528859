// SPDX-License-Identifier: BSD-3-Clause
#include "core/replication/leader/stall_watch.hpp"

#include <algorithm>
#include <utility>

namespace caisson::replication {

StallWatch::StallWatch(const Context& context, const Followers& followers,
                       const CommitCounter& counter, HandOver& hand_over, uint64_t now_ns)
    : c_(context),
      followers_(followers),
      counter_(counter),
      hand_over_(hand_over),
      moved_ns_(now_ns),
      own_moved_ns_(now_ns),
      archive_sound_ns_(now_ns) {}

void StallWatch::look(uint64_t now_ns) {
  watch_entries(now_ns);
  watch_own_copy(now_ns);
  watch_own_archive(now_ns);
}

// A follower that is being caught up counts as progress, because the commit may be waiting for it.
void StallWatch::watch_entries(uint64_t now_ns) {
  const Position committed = c_.state.committed();
  bool moved = std::exchange(committed_, committed) != committed;
  const ReplicaSet others = c_.membership().electors() - just(c_.options.self);
  for_each(others, [&](ReplicaId id) {
    const Offset persisted = followers_[id].persisted;
    moved = moved || persisted > furthest_[id.value];
    furthest_[id.value] = std::max(furthest_[id.value], persisted);
  });
  if (moved || committed >= c_.state.batch_tail().position) moved_ns_ = now_ns;
  const uint64_t still_ns = now_ns - moved_ns_;
  stalled_ = still_ns > c_.options.stall_patience_ns &&
             still_ns > c_.among_voters(c_.options.quorum_patience_ns) &&
             c_.membership().suffices(others);
}

// Followers commit without the leader's copy, but the leader can trim nothing. If all disks are
// slow, nothing is committed either, and another leader would not help.
void StallWatch::watch_own_copy(uint64_t now_ns) {
  const Offset own = counter_.own_persisted();
  if (std::exchange(own_end_, own) != own || own >= counter_.committed().end)
    own_moved_ns_ = now_ns;
  if (now_ns - own_moved_ns_ < c_.options.own_copy_patience_ns) return;
  for_each(c_.membership().voters - just(c_.options.self), [&](ReplicaId id) {
    if (hand_over_.under_way() || followers_[id].persisted < counter_.committed().end) return;
    if (hand_over_.begin(id, now_ns) == Code::ok) own_moved_ns_ = now_ns;
  });
}

// Only another leader can demote this replica, or serve the readers that wait here. The wait gives
// each follower the time to name troubles of its own archive.
void StallWatch::watch_own_archive(uint64_t now_ns) {
  const bool stalled = c_.stalled && c_.options.demotes_absent;
  if (!stalled && c_.past != Past::awaited) archive_sound_ns_ = now_ns;
  if (now_ns - archive_sound_ns_ < c_.options.absent_after_ns) return;
  archive_sound_ns_ = now_ns;
  for_each((stalled ? followers_.all() : c_.archives) & c_.membership().voters, [&](ReplicaId id) {
    const FollowerState& peer = followers_[id];
    const bool better =
        now_ns >= peer.stalled_until_ns && (stalled || now_ns >= peer.lacking_until_ns);
    if (better && !hand_over_.under_way()) (void)hand_over_.begin(id, now_ns);  // else the next one
  });
}

void StallWatch::discount(uint64_t gap_ns, uint64_t now_ns) {
  for (uint64_t* const since_ns : {&moved_ns_, &own_moved_ns_, &archive_sound_ns_})
    *since_ns = std::min(*since_ns + gap_ns, now_ns);
}

}  // namespace caisson::replication
