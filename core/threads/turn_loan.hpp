// SPDX-License-Identifier: BSD-3-Clause
// Lets other threads do a poller's work while the poller sleeps. On a shared core, waking the
// poller and waiting for it takes many times as long as the work itself.
#pragma once

#include <atomic>
#include <mutex>

#include "caisson/types.hpp"
#include "pmem/persist.hpp"

namespace caisson::engine {

// At any time, either the poller or one borrower may touch the poller's data.
class alignas(kCacheLineBytes) TurnLoan {
 public:
  // ---- The poller ----
  // The poller touches none of its data from now until reclaim().
  void offer() {
    pmem::store_fence();
    offered_.store(true, std::memory_order_release);
  }
  // Waits for the present borrower, if there is one. No other borrower can overtake the poller.
  void reclaim() {
    offered_.store(false, std::memory_order_relaxed);
    const std::lock_guard wait(borrower_);
  }
  // True if a thread has called borrow() since the last call.
  bool take_demand() {
    return demand_.load(std::memory_order_relaxed) &&
           demand_.exchange(false, std::memory_order_relaxed);
  }

  // ---- [any thread] ----
  // Runs `work` if the poller has offered its turn, and no other thread has borrowed it. Never
  // waits.
  template <class Work>
  bool borrow(Work&& work) {
    const bool ran = run_if_offered(work);
    if (!demand_.load(std::memory_order_relaxed)) demand_.store(true, std::memory_order_relaxed);
    return ran;
  }

 private:
  template <class Work>
  bool run_if_offered(Work& work) {
    if (!offered_.load(std::memory_order_relaxed)) return false;
    const std::unique_lock lock(borrower_, std::try_to_lock);
    if (!lock || !offered_.load(std::memory_order_acquire)) return false;
    work();
    // A fence covers only the stores of its own processor, so the next thread cannot make up for
    // it.
    pmem::store_fence();
    return true;
  }

  std::mutex borrower_;
  std::atomic<bool> offered_{false};
  std::atomic<bool> demand_{false};
};

}  // namespace caisson::engine
