// SPDX-License-Identifier: BSD-3-Clause
// Lets other threads do a poller's work while the poller pauses. To hand the work to the poller,
// and to wait for it, takes many times as long as the work itself.
#pragma once

#include <atomic>
#include <cstdint>

#include "caisson/types.hpp"
#include "core/threads/waiting.hpp"
#include "pmem/persist.hpp"

namespace caisson::threads {

// At any time, either the poller or one borrower may touch the poller's data.
class alignas(kCacheLineBytes) TurnLoan {
 public:
  // ---- The poller ----
  // The poller touches none of its data from now until reclaim().
  void offer() {
    pmem::store_fence();
    recalled_.store(false, std::memory_order_relaxed);
    free_.store(true, std::memory_order_release);
  }
  // Waits for the present borrower, if there is one. It looks again and again, so that the borrower
  // needs no system call to wake it (R35).
  void reclaim() {
    recalled_.store(true, std::memory_order_relaxed);  // or borrowers could overtake it for ever
    for (uint32_t looks = 0; !take(); ++looks) {
      if (looks < kSpins) {
        _mm_pause();
      } else if (looks < kSpins + kYields) {
        give_way();  // the borrower may need this very core
      } else {
        nap();
      }
    }
  }
  // True if a thread has called borrow() since the last call.
  bool take_demand() {
    return demand_.load(std::memory_order_relaxed) &&
           demand_.exchange(false, std::memory_order_relaxed);
  }
  // Between offer() and reclaim(): true while a borrower has the turn.
  bool borrowed() const { return !free_.load(std::memory_order_relaxed); }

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
  static constexpr uint32_t kSpins = 64;  // as long as a short append takes
  static constexpr uint32_t kYields = 64;

  bool take() {
    return free_.load(std::memory_order_relaxed) &&
           free_.exchange(false, std::memory_order_acquire);
  }
  template <class Work>
  bool run_if_offered(Work& work) {
    if (recalled_.load(std::memory_order_relaxed) || !take()) return false;
    work();
    // A fence covers only the stores of its own processor, so the next thread cannot make up for
    // it.
    pmem::store_fence();
    free_.store(true, std::memory_order_release);
    return true;
  }

  std::atomic<bool> free_{false};  // neither the poller nor a borrower has the turn
  std::atomic<bool> recalled_{false};
  std::atomic<bool> demand_{false};
};

}  // namespace caisson::threads
