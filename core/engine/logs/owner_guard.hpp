// SPDX-License-Identifier: BSD-3-Clause
// Keeps a trim from destroying the state of a log's owner (R72).
#pragma once

#include <atomic>

#include "base/log_owner.hpp"
#include "core/engine/readers/readable_log.hpp"

namespace caisson::engine {

class OwnerGuard {
 public:
  explicit OwnerGuard(const ReadableLog& log) : log_(log) {}

  // ---- [any thread] ----
  // The last position that `owner` is known to need no more.
  Position free_through(LogOwner owner) const;
  // Reads the entries after `after` for the snapshots of a recipe. It ends at the first snapshot
  // that begins after `enough`, at the tail, or at an entry that cannot be read.
  void find_snapshots(Position after, Position enough);

 private:
  const ReadableLog& log_;
  std::atomic<uint64_t> snapshot_{0};  // where the latest snapshot that was found begins
};

}  // namespace caisson::engine
