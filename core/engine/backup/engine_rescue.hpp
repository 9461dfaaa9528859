// SPDX-License-Identifier: BSD-3-Clause
// Copies logs whose region files were deleted, while processes still have them open.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "core/engine/backup/engine_backup.hpp"
#include "core/log/superblock_format.hpp"

namespace caisson::engine {

// Copies the log of one of `sources`, which are all regions of one log. It takes the one that an
// election would choose, with the highest last term and position. No replica commits to such a log
// any more. So entries that are not known to be committed are copied, too, because some of them may
// have been acknowledged. A source may be a descriptor of a running process, in /proc. Codes as
// BackupDraft::copy(); not_found: no source is a region.
Result<std::unique_ptr<BackupDraft>> rescue_log(const std::vector<std::string>& sources,
                                                const std::string& file);

// The superblock of the region at `path`, of whatever log. Nothing if the file holds none.
std::optional<log::Superblock> superblock_at(const std::string& path);

}  // namespace caisson::engine
