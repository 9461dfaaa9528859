// SPDX-License-Identifier: BSD-3-Clause
// How threads wait. An application thread that waits for a poller spins, then gives way, then
// sleeps in that poller's WaitingRoom. A poller sleeps in a ParkingPlace.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <span>
#include <vector>

#include "caisson/types.hpp"
#include "core/threads/clock.hpp"
#include "transport/fabric.hpp"

namespace caisson::threads {

inline constexpr uint64_t kNapNs = 50'000;

// Tells the processor that this thread spins.
inline void spin_hint() {
#ifdef __x86_64__
  _mm_pause();
#else
  asm volatile("yield" ::: "memory");
#endif
}

// Orders this thread's earlier stores before its later loads, as a sleeper sees them.
void full_fence();
// Gives the processor to any other thread that wants it.
void give_way();
// Sleeps for kNapNs at least; with the thread's timer slack on top.
void nap();

// A sleeper waits for at most this many words: one of its own, and one of a peer.
inline constexpr size_t kWakeWordsMax = 2;

// Where one thread sleeps, until it is woken or time is up.
class ParkingPlace {
 public:
  // Marks the place as occupied, and sleeps only if still_tired() holds after that. No wake() is
  // therefore missed, if the waking thread first changes the values that still_tired() reads
  // (sequentially consistent).
  template <class StillTired>
  void sleep(uint64_t ns, StillTired&& still_tired) {
    occupied_.store(kNaps, std::memory_order_seq_cst);
    if (still_tired()) nap_for(ns);
    occupied_.store(kEmpty, std::memory_order_relaxed);
  }
  // A longer sleep, in three steps. (1) announce_sleep(): from now on wake() ends the sleep, if the
  // waking thread executes a fence between its store and wake(). (2) announce_sleep() of the
  // fabric's postbox, for threads that execute no such fence. (3) Look for work once more, and if
  // there is none, call sleep_on().
  void announce_sleep(transport::WokenBy woken_by) {
    announced_ = state_of(woken_by);
    occupied_.store(announced_, std::memory_order_seq_cst);
  }
  bool sleep_announced() const {
    return occupied_.load(std::memory_order_relaxed) >= kForUrgentNews;
  }
  void end_sleep() { occupied_.store(kEmpty, std::memory_order_relaxed); }
  // Sleeps until it is woken, one of `words` changes, or `ns` have passed. False: this kernel
  // cannot do that.
  [[nodiscard]] bool sleep_on(std::span<const transport::WakeWord> words, uint64_t ns) const;
  // For a thread that sleeps on descriptors. From now on, a wake() calls `ring`.
  // The thread calls announce_sleep(), looks for work, and sleeps only if begin_sleep()
  // is true. Each waking thread executes a fence between its store and wake().
  void ring_instead(std::function<void()> ring) { ring_ = std::move(ring); }
  bool begin_sleep() {
    uint32_t announced = announced_;
    return occupied_.compare_exchange_strong(announced, kAtBell);
  }
  // After begin_sleep(): the sleep stays announced, unless a wake() has ended it.
  void interrupt_sleep() {
    uint32_t at_bell = kAtBell;
    occupied_.compare_exchange_strong(at_bell, announced_);
  }
  // [any thread] One load if no thread sleeps here.
  void wake() {
    if (occupied_.load(std::memory_order_seq_cst) != kEmpty) rouse();
  }
  // Ends a longer sleep only. A short one is over before a system call would end it.
  void wake_sleeper() {
    if (occupied_.load(std::memory_order_seq_cst) >= kForUrgentNews) rouse();
  }
  bool empty() const { return occupied_.load(std::memory_order_relaxed) == kEmpty; }
  bool holds(transport::WokenBy woken_by) const { return occupied_.load() == state_of(woken_by); }
  // Ends a longer sleep of this kind only.
  void end(transport::WokenBy woken_by) {
    if (holds(woken_by)) rouse();
  }

 private:
  void nap_for(uint64_t ns);
  void rouse();
  static constexpr uint32_t kEmpty = 0, kNaps = 1, kForUrgentNews = 2, kForAnyNews = 3, kAtBell = 4;
  static uint32_t state_of(transport::WokenBy woken_by) {
    return woken_by == transport::WokenBy::urgent_news ? kForUrgentNews : kForAnyNews;
  }
  alignas(kCacheLineBytes) std::atomic<uint32_t> occupied_{kEmpty};
  uint32_t announced_ = kForAnyNews;  // by the last announce_sleep()
  std::function<void()> ring_;
};

// Where threads sleep that wait for one poller. While the poller is awake they only nap, so that it
// makes no system call for them. While it sleeps they sleep, too, until it wakes them.
class WaitingRoom {
 public:
  // ---- The poller ----
  // There is no news from now until the next wake_all().
  void fall_silent() { state_.fetch_or(kSilent, std::memory_order_relaxed); }
  void wake_all();
  // Before the first turn: this poller calls wake_all() after each turn with news, so no thread has
  // to spin or nap. That is better where a wait takes as long as the kernel needs for a round trip.
  void promise_calls() {
    calls_ = true;
    fall_silent();
  }
  // For a thread that waits for several pollers: `listener` is called whenever a silence ends.
  void on_end_of_silence(std::function<void()> listener) {
    listeners_.push_back(std::move(listener));
  }

  // ---- [any thread] ----
  // A thread reads this *before* it looks for news, and passes it to sleep() if there is none. The
  // sleep does not begin if wake_all() was called in between.
  uint32_t state() const { return state_.load(std::memory_order_acquire); }
  bool calls() const { return calls_; }
  bool silent() const { return (state_.load() & kSilent) != 0; }
  // Sleeps for `ns` at most.
  void sleep(uint32_t state, uint64_t ns);

 private:
  static constexpr uint32_t kSilent = 1;  // the other bits count the calls of wake_all()
  alignas(kCacheLineBytes) std::atomic<uint32_t> state_{0};
  std::atomic<uint32_t> sleepers_{0};
  bool calls_ = false;
  std::vector<std::function<void()>> listeners_;
};

class Waiter {
 public:
  Waiter(WaitingRoom& room, uint64_t deadline_ns) : room_(room), deadline_ns_(deadline_ns) {}

  // One step of waiting, between two looks for news. False: the deadline has passed.
  bool step() {
    if (++spins_ % kSpinsPerLook != 0 && !room_.calls()) {
      spin_hint();
      return true;
    }
    return rest();
  }

 private:
  static constexpr uint32_t kSpinsPerLook = 64;
  static constexpr uint64_t kSpinNs = 10'000;
  static constexpr uint64_t kGiveWayNs = 100'000;
  // A poller that sleeps still publishes its status with its heartbeats, and wakes no thread for
  // that. A waiting thread sees such a change after this time.
  static constexpr uint64_t kSleepMaxNs = 50'000'000;
  // A poller that calls its waiters does not know of all that they wait for. They look again after
  // this time, and less often the longer they have waited.
  static constexpr uint64_t kLookAgainNs = 10'000'000;
  bool rest();

  WaitingRoom& room_;
  uint32_t state_ = room_.state();
  const uint64_t deadline_ns_;
  uint64_t started_ns_ = 0;
  uint32_t spins_ = 0;
};

}  // namespace caisson::threads
