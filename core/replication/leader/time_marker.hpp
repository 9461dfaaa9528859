// SPDX-License-Identifier: BSD-3-Clause
// Appends the time marks of a log (R53). An entry counts as old as the next mark.
#pragma once

#include "core/replication/leader/hand_over.hpp"
#include "core/replication/leader/ring_room.hpp"
#include "core/replication/leader/writer.hpp"

namespace caisson::replication {

class TimeMarker {
 public:
  TimeMarker(Context& context, RingRoom& room, Writer& writer, const HandOver& hand_over,
             uint64_t now_ns);

  bool enabled() const { return archived_ || c_.options.marks_time; }
  // The entries of this log leave the rings for archives, or will once every voter has one.
  bool archived() const { return archived_; }
  // The user has dropped the entries through here, by the latest mark, committed or not.
  Position trimmed() const;
  uint64_t due_ns() const;  // of the next mark

  // ---- Only for a leader that serves. Each returns the work done. ----
  uint32_t poll(uint64_t now_ns);
  // A flush of entries is about to begin. A mark that is nearly due joins it.
  void ride(uint64_t now_ns);
  // Appends a mark that drops the entries through p, unless there is no room now.
  uint32_t mark_trim(Position p, uint64_t now_ns);

 private:
  uint32_t write(Position trimmed, uint64_t spare_bytes, uint64_t now_ns);

  Context& c_;
  RingRoom& room_;
  Writer& writer_;
  const HandOver& hand_over_;
  const bool archived_;
  uint64_t age_ns_;  // of the log at marked_ns_
  uint64_t marked_ns_;
};

}  // namespace caisson::replication
