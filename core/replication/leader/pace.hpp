// SPDX-License-Identifier: BSD-3-Clause
// Judges whether the followers keep pace (R27), and treats one that does not (R9): the leader
// waits, takes the follower out of step, or proposes a view in which it has no vote.
#pragma once

#include "core/replication/leader/copier.hpp"
#include "core/replication/leader/followers.hpp"
#include "core/replication/leader/ring_room.hpp"
#include "core/replication/leader/trimmer.hpp"
#include "core/replication/leader/view_changer.hpp"
#include "core/replication/leader/writer.hpp"

namespace caisson::replication {

class Pace {
 public:
  Pace(const Context& context, Followers& followers, RingRoom& room, Writer& writer,
       const Trimmer& trimmer, ViewChanger& views, Copier& copier);

  // For an attached follower. `before_ns`: the time of the leader's look before this one.
  void look_at(ReplicaId id, uint64_t before_ns, uint64_t now_ns) {
    judge(id, before_ns, now_ns);
    keep_in_step(id, now_ns);
  }

 private:
  void judge(ReplicaId id, uint64_t before_ns, uint64_t now_ns);
  void keep_in_step(ReplicaId id, uint64_t now_ns);
  Offset after_largest_entry() const;
  bool limits_appends(ReplicaId id) const;
  bool in_the_way(ReplicaId id);

  const Context& c_;
  Followers& followers_;
  RingRoom& room_;
  Writer& writer_;
  const Trimmer& trimmer_;
  ViewChanger& views_;
  Copier& copier_;
};

}  // namespace caisson::replication
