// SPDX-License-Identifier: BSD-3-Clause
// Trims the log (R8), and keeps the stream table beyond the trim (R30).
#pragma once

#include <span>
#include <vector>

#include "core/replication/follower.hpp"
#include "core/replication/leader/followers.hpp"
#include "core/replication/leader/ring_room.hpp"
#include "core/replication/leader/writer.hpp"

namespace caisson::replication {

// Only for a leader that serves.
class Trimmer {
 public:
  Trimmer(Context& context, Term term, Follower& own, const Followers& followers,
          const RingRoom& room, Writer& writer, log::CheckpointParts& scratch);

  // See Replica.
  Position trimmable();
  [[nodiscard]] Code trim(Position p, ReplicaId* held_by);

  // Appends a checkpoint of the stream table and the names. too_large: the table is full, and no
  // stream in it can be forgotten.
  [[nodiscard]] Code write_checkpoint();
  // A trim waits until its checkpoint is committed, or the superblock is saved. Then poll()
  // completes it.
  bool waits() const { return wish_.value != 0 || saving_for_.value != 0; }
  uint32_t poll();

  // Followers are asked to trim through here.
  Position trim_to() const { return trim_to_; }
  // The replica that limited the last trim; 0: none.
  ReplicaId limited_by() const { return limited_by_; }
  void note_limit(ReplicaId id) { limited_by_ = id; }  // of a trim that is a time mark

  // The other replicas that no trim may pass.
  ReplicaSet waited_for() const;
  struct Holder {
    ReplicaId id;
    Position applied;
  };
  // The replica that needs the oldest entries, and the last position that it needs no more. It is
  // this replica with `own`, unless another one needs older entries.
  Holder holder(Position own, ReplicaSet left_out = {}) const;

 private:
  Code trim_through(Position p);
  Code after_saving(Position p);

  Context& c_;
  const Term term_;
  Follower& own_;
  const Followers& followers_;
  const RingRoom& room_;
  Writer& writer_;
  log::CheckpointParts& checkpoint_;
  // Only write_checkpoint() uses these two. They stay, so that it allocates no memory.
  std::vector<std::byte> last_of_streams_;
  std::vector<std::span<const std::byte>> parts_;
  Position trim_to_;
  Position wish_;        // waits for its checkpoint
  Position saving_for_;  // waits for the superblock
  ReplicaId limited_by_;
};

}  // namespace caisson::replication
