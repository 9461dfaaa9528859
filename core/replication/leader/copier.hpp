// SPDX-License-Identifier: BSD-3-Clause
// Catches up the followers that are attached but not in step, from the leader's own ring.
#pragma once

#include "core/replication/leader/commit_counter.hpp"
#include "core/replication/leader/followers.hpp"
#include "core/replication/leader/ring_room.hpp"
#include "core/replication/leader/writer.hpp"
#include "core/replication/mender.hpp"

namespace caisson::replication {

class Copier {
 public:
  Copier(Context& context, Followers& followers, const CommitCounter& counter, RingRoom& room,
         const Writer& writer, Mender& mender, uint64_t now_ns);

  // The follower has just been attached.
  void begin(ReplicaId id, uint64_t now_ns);
  // The follower gets no new entries any more until it has caught up.
  void take_out_of_step(ReplicaId id);
  // Returns the work done.
  uint32_t poll(uint64_t now_ns);
  uint64_t due_ns() const;  // when a follower that is behind may get more
  // An entry of the own log is corrupt, and no sound copy of it was found.
  bool own_log_corrupt() const { return corrupt_; }
  Position corrupt_position() const { return corrupt_position_; }  // of that entry

 private:
  void keep_up(ReplicaId far);
  void raise_allowance(uint64_t now_ns);
  Offset room_for_copies(ReplicaId id) const;
  uint32_t copy(ReplicaId id, uint64_t now_ns);
  Offset verify(FollowerState& peer, Offset end, uint64_t now_ns);
  bool repair(const log::Cursor& at, uint64_t now_ns);

  Context& c_;
  Followers& followers_;
  const CommitCounter& counter_;
  RingRoom& room_;
  const Writer& writer_;
  Mender& mender_;
  uint64_t allowance_bytes_ = 0;
  uint64_t allowed_ns_;     // when the allowance last grew
  Offset allowed_end_;      // the end of the log at allowed_ns_
  uint64_t repair_ns_ = 0;  // when a repair may be tried again
  bool corrupt_ = false;
  Position corrupt_position_;
};

}  // namespace caisson::replication
