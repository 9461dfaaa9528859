// SPDX-License-Identifier: BSD-3-Clause
// With an inline poller: short appends of one stream for which the leader has promised room. They
// are collected here, and submitted together. The promise holds only until the next call of the
// replica, so LogImpl ends the run before each such call.
#pragma once

#include <cstdint>
#include <span>

#include "core/engine/lane.hpp"
#include "core/log/run_buffer.hpp"
#include "core/replication/replica.hpp"

namespace caisson::engine {

class InlineRun {
 public:
  explicit InlineRun(replication::Replica& replica) : replica_(replica) {}

  // Begins a run at the lane's next ticket, if the leader has room. `next` is the identity of its
  // first entry, and the stream takes at most `entries_max` more appends.
  void begin(Lane& lane, const EntryIdentity& next, uint32_t entries_max);
  bool takes(const Lane& lane) const { return &lane == lane_ && entries_left_ != 0; }
  // Preconditions: takes(), the payload fits a RunBuffer, and the lane has just admitted it.
  void add(std::span<const std::byte> payload) {
    --entries_left_;
    buffer_.add(payload);
    if (buffer_.full()) submit();
  }
  void end() {
    if (lane_ == nullptr) [[likely]]
      return;
    submit();
    lane_ = nullptr;
  }

 private:
  void submit();

  replication::Replica& replica_;
  Lane* lane_ = nullptr;  // null: there is no run
  uint32_t entries_left_ = 0;
  uint32_t left_at_submit_ = 0;  // entries_left_ when the buffer was empty
  uint32_t ticket_ = 0;          // of the buffer's first entry
  EntryIdentity identity_;
  log::RunBuffer buffer_;
};

}  // namespace caisson::engine
