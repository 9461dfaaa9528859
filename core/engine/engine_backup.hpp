// SPDX-License-Identifier: BSD-3-Clause
// Copies a log up to a position while the log goes on, and makes new logs of such copies (R43).
//
// A backup is a region file of its own. It has the entries at their old offsets, and a superblock
// that ends at the last position of the backup. Its cluster is the original's with every bit
// inverted, so that no node ever opens it as a replica's region. A restored log has the identity of
// its new cluster. Links and regions of the two logs therefore never mix.
#pragma once

#include <string>

#include "caisson/options.hpp"
#include "caisson/types.hpp"
#include "core/log/quorum.hpp"

namespace caisson::engine {

struct BackupReport {
  LogIdentity original;
  Position trimmed;  // the first entry in the backup follows this position
  Position through;  // the last entry; everything up to it was committed
  uint64_t entries = 0;
  uint64_t bytes = 0;  // of entries
  uint64_t ring_bytes = 0;
  log::QuorumSystem quorum;  // of the original, and of each log that is restored from it (R17)
};

// Copies this node's region of `log` into a new `file`, whether the node runs or not. exists ·
// amnesia: there is no region · damaged: the region is damaged, or was trimmed faster than it could
// be copied · no_space …
Result<BackupReport> backup_log(const EngineOptions& options, const LogOptions& log,
                                const std::string& file);

// The position that this node's region knows to be committed; 0: there is no region.
Position committed_in_file(const EngineOptions& options, const LogOptions& log);

// Reads a whole backup. damaged: it has changed since it was written · invalid: it is no backup.
Result<BackupReport> verify_backup(const std::string& file);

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
// · invalid: as above.
Result<BackupReport> restore_log(const EngineOptions& options, const LogOptions& log,
                                 const std::string& file);
// Removes the region that restore_log() has made, before any node has opened it.
Result<void> undo_restore(const EngineOptions& options, const LogOptions& log);

}  // namespace caisson::engine
