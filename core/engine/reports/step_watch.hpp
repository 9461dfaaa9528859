// SPDX-License-Identifier: BSD-3-Clause
// Times what a leader's status says of progress: since when each follower has been out of step, and
// since when appends have waited in vain. It changes nothing in the log.
#pragma once

#include <array>
#include <optional>
#include <span>

#include "core/replication/replica.hpp"

namespace caisson::engine {

struct Steps {
  ReplicaSet ever_in_step;  // in this term
  // By replica. For one that never was in step, the time counts from the first look at it.
  std::array<uint64_t, kReplicaIdMax + 1> out_of_step_ns{};
  uint64_t blocked_ns = 0;
};

class StepWatch {
 public:
  // `too_little`: an append waits for room. `none`: every append would have to.
  enum class Room : uint8_t { enough, too_little, none };
  Steps look(const replication::ReplicaStatus& own,
             std::span<const replication::PeerStatus> followers, Room room, uint64_t now_ns);

 private:
  struct Follower {
    Offset furthest;  // that it has persisted
    uint64_t in_step_ns = 0;
  };

  Term term_;
  ReplicaSet ever_in_step_;
  std::array<Follower, kReplicaIdMax + 1> followers_{};
  // At the last look.
  Offset tail_end_;
  std::optional<Position> obstacle_;  // the mark that has to move before appends go on
  uint64_t unblocked_ns_ = 0;
};

}  // namespace caisson::engine
