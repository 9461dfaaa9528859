// SPDX-License-Identifier: BSD-3-Clause
// Finds the entries at the end of an archive that can stand for a lost ring (R71).
#pragma once

#include "caisson/options.hpp"
#include "core/archive/stored.hpp"
#include "core/log/superblock_format.hpp"

namespace caisson::engine {

struct ArchiveEnd {
  archive::StoredArchive stored;  // from the segment with the first of these entries on
  log::Superblock superblock;     // they lie between `trim` and `validated`
};

// not_found: the archive has no entry · damaged · too_large: its last batch does not fit into the
// ring · the errors of take_inventory().
Result<ArchiveEnd> end_of_archive(const EngineOptions& options, const LogOptions& log);

}  // namespace caisson::engine
