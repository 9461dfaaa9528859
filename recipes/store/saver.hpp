// SPDX-License-Identifier: BSD-3-Clause
// The thread that saves snapshots, reports them as applied, and trims the log while its replica
// leads.
#pragma once

#include "recipes/store/shared_parts.hpp"
#include "recipes/store/waiting.hpp"

namespace caisson::recipes::store {

class Saver {
 public:
  explicit Saver(SharedParts& shared) : shared_(shared) {}
  void start();
  void stop() { worker_.stop(); }

  // Saves a snapshot on the calling thread. The deadline is for the wait for the machine.
  Result<Position> save(uint64_t deadline_ns);

  // For the thread that applies, with Progress::log_bytes.
  void note_snapshot(uint64_t log_bytes);
  void note_progress(uint64_t log_bytes);

 private:
  uint64_t step();
  bool is_due();
  bool ring_is_stuck();
  Result<void> write_files(uint64_t deadline_ns, GuardedMachine::Progress& at);
  void hold_entries(Log& log, Position saved);
  void release_room();

  SharedParts& shared_;
  std::atomic<uint64_t> saved_log_bytes_{0};
  std::atomic<bool> active_{true};  // there was news since the last step
  uint64_t noted_log_bytes_ = 0;    // only the thread that applies uses it

  // Only the own thread uses these.
  std::unique_ptr<ReaderHold> hold_;
  const Log* held_log_ = nullptr;
  Term announced_in_;
  uint64_t look_ns_ = 0;  // the last pause
  uint64_t retry_ns_ = kRetryMinNs;
  uint64_t resume_ns_ = 0;
  uint64_t ring_look_ns_ = 0;
  std::optional<Position> crowded_from_;  // the ring's trim point, if it was crowded at that look
  Worker worker_;
};

}  // namespace caisson::recipes::store
