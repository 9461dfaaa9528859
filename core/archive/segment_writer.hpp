// SPDX-License-Identifier: BSD-3-Clause
// Writes the file of one segment. It takes only entries that continue the chain.
#pragma once

#include "core/archive/folder.hpp"
#include "core/archive/outline.hpp"

namespace caisson::archive {

// After an error, it must not be used again.
class SegmentWriter {
 public:
  // `ending` follows the name of the segment.
  static Result<std::unique_ptr<SegmentWriter>> create(Folder& folder, const LogIdentity& log,
                                                       const log::Cursor& before,
                                                       std::optional<Cuts> cuts = std::nullopt,
                                                       std::string_view ending = {});
  SegmentWriter(std::unique_ptr<File> file, const LogIdentity& log, Outline outline)
      : file_(std::move(file)), log_(log), outline_(std::move(outline)) {}

  // Writes the sound entries of `stretch` that follow last(). Precondition: it begins there, and
  // has at most kStretchBytesMax.
  Result<Outline::Stop> append(const log::Stretch& stretch);
  Result<void> flush();
  // Flushes the entries, and then adds and flushes the index and the last label.
  Result<Segment> finish();
  // Somebody has shortened the file. The next write would leave a hole, and hide that.
  bool is_cut_short() const;
  void set_cuts(const Cuts& cuts) { outline_.set_cuts(cuts); }

  const Outline& outline() const { return outline_; }
  const log::Cursor& last() const { return outline_.last(); }
  uint64_t unflushed_bytes() const { return unflushed_bytes_; }

 private:
  const std::unique_ptr<File> file_;
  const LogIdentity log_;
  Outline outline_;
  uint64_t unflushed_bytes_ = 0;
};

// Finishes a segment whose writer has failed or died, after the entries that `segment` names.
Result<Segment> finish_abandoned(File& file, const LogIdentity& log, Segment segment);

}  // namespace caisson::archive
