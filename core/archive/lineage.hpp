// SPDX-License-Identifier: BSD-3-Clause
// Finds the segments of a folder, and out which of them belong to the history of a log. A folder
// may also hold entries that a recovery has dropped from the log, and may lack entries.
#pragma once

#include "core/archive/folder.hpp"
#include "core/archive/outline.hpp"

namespace caisson::archive {

struct Inventory {
  std::optional<LogIdentity> log;
  Segments segments;
  std::vector<std::string> rubbish;  // files of interrupted steps, without an entry of the log
  std::vector<std::pair<std::string, Error>> unreadable;
};
// Only reads. wrong_cluster: a segment is of another log than `log`, or than the others ·
// wrong_version · denied · io.
Result<Inventory> take_inventory(Folder& folder, std::optional<LogIdentity> log);

// The place after the entry at p. not_found: no segment has it · damaged.
Result<log::Cursor> cursor_at(Folder& folder, const Segments& segments, Position p);

// Reads bytes of the log, unverified, up to the end of their segment or to a bad sector. Returns
// their number.
size_t read_bytes(Folder& folder, const Segments& segments, Offset at, std::span<std::byte> out);

struct Lineage {
  Segments proven;                 // they do not overlap, but may have gaps between them
  std::vector<uint64_t> diverged;  // the serials of segments that are of another history
};
// Follows the chain backwards from `anchor`, a committed entry of the log.
Lineage trace(Folder& folder, const Segments& segments, log::Cursor anchor);

// Entries that are missing or damaged.
struct Gap {
  log::Cursor after;  // the last sound entry before them; all 0: there is none
  log::Cursor last;
};
// Those above `floor` and through `anchor`, the latest first.
std::vector<Gap> gaps_of(const Segments& proven, const log::Cursor& anchor, Position floor);

}  // namespace caisson::archive
