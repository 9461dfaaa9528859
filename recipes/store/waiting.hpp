// SPDX-License-Identifier: BSD-3-Clause
// How the callers and the threads of a Store wait.
#pragma once

#include <algorithm>
#include <atomic>
#include <chrono>
#include <condition_variable>
#include <functional>
#include <mutex>

#include "base/deadline.hpp"
#include "base/own_thread.hpp"

namespace caisson::recipes::store {

inline constexpr uint64_t kSecondNs = 1'000'000'000;
inline constexpr uint64_t kInterruptLookNs = kSecondNs / 20;
// The pauses after a failure of the machine double from the first of these to the second.
inline constexpr uint64_t kRetryMinNs = kSecondNs / 10;
inline constexpr uint64_t kRetryMaxNs = 15 * kSecondNs;

// False: the deadline has passed first, or the thread was interrupted.
template <class Done>
bool await(std::condition_variable& changed, std::unique_lock<std::mutex>& lock,
           uint64_t deadline_ns, const Done& done) {
  while (!done()) {
    const uint64_t left_ns = time_left_ns(deadline_ns);
    if (left_ns == 0) return false;
    changed.wait_for(lock, std::chrono::nanoseconds(std::min(left_ns, kInterruptLookNs)));
  }
  return true;
}

// A thread that repeats one step, which returns the pause before the next one.
class Worker {
 public:
  ~Worker() { stop(); }

  // Throws std::system_error if the process may have no more threads.
  void start(const std::string& name, std::function<uint64_t()> step) {
    thread_ = own_thread(name, [this, step = std::move(step)] {
      while (!stopping_) {
        const std::chrono::nanoseconds pause(step());
        std::unique_lock lock(mutex_);
        changed_.wait_for(lock, pause, [this] { return std::exchange(woken_, false); });
      }
    });
  }
  void wake() {
    const std::lock_guard lock(mutex_);
    woken_ = true;
    changed_.notify_one();
  }
  void stop() {
    stopping_ = true;
    wake();
    if (thread_.joinable()) thread_.join();
  }

 private:
  std::atomic<bool> stopping_{false};
  std::mutex mutex_;
  bool woken_ = false;  // guarded by mutex_
  std::condition_variable changed_;
  std::thread thread_;
};

}  // namespace caisson::recipes::store
