// SPDX-License-Identifier: BSD-3-Clause
// Tells whether two paths or descriptors lead to one file of this machine.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

namespace caisson {

struct FileIdentity {
  uint64_t device = 0;
  uint64_t inode = 0;
  bool operator==(const FileIdentity&) const = default;
};
struct FileFound {
  FileIdentity identity;
  uint64_t bytes = 0;
};

// Empty if there is no such file, or it cannot be examined.
std::optional<FileFound> file_at(const std::string& path);
std::optional<FileFound> file_of(int fd);

// True if `path` leads to the file that `fd` has open. False also if either cannot be examined.
bool leads_to(const std::string& path, int fd);

}  // namespace caisson
