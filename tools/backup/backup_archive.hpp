// SPDX-License-Identifier: BSD-3-Clause
// Copies the archive of a replica into a backup (R53), while the replica runs.
#pragma once

#include <filesystem>

#include "core/engine/backup/engine_backup.hpp"

namespace caisson::tools {

// The segments of `directory` that lead up to the entries of `log`, from the user's trim point on.
// Nothing: no entries are to be kept there. damaged: some are missing.
Result<std::optional<archive::StoredArchive>> archive_before(const engine::CopiedLog& log,
                                                             const std::string& directory);

// Copies these segments to `to`, and returns the copies. A segment that is sound in `base`, the
// archive of an earlier backup, becomes a hard link to that file instead.
Result<std::optional<archive::StoredArchive>> copy_archive(const engine::CopiedLog& log,
                                                           const std::string& directory,
                                                           const std::filesystem::path& to,
                                                           const std::filesystem::path& base);

}  // namespace caisson::tools
