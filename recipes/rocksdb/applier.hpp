// SPDX-License-Identifier: BSD-3-Clause
// The thread that joins the checkpoint to the log, on every replica. It applies committed entries,
// saves checkpoints, reports them as applied, and trims the log while its replica leads.
//
// The thread never waits for RocksDB, because a checkpoint also holds the unflushed write-ahead
// log. A full ring therefore always drains while every voter runs and can write to its disk.
#pragma once

#include <atomic>
#include <condition_variable>
#include <mutex>
#include <optional>
#include <thread>

#include "caisson/log.hpp"
#include "recipes/rocksdb/checkpoint_store.hpp"

namespace caisson::recipes::rocks {

// The error of a replica whose log is trimmed beyond its checkpoint.
tl::unexpected<Error> checkpoint_too_old(const CheckpointStore& store, const Log& log);
// The error of a replica whose checkpoint has an entry that its log lacks.
tl::unexpected<Error> checkpoint_of_another_history(const CheckpointStore& store, const Log& log);
// If this replica leads, hands the lead to another voter, which may be able to open the database.
void give_up_the_lead(Log& log);

class Applier {
 public:
  Applier(Log& log, CheckpointStore& store, uint64_t ring_bytes);
  ~Applier();

  // Waits until the checkpoint is confirmed, and includes `position`, which is committed. Returns
  // the first error that the thread meets after the call.
  Result<void> await_checkpoint(Position position);
  std::optional<Error> error() const;

 private:
  void run();
  Result<void> follow();
  Error explain(Code code, Position passed) const;
  Result<void> expect_files_of_this_log() const;
  void confirm();
  Result<uint64_t> apply_some(Subscription& entries, bool waits);
  void release_room(Position saved);
  void report(std::optional<Error> error);

  Log& log_;
  CheckpointStore& store_;
  const uint64_t unsaved_bytes_max_;
  std::atomic<bool> stopping_{false};
  std::atomic<uint64_t> wanted_{0};  // the position of await_checkpoint()

  mutable std::mutex mutex_;  // guards the next two
  std::optional<Error> error_;
  uint64_t errors_ = 0;
  std::condition_variable changed_;

  uint64_t failures_in_a_row_ = 0;  // only the thread uses it
  std::thread thread_;
};

}  // namespace caisson::recipes::rocks
