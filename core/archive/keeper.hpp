// SPDX-License-Identifier: BSD-3-Clause
// Copies the committed entries from the ring into segments, and says how far they are durable
// there.
#pragma once

#include "core/archive/segment_writer.hpp"
#include "core/archive/shelf.hpp"
#include "core/log/log_state.hpp"

namespace caisson::archive {

class Keeper {
 public:
  Keeper(Shelf& shelf, const Cuts& cuts, uint64_t flush_after_ns)
      : shelf_(shelf), cuts_(cuts), flush_after_ns_(flush_after_ns) {}

  // Returns the bytes that it has copied. After an error, a later call goes on from the last flush.
  Result<uint64_t> poll(const log::LogState& log, uint64_t now_ns);
  void set_cuts(const Cuts& cuts) {
    cuts_ = cuts;
    if (writer_ != nullptr) writer_->set_cuts(cuts);
  }

  // The entries through here are durable in segments, or have left the ring already.
  Position durable() const { return durable_; }
  bool unflushed() const { return writer_ != nullptr && writer_->unflushed_bytes() != 0; }
  bool aligned() const { return tail_.has_value(); }
  uint64_t written() const { return writer_ != nullptr ? serial_ : 0; }  // the serial of a segment

 private:
  Result<void> align(const log::LogState& log);
  Result<uint64_t> copy(const log::LogState& log, uint64_t now_ns);
  Result<void> flush(bool finishes);
  void publish(Segment segment);
  void abandon();

  Shelf& shelf_;
  Cuts cuts_;
  const uint64_t flush_after_ns_;
  std::optional<log::Cursor> tail_;   // the last entry that was copied; nothing: not known yet
  std::optional<Position> compared_;  // while the archive is ahead of the ring
  Position durable_;
  std::unique_ptr<SegmentWriter> writer_;
  uint64_t serial_ = 0;             // of its segment; 0: that is not on the shelf yet
  std::optional<Segment> flushed_;  // its segment at the last flush
  uint64_t unflushed_since_ns_ = 0;
  uint64_t copied_ns_ = 0;
  std::vector<std::byte> buffer_;
};

}  // namespace caisson::archive
