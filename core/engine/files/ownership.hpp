// SPDX-License-Identifier: BSD-3-Clause
// Files that another user has left in a node's directories, as root does when it runs the node
// once.
#pragma once

#include <optional>
#include <string>

#include "caisson/options.hpp"

namespace caisson::engine {

struct ForeignFiles {
  std::string found;  // names one of them, and its owner
  std::string cure;
};

// Those that this user may not write. It reads all names in the data directory, its marks and the
// archives, but not in a directory that has other files and that no node has used.
std::optional<ForeignFiles> find_foreign_files(const EngineOptions& file);

// Empty, unless this is root, and the data directory belongs to another user.
std::string warning_to_root(const std::string& directory);

}  // namespace caisson::engine
