// SPDX-License-Identifier: BSD-3-Clause
// A directory for one benchmark, which is removed at its end.
#pragma once

#include <unistd.h>

#include <filesystem>
#include <string>
#include <system_error>

#include "tools/shared/files.hpp"

namespace caisson::bench {

class ScratchDirectory {
 public:
  // Creates nothing yet.
  ScratchDirectory(const std::filesystem::path& in, const std::string& name)
      : path_(in / (name + "-" + std::to_string(getpid()))) {}
  ~ScratchDirectory() {
    std::error_code ignored;
    if (made_) std::filesystem::remove_all(path_, ignored);
  }
  ScratchDirectory(const ScratchDirectory&) = delete;
  ScratchDirectory& operator=(const ScratchDirectory&) = delete;

  Result<void> make() {
    const auto made = tools::make_directories(path_);
    made_ = made.has_value();
    return made;
  }
  const std::filesystem::path& path() const { return path_; }

 private:
  const std::filesystem::path path_;
  bool made_ = false;
};

}  // namespace caisson::bench
