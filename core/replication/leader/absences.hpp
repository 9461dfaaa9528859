// SPDX-License-Identifier: BSD-3-Clause
// Keeps a voter that is away from stopping the log (R62). No trim passes a voter, so the voter
// becomes a learner before the ring is full. It gets its vote back once it is in step again.
#pragma once

#include <array>

#include "core/replication/leader/commit_counter.hpp"
#include "core/replication/leader/followers.hpp"
#include "core/replication/leader/ring_room.hpp"
#include "core/replication/leader/trimmer.hpp"
#include "core/replication/leader/view_changer.hpp"

namespace caisson::replication {

class Absences {
 public:
  Absences(const Context& context, const Followers& followers, const CommitCounter& counter,
           const RingRoom& room, const Trimmer& trimmer, ViewChanger& views, uint64_t now_ns);

  // For each follower, attached or not.
  void look_at(ReplicaId id, uint64_t now_ns);
  // This leader has not looked for so long, so the time proves nothing.
  void discount(uint64_t gap_ns, uint64_t now_ns);

 private:
  struct Watched {
    Offset furthest;           // that it has persisted in this term
    uint64_t moved_ns = 0;     // when it last took entries, or had all of them
    uint64_t off_step_ns = 0;  // when it last was out of step, or stood still
  };
  bool in_the_way(ReplicaId id) const;

  const Context& c_;
  const Followers& followers_;
  const CommitCounter& counter_;
  const RingRoom& room_;
  const Trimmer& trimmer_;
  ViewChanger& views_;
  std::array<Watched, kReplicaIdMax + 1> watched_;
};

}  // namespace caisson::replication
