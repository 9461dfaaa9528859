// SPDX-License-Identifier: BSD-3-Clause
// The objects that all threads of a Store use.
#pragma once

#include <atomic>

#include "recipes/store/guarded_machine.hpp"
#include "recipes/store/snapshot_directory.hpp"

namespace caisson::recipes::store {

struct SharedParts {
  const StoreOptions options;
  GuardedMachine machine;
  std::shared_ptr<SnapshotDirectory> snapshots{};
  std::unique_ptr<Engine> engine{};
  // A resize closes the handle, and the Replayer then opens another one. All stay valid.
  std::atomic<Log*> handle{nullptr};
  std::atomic<uint64_t> ring_bytes{0};
  std::atomic<uint64_t> command_bytes_max{0};
  std::atomic<bool> archives{false};
  // The machine shares a corrupt file with its snapshot, and has to be loaded anew.
  std::atomic<bool> spoilt{false};

  Log& log() const { return *handle.load(); }
  // Sets the handle and the limits. wrong_cluster: the name belongs to another log now.
  Result<void> open_log();
  // Why this replica has not applied enough, as the end of a message.
  std::string why_behind() const;
};

}  // namespace caisson::recipes::store
