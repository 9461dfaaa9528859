// SPDX-License-Identifier: BSD-3-Clause
// How commands and replicas find each other's checkpoints. Both know the data directory of the
// node, which holds:
//
//   KIND/LOG.path   the path of the replica's directory, for `caisson backup make`
//   KIND/LOG/       the checkpoint that `caisson restore` has left for the replica
//
// KIND is `rocksdb` or `snapshot`.
#pragma once

#include <string>

#include "caisson/options.hpp"
#include "recipes/checkpoint/listing_format.hpp"

namespace caisson::recipes {
inline namespace checkpoint {

std::string note_path(CheckpointKind kind, const EngineOptions& node, const std::string& log);
std::string restored_directory(CheckpointKind kind, const EngineOptions& node,
                               const std::string& log);

// `directory` is absolute.
Result<void> note_directory(CheckpointKind kind, const EngineOptions& node, const std::string& log,
                            const std::string& directory);
// The directory with this replica's checkpoint of the log. Empty: the node knows of none.
Result<std::string> find_directory(CheckpointKind kind, const EngineOptions& node,
                                   const std::string& log);

// Moves a restored checkpoint, if there is one, into the replica's directory. After a crash at any
// step, the next call goes on. A directory that holds anything else stays as it is.
Result<void> take_restored(CheckpointKind kind, const EngineOptions& node, const std::string& log,
                           const std::string& directory);

}  // namespace checkpoint
}  // namespace caisson::recipes
