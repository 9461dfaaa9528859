// SPDX-License-Identifier: BSD-3-Clause
// How commands and replicas find each other's RocksDB files. Both know the data directory of the
// node, which holds:
//
//   rocksdb/LOG.path   the path of the replica's directory, for `caisson backup make`
//   rocksdb/LOG/       the checkpoint that `caisson restore` has left for the replica
#pragma once

#include <string>

#include "caisson/options.hpp"

namespace caisson::recipes::rocks {

std::string note_path(const EngineOptions& node, const std::string& log);
std::string restored_directory(const EngineOptions& node, const std::string& log);

// `directory` is absolute.
Result<void> note_directory(const EngineOptions& node, const std::string& log,
                            const std::string& directory);
// The directory with this replica's checkpoint of the log. Empty: the node knows of none.
Result<std::string> find_directory(const EngineOptions& node, const std::string& log);

// Moves a restored checkpoint, if there is one, into the replica's directory. After a crash at any
// step, the next call goes on. A directory that holds anything else stays as it is.
Result<void> take_restored(const EngineOptions& node, const std::string& log,
                           const std::string& directory);

}  // namespace caisson::recipes::rocks
