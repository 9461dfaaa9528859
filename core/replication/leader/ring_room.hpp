// SPDX-License-Identifier: BSD-3-Clause
// How far the log may grow: by the rings of the leader and of the followers in step, and by the
// bounds of the standbys. The answer is kept, so that most appends cost one comparison.
#pragma once

#include "core/replication/leader/followers.hpp"
#include "core/replication/leader/standby_limit.hpp"

namespace caisson::replication {

constexpr uint64_t checkpoint_bytes_max(uint64_t ring_bytes) { return ring_bytes / 16; }

// For the term-start entries of later leaders in a ring that is not trimmed.
constexpr uint64_t kTermStartsBytes = uint64_t{32} * 1024;

// Appends of clients leave this room free for term-start entries and checkpoints. A log with names
// needs larger checkpoints.
constexpr uint64_t headroom_bytes(uint64_t ring_bytes, bool with_names) {
  return kTermStartsBytes + checkpoint_bytes_max(ring_bytes) * (with_names ? 2 : 1);
}

class RingRoom {
 public:
  RingRoom(const Context& context, Followers& followers, const StandbyLimit& standbys);

  // Appends of clients may go on to here without a new check.
  Offset sure_end() const { return sure_end_; }
  // Something that limits the log has changed.
  void forget() { sure_end_ = ring_end_ = Offset{0}; }

  // ok: so many appends of clients may make the log grow to `end`. Else again, or the code of
  // StandbyLimit::ask().
  [[nodiscard]] Code admit(Offset end, uint32_t entries);
  // All rings have room up to `end`, and `spare_bytes` more.
  bool fits(Offset end, uint64_t spare_bytes);

  uint64_t headroom_bytes() const { return headroom_bytes(c_.state.names().used()); }
  uint64_t headroom_bytes(bool with_names) const;
  // The headroom grows by this while the recent names take `bytes`. It grows in steps, and the
  // room for the other names has a step to spare.
  uint64_t for_recent_names(uint64_t bytes) const {
    const uint64_t step_bytes = c_.state.ring().bytes() / 64;  // a power of two
    return bytes & ~(step_bytes - 1);
  }
  uint64_t checkpoint_bytes_max() const {
    return replication::checkpoint_bytes_max(c_.state.ring().bytes());
  }

 private:
  void refresh();

  const Context& c_;
  Followers& followers_;
  const StandbyLimit& standbys_;
  Offset ring_end_;  // of the ring that is full first
  Offset sure_end_;
};

}  // namespace caisson::replication
