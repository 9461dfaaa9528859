// SPDX-License-Identifier: BSD-3-Clause
// Reads the file of one segment, and verifies all that it returns.
#pragma once

#include "core/archive/folder.hpp"
#include "core/archive/outline.hpp"
#include "core/log/log_state.hpp"

namespace caisson::archive {

struct Examined {
  LogIdentity log;
  Segment segment;
  uint64_t file_bytes = 0;
};
// Finds out what a file holds: by its last label, or else by reading its entries as far as they are
// sound. damaged: it has no sound label, or cannot be read · wrong_version.
Result<Examined> examine(const File& file);

// The index of a segment. damaged.
Result<std::shared_ptr<const Points>> points_of(const File& file, const Segment& segment);

class SegmentReader {
 public:
  SegmentReader(std::unique_ptr<File> file, Segment segment);

  // Goes to the place after the entry at p. damaged. Precondition: the segment has that place.
  [[nodiscard]] Code seek(Position p);
  // The view is valid until the next call. not_yet: the segment has ended · damaged.
  [[nodiscard]] Code next(log::EntryView& out);

  const log::Cursor& cursor() const { return cursor_; }
  const Segment& segment() const { return segment_; }
  const File& file() const { return *file_; }

 private:
  using Buffer = std::array<std::byte, kStretchBytesMax>;
  Code fill();

  const std::unique_ptr<File> file_;
  const Segment segment_;
  log::Cursor cursor_;
  std::unique_ptr<Buffer> buffer_;
  log::Stretch read_;  // in buffer_
};

}  // namespace caisson::archive
