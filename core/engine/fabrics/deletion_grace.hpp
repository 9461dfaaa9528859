// SPDX-License-Identifier: BSD-3-Clause
// Delays the recreation of a deleted file. A program may be deleting a whole tree of directories
// while its engine is open. That fails if a file appears there meanwhile.
#pragma once

#include <chrono>
#include <optional>
#include <string>

#include "base/file_identity.hpp"

namespace caisson::engine {

class DeletionGrace {
 public:
  // True if `path` is missing, and was first found missing less than half a second ago.
  bool just_deleted(const std::string& path) {
    if (file_at(path)) {
      missing_since_.reset();
      return false;
    }
    const auto now = std::chrono::steady_clock::now();
    if (recreated_at_ && now - *recreated_at_ < std::chrono::seconds(1)) return false;
    if (!missing_since_) missing_since_ = now;
    return now - *missing_since_ < std::chrono::milliseconds(500);
  }

  // Suspends the delay for a second. Peers go on using a deleted file that they have mapped, but
  // they may not have found the recreated one yet.
  void recreated() { recreated_at_ = std::chrono::steady_clock::now(); }

 private:
  std::optional<std::chrono::steady_clock::time_point> recreated_at_;
  std::optional<std::chrono::steady_clock::time_point> missing_since_;
};

}  // namespace caisson::engine
