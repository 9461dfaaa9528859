// SPDX-License-Identifier: BSD-3-Clause
// With an inline poller: short appends of one stream for which the leader has promised room. They
// are collected here, and submitted together. The promise holds only until the next call of the
// replica, so LogImpl ends the run before each such call.
#pragma once

#include <array>
#include <cstdint>
#include <cstring>
#include <span>

#include "core/engine/appends/lane.hpp"
#include "core/replication/replica.hpp"

namespace caisson::engine {

class InlineRun {
 public:
  static constexpr size_t kPayloadMax = 255;

  explicit InlineRun(replication::Replica& replica) : replica_(replica) {}

  // Begins a run at the lane's next ticket, if the leader has room. `next` is the identity of its
  // first entry, and the stream takes at most `entries_max` more appends.
  void begin(Lane& lane, const EntryIdentity& next, uint32_t entries_max);
  bool takes(const Lane& lane) const { return &lane == lane_ && entries_left_ != 0; }
  // Preconditions: takes(), the payload has at most kPayloadMax bytes, and the lane has just
  // admitted it.
  void add(replication::Payload payload) {
    --entries_left_;
    std::byte* const at = bytes_.data() + used_;
    size_t copied = 0;  // a call of memcpy costs more than the copy of a few whole pieces
    for (; copied + kPieceBytes <= payload.size(); copied += kPieceBytes) {
      std::memcpy(at + copied, payload.data() + copied, kPieceBytes);
    }
    if (copied != payload.size())
      std::memcpy(at + copied, payload.data() + copied, payload.size() - copied);
    payloads_[count_++] = {at, payload.size()};
    used_ += log::padded(payload.size());
    if (count_ == payloads_.size() || used_ >= kFullBytes) submit();
  }
  void end() {
    if (lane_ == nullptr) [[likely]]
      return;
    submit();
    lane_ = nullptr;
  }

 private:
  static constexpr size_t kFullBytes = 2048;
  static constexpr size_t kPieceBytes = 32;

  void submit();

  replication::Replica& replica_;
  Lane* lane_ = nullptr;  // null: there is no run
  uint32_t entries_left_ = 0;
  // The entries that are not submitted yet: the first one's ticket and identity, and their
  // payloads.
  uint32_t ticket_ = 0;
  EntryIdentity identity_;
  uint32_t count_ = 0;
  size_t used_ = 0;
  std::array<replication::Payload, 32> payloads_{};
  alignas(kCacheLineBytes) std::array<std::byte, kFullBytes + log::padded(kPayloadMax)> bytes_{};
};

}  // namespace caisson::engine
