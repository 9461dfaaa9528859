// SPDX-License-Identifier: BSD-3-Clause
// An archive that no node of this process runs: that of a backup, or of a replica as a tool reads
// it.
#pragma once

#include <functional>

#include "core/archive/lineage.hpp"
#include "core/archive/segment_writer.hpp"

namespace caisson::archive {

using Visit = std::function<void(const log::EntryHeader&, std::span<const std::byte> payload)>;

// The unbroken run of segments that ends at one entry of a log.
class StoredArchive {
 public:
  // Errors as of take_inventory().
  static Result<StoredArchive> open(const std::string& path, const LogIdentity& log,
                                    const log::Cursor& end);

  const Segments& segments() const { return segments_; }
  const log::Cursor& before() const { return before_; }  // the first entry; without one, the end
  log::PlacedMark latest_mark() const { return latest_mark_; }  // in the folder, also after the end
  void leave_out_through(Position p);                           // as far as whole segments go
  uint64_t bytes() const;
  Term term_at(Position p) const;  // 0: that entry is not there, or cannot be read

  // Verifies and visits all entries. damaged · not_found: a segment was deleted meanwhile.
  Result<void> for_each(const Visit& visit) const;
  // Writes one of the segments to another folder, verified, and as far as it belongs to the run.
  Result<void> copy(const Segment& segment, Folder& to) const;

 private:
  std::shared_ptr<Folder> folder_;
  LogIdentity log_;
  Segments segments_;
  log::Cursor before_;
  log::PlacedMark latest_mark_;
};

// Makes finished segments of entries that come one by one.
class Packer {
 public:
  Packer(Folder& folder, const LogIdentity& log, const log::Cursor& before, const Cuts& cuts)
      : folder_(folder), log_(log), cuts_(cuts), last_(before) {}

  // After an error it takes no more, and finish() returns that error.
  void add(std::span<const std::byte> entry);
  Result<void> finish();

 private:
  Result<void> write_pending();

  Folder& folder_;
  const LogIdentity log_;
  const Cuts cuts_;
  log::Cursor last_;  // before pending_
  std::vector<std::byte> pending_;
  std::unique_ptr<SegmentWriter> writer_;
  Result<void> outcome_;
};

}  // namespace caisson::archive
