// SPDX-License-Identifier: BSD-3-Clause
// Notices that a leader is of no use although it and its followers are alive. Its entries may reach
// no follower (R63), its own disk may hang (R61), or its archive may fail it (R70).
#pragma once

#include <array>

#include "core/replication/leader/commit_counter.hpp"
#include "core/replication/leader/followers.hpp"
#include "core/replication/leader/hand_over.hpp"

namespace caisson::replication {

class StallWatch {
 public:
  StallWatch(const Context& context, const Followers& followers, const CommitCounter& counter,
             HandOver& hand_over, uint64_t now_ns);

  // Hands the lead over if the own copy stands still.
  void look(uint64_t now_ns);
  // This leader has not looked for so long, so the time proves nothing.
  void discount(uint64_t gap_ns, uint64_t now_ns);
  // Entries have got nowhere for stall_patience_ns, and the other voters could go on alone.
  bool stalled() const { return stalled_; }

 private:
  void watch_entries(uint64_t now_ns);
  void watch_own_copy(uint64_t now_ns);
  void watch_own_archive(uint64_t now_ns);

  const Context& c_;
  const Followers& followers_;
  const CommitCounter& counter_;
  HandOver& hand_over_;
  Position committed_;
  std::array<Offset, kReplicaIdMax + 1> furthest_{};  // that each follower has persisted
  uint64_t moved_ns_;  // when entries last got further, or none waited
  bool stalled_ = false;
  Offset own_end_;
  uint64_t own_moved_ns_;      // when the own copy last got further, or had all committed entries
  uint64_t archive_sound_ns_;  // when the own archive last was no reason to hand over
};

}  // namespace caisson::replication
