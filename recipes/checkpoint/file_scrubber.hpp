// SPDX-License-Identifier: BSD-3-Clause
// The thread that reads the files of the checkpoint again and again, so that a damaged one is
// reported before a failover needs it.
#pragma once

#include <chrono>
#include <condition_variable>
#include <mutex>
#include <thread>

#include "recipes/checkpoint/checkpoint_directory.hpp"

namespace caisson::recipes {
inline namespace checkpoint {

class FileScrubber {
 public:
  FileScrubber(CheckpointDirectory& store, uint64_t bytes_per_s);  // the rate is not 0
  ~FileScrubber();
  FileScrubber(const FileScrubber&) = delete;
  FileScrubber& operator=(const FileScrubber&) = delete;

 private:
  void run();
  bool rest(std::chrono::nanoseconds time);  // false: the thread stops

  CheckpointDirectory& store_;
  const uint64_t bytes_per_s_;
  std::mutex mutex_;
  bool stopping_ = false;  // guarded by mutex_
  std::condition_variable stopped_;
  std::thread thread_;
};

}  // namespace checkpoint
}  // namespace caisson::recipes
