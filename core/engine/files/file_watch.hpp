// SPDX-License-Identifier: BSD-3-Clause
// Lets a thread sleep until files are created, deleted, moved or written (inotify). Stores through
// a mapping do not count.
#pragma once

#include <chrono>
#include <memory>
#include <string>
#include <vector>

#include "base/files.hpp"

namespace caisson::engine {

class FileWatch {
 public:
  // Watches each path, and the files in it if it is a directory. Null: a path is missing or cannot
  // be read, or the kernel allows no more watches.
  static std::unique_ptr<FileWatch> open(const std::vector<std::string>& paths);

  // Sleeps for `most` at most. True: there was a change or a wake() since open().
  bool sleep(std::chrono::milliseconds most) const;
  void wake() const;  // [any thread]

 private:
  FileWatch();

  const Descriptor changes_;
  const Descriptor wakes_;
};

}  // namespace caisson::engine
