// SPDX-License-Identifier: BSD-3-Clause
#include "core/replication/leader/level_raiser.hpp"

namespace caisson::replication {

// The election has counted only replies at the level of this replica, and so does the attacher.
LevelRaiser::LevelRaiser(Context& context, Follower& own, Followers& followers,
                         const HandOver& hand_over, const ViewChanger& views)
    : c_(context), own_(own), followers_(followers), hand_over_(hand_over), views_(views) {
  c_.state.raise_format_level(c_.saved_level());
}

// The members that are older, down or unknown. A member that has stopped may come back as an older
// release, so it counts only while this leader writes to the process that has answered.
ReplicaSet LevelRaiser::unready_members() const {
  ReplicaSet unready;
  for_each(c_.membership().members() - just(c_.options.self), [&](ReplicaId id) {
    const bool runs = followers_.attached(id) && !c_.detector.suspected(id);
    if (!runs || followers_[id].reads_level < log::kFormatLevelMax) unready.add(id);
  });
  return unready;
}

bool LevelRaiser::may_rise(uint64_t now_ns) {
  if (const ReplicaSet unready = unready_members(); !unready.empty()) {
    awaited_ = unready;
    return false;
  }
  // An uncommitted view may be lost, and the one before it may have other members. Departed
  // replicas and a successor still need their grants.
  const bool steady = views_.may_change() && c_.membership().settled() &&
                      followers_.departed().empty() && !hand_over_.under_way();
  if (!steady || now_ns < ask_engine_ns_) return false;
  awaited_ = c_.awaited_outsiders();
  if (!awaited_.empty()) ask_engine_ns_ = now_ns + 10 * c_.options.retry_ns;
  return awaited_.empty();
}

uint32_t LevelRaiser::look(uint64_t now_ns) {
  const uint32_t in_use = c_.state.format_level();
  if (c_.saved_level() == in_use) {
    // A higher level at a peer shows that an earlier leader has begun the rise.
    const uint32_t due = may_rise(now_ns) ? log::kFormatLevelMax : c_.known_level();
    // A disk ends this later. After a failure, the next look tries again.
    if (due > in_use) (void)own_.save_level(due);
  }
  if (c_.saved_level() == in_use) return 0;
  for_each(followers_.all(), [&](ReplicaId id) { followers_.unseal(id, now_ns); });
  c_.state.raise_format_level(c_.saved_level());
  awaited_ = {};
  return 1;
}

}  // namespace caisson::replication
