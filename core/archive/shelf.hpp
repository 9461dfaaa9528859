// SPDX-License-Identifier: BSD-3-Clause
// The segments in the folder of a running archive. It adds and removes their files, and tells the
// catalog which of them belong to the log. Only the archive's thread uses it.
#pragma once

#include "core/archive/catalog.hpp"

namespace caisson::archive {

class Shelf {
 public:
  using Say = std::function<void(const std::string& warning)>;
  Shelf(Catalog& catalog, Inventory inventory, Say say);

  Folder& folder() const { return catalog_.folder(); }
  const LogIdentity& log() const { return log_; }
  const Segments& all() const { return all_; }
  const Segments& proven() const { return proven_; }
  // Empty until the first anchor.
  std::vector<Gap> gaps(Position floor) const;
  uint64_t bytes() const;
  uint64_t findings() const { return findings_; }  // segments that were damaged or missing

  // no_space: so many more bytes would take the room that the node's other files need.
  Result<void> expect_room(uint64_t bytes) const;

  // Removes rubbish, and finishes all unfinished segments. The ring has the entries after
  // `ring_trimmed`, so only those may be cut off. Precondition: no segment has a writer.
  Result<void> tidy(Position ring_trimmed);
  // The entry at `anchor` is a committed one of the log.
  void anchor_at(const log::Cursor& anchor);
  // The last segment has grown, or was finished. Without a serial it is a new one.
  uint64_t put_last(Segment segment);
  // The last segment was never flushed. `before` is the entry before it.
  void forget_last(const log::Cursor& before);
  // Takes a finished segment with the name's kFetchedEnding. Its last entry is one of the log.
  Result<void> put_fetched(Segment segment);
  // Deletes the segments that end at or below `floor`, but for the one with the serial `written`.
  Result<void> drop_through(Position floor, uint64_t written);
  // Renames the segments that begin after p.
  Result<void> set_aside_after(Position p);
  void note_damage(uint64_t serial, bool damaged);
  // Forgets the segments whose files are gone, and notes the damage of some that were cut short.
  void look_for_files();
  const Segment* find(uint64_t serial) const;

 private:
  Result<void> set_aside(const std::string& name, const std::string& why);
  void forget(uint64_t serial);
  Result<void> replace_by(const Segment& segment);
  Gap* gap_with_room_for(const Segment& segment);
  void tell_damage(const Segment& segment);
  void look_at_sizes();
  void retrace();

  Catalog& catalog_;
  const LogIdentity log_;
  const Say say_;
  Inventory left_;  // what tidy() has yet to remove
  Segments all_;
  Segments proven_;
  std::optional<log::Cursor> anchor_;
  // Of the whole past. They are kept, because each turn asks, and there may be thousands of
  // segments.
  std::vector<Gap> gaps_;
  uint64_t serials_;
  size_t measured_ = 0;  // look_at_sizes() goes on there
  uint64_t findings_ = 0;
};

}  // namespace caisson::archive
