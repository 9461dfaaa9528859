// SPDX-License-Identifier: BSD-3-Clause
// The catalogue of a node that does not run: after the loss of its majority, and from a backup.
#pragma once

#include "core/catalogue/messages.hpp"
#include "tools/backup/backup_directory.hpp"
#include "tools/shared/cluster.hpp"

namespace caisson::tools {

// Makes the stopped node the only voter of the catalogue. exists: a node answers that has a
// majority · not_found: the node has no catalogue · busy: it runs.
Result<void> recover_catalogue(const Cluster& cluster, const EngineOptions& node);

// The record of a founder of a restored cluster. All founders get the same catalogue. `file_sizes`:
// a larger ring in the node's file counts.
catalogue::Record restored_record(const EngineOptions& file, const Backup& backup, bool file_sizes);

// recover_command.cpp: as `member readmit`, but it passes over logs that have not gone on
// elsewhere.
Result<void> readmit_node(const std::string& configuration);

}  // namespace caisson::tools
