// SPDX-License-Identifier: BSD-3-Clause
// Makes the regions of a new log that continues a backup (R43, R65).
#pragma once

#include <string>

#include "core/engine/backup/engine_backup.hpp"

namespace caisson::engine {

// The smallest ring that holds the entries of the backup, and has room to go on.
uint64_t ring_bytes_for(const BackupReport& backup);

// Finds out beforehand what restore_log() would refuse, as far as possible, and makes nothing.
// invalid: `log` names another quorum system than the backup in `file` has. The quorum system of a
// log never changes, because each election must find every entry that an earlier commit quorum has
// persisted.
Result<void> expect_restorable(const EngineOptions& options, const LogOptions& log,
                               const BackupReport& backup, const std::string& file);

// Makes this node's region of a new log that continues the backup. It has the same entries at the
// same positions, the same streams, and after them a first view of the nodes of `options`. Do this
// once on each founding node, instead of creating it. wrong_cluster: `options` name the cluster of
// the original log, but a restored log needs a new one · exists · too_large: the ring is too small
// · invalid: as above. Every leader of the new log has a term above `promised`, and above the jump
// over the terms of the backup.
Result<BackupReport> restore_log(const EngineOptions& options, const LogOptions& log,
                                 const std::string& file, Term promised = {});
// Removes the region that restore_log() has made, before any node has opened it.
Result<void> undo_restore(const EngineOptions& options, const LogOptions& log);

}  // namespace caisson::engine
