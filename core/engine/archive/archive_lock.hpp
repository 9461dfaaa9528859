// SPDX-License-Identifier: BSD-3-Clause
// Keeps other replicas out of the directory of an archive, also those of this process.
#pragma once

#include <sys/types.h>

#include <optional>
#include <string>
#include <tuple>

#include "base/files.hpp"
#include "caisson/types.hpp"

namespace caisson::engine {

class ArchiveLock {
 public:
  ArchiveLock() = default;
  ~ArchiveLock();
  ArchiveLock(const ArchiveLock&) = delete;
  ArchiveLock& operator=(const ArchiveLock&) = delete;

  // Creates the directory if it is missing. busy · denied · io.
  Result<void> take(const std::string& directory);
  bool held() const;  // false once its file is deleted

  using Key = std::tuple<pid_t, dev_t, ino_t>;

 private:
  std::optional<Key> key_;
  std::optional<Descriptor> file_;
};

}  // namespace caisson::engine
