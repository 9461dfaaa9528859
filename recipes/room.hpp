// SPDX-License-Identifier: BSD-3-Clause
// Keeps the ring of a recipe from filling up. A full ring would have no room for the snapshot that
// allows the next trim, so commands wait long before that:
//
//   a 16th of the ring after the latest snapshot   a handle writes the next one, and trims up to it
//   half of the ring after the last trim           commands wait
//   a state of an 8th of the ring                  commands that may enlarge it are refused
//
// The state is measured before it can reach 3/16 of the ring. The other half of the ring therefore
// holds the next snapshot, one whose author has died, and the commands that are on their way.
#pragma once

#include "recipes/feed.hpp"
#include "recipes/sender.hpp"

namespace caisson::recipes {

struct RingLimits {
  uint64_t ring_bytes = 0;
  uint64_t entry_bytes_max = 0;
  bool archived = false;  // entries leave the ring without a trim
  bool owned = false;     // the nodes know that the log is a recipe's
};
// no_quorum: no node answers.
Result<RingLimits> limits_of(const Log& log);

class Room {
 public:
  Room(Log& log, RingLimits limits, const Machine& machine, Replay& replay, ReplayFeed& feed,
       Sender& sender)
      : log_(log),
        limits_(limits),
        machine_(machine),
        replay_(replay),
        feed_(feed),
        sender_(sender) {}

  size_t record_bytes_max() const {
    return std::min(limits_.ring_bytes / 256, limits_.entry_bytes_max - kRecordHeaderBytesMax);
  }
  // Returns once the command may be appended. A record that is not `for_machine` never enlarges the
  // state. no_space · held · the errors of ReplayFeed and Sender.
  Result<void> make(std::string_view command, bool for_machine, Deadline& deadline);
  Result<void> snapshot(Deadline& deadline);
  // Returns once all records of this handle are committed, and it has applied them.
  Result<void> catch_up(Deadline& deadline);
  // True if a command that enlarges nothing would be taken by the deadline.
  bool has_room(Deadline& deadline) { return !crowded() || make({}, false, deadline); }
  // True if commands may have waited for room since the last snapshot but one.
  bool was_crowded_lately() const;
  // For handles that only follow. The handles that write may lack the right to trim.
  void trim_if_cheap();

 private:
  Result<void> check_size(std::string_view command, Deadline& deadline);
  void measure();
  tl::unexpected<Error> too_large() const;
  bool snapshot_fits() const;
  bool crowded() const;
  Result<void> try_snapshot(Deadline& deadline);
  Result<void> trim(bool from_anywhere = true);
  bool round_is_abandoned();
  Result<void> write_snapshot(Deadline& deadline);

  Log& log_;
  const RingLimits limits_;
  const Machine& machine_;
  Replay& replay_;
  ReplayFeed& feed_;
  Sender& sender_;

  Position trimmed_to_;        // the snapshot up to which the log is known to be trimmed
  bool may_trim_ = true;       // false: this client lacks the right
  uint64_t next_trim_ns_ = 0;  // of trim_if_cheap()
  uint64_t next_try_at_ = 0;   // in Replay::log_bytes(), like measured_at_
  uint64_t measured_at_ = 0;
  uint64_t state_bytes_ = 0;
  std::pair<uint64_t, uint64_t> progress_;  // of the round: its number, and the bytes written
  uint64_t progress_ns_ = 0;
  uint64_t given_up_ = 0;  // the last round that this handle won; it never waits for that one
  uint64_t used_ns_ = 0;
};

}  // namespace caisson::recipes
