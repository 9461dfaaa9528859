// SPDX-License-Identifier: BSD-3-Clause
#include "core/replication/leader/copy_guard.hpp"

namespace caisson::replication {

bool CopyGuard::past_has_left_the_rings() const {
  const auto dropped = c_.state.time_marks().trimmed();
  return dropped && *dropped < c_.state.trimmed();
}

ReplicaSet CopyGuard::without_history() const {
  if (c_.options.archives) return c_.without_archive;
  return past_has_left_the_rings() ? c_.without_archive | just(c_.options.self) : ReplicaSet{};
}

ReplicaSet CopyGuard::without_state() const {
  if (!runs_on_replicas(c_.membership().owner)) return {};
  return c_.without_application |
         (c_.options.has_application ? ReplicaSet{} : just(c_.options.self));
}

ReplicaSet CopyGuard::running() const {
  ReplicaSet running = just(c_.options.self);
  for_each(followers_.attached(), [&](ReplicaId id) {
    if (!c_.detector.suspected(id)) running.add(id);
  });
  return running & c_.membership().members();
}

// The replicas whose archive still lacks old entries.
ReplicaSet CopyGuard::fetching() const {
  ReplicaSet fetching = c_.past == Past::whole ? ReplicaSet{} : just(c_.options.self);
  for_each(followers_.all(), [&](ReplicaId id) {
    if (followers_.looked_ns() < followers_[id].lacking_until_ns) fetching.add(id);
  });
  return fetching;
}

// A replica that does not run may have everything if it leaves, and nothing if it stays.
bool CopyGuard::takes_only_copy(ReplicaSet leaving) const {
  const auto only_there = [&](ReplicaSet lacking) {
    return !(leaving - lacking).empty() && (running() - leaving - lacking).empty();
  };
  return (past_has_left_the_rings() && only_there(without_history() | fetching())) ||
         (runs_on_replicas(c_.membership().owner) && only_there(without_state()));
}

bool CopyGuard::any_is_sound(ReplicaSet replicas) const {
  bool any = false;
  for_each((replicas & running()) - unfit(), [&](ReplicaId id) {
    any = any ||
          (id == c_.options.self ? !c_.stalled
                                 : followers_.in_step().has(id) &&
                                       followers_.looked_ns() >= followers_[id].stalled_until_ns);
  });
  return any;
}

}  // namespace caisson::replication
