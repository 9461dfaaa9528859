// SPDX-License-Identifier: BSD-3-Clause
#include "core/threads/waiting.hpp"

#include <linux/futex.h>
#include <sched.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <climits>

namespace caisson::threads {

namespace {

void sleep_while(std::atomic<uint32_t>& word, uint32_t value, uint64_t ns) {
  const timespec ts{static_cast<time_t>(ns / 1'000'000'000), static_cast<long>(ns % 1'000'000'000)};
  syscall(SYS_futex, &word, FUTEX_WAIT_PRIVATE, value, &ts, nullptr, 0);
}

}  // namespace

void ParkingPlace::nap_for(uint64_t ns) { sleep_while(occupied_, kNaps, ns); }

bool ParkingPlace::sleep_on(std::span<const transport::WakeWord> words, uint64_t ns) const {
  std::array<futex_waitv, kWakeWordsMax + 1> waits{};
  waits[0] = {announced_, reinterpret_cast<uintptr_t>(&occupied_), FUTEX_32 | FUTEX_PRIVATE_FLAG,
              0};
  size_t count = 1;
  for (const transport::WakeWord& word : words.first(std::min(words.size(), kWakeWordsMax))) {
    waits[count++] = {word.value, reinterpret_cast<uintptr_t>(word.at), FUTEX_32, 0};
  }
  timespec until{};
  clock_gettime(CLOCK_MONOTONIC, &until);
  const uint64_t nanoseconds = static_cast<uint64_t>(until.tv_nsec) + ns;
  until.tv_sec += static_cast<time_t>(nanoseconds / 1'000'000'000);
  until.tv_nsec = static_cast<long>(nanoseconds % 1'000'000'000);
  return syscall(SYS_futex_waitv, waits.data(), count, 0, &until, CLOCK_MONOTONIC) >= 0 ||
         errno == EAGAIN || errno == ETIMEDOUT || errno == EINTR;
}

void ParkingPlace::rouse() {
  const uint32_t before = occupied_.exchange(kEmpty, std::memory_order_seq_cst);
  if (before == kAtBell) ring_();
  if (before == kEmpty || (ring_ && before != kNaps)) return;
  syscall(SYS_futex, &occupied_, FUTEX_WAKE_PRIVATE, 1, nullptr, nullptr, 0);
}

#ifdef __x86_64__
// A locked instruction on the own stack is quicker than mfence.
void full_fence() { asm volatile("lock orq $0, (%%rsp)" ::: "memory", "cc"); }
#else
void full_fence() { std::atomic_thread_fence(std::memory_order_seq_cst); }
#endif

void give_way() { sched_yield(); }

void nap() {
  const timespec ts{0, kNapNs};
  clock_nanosleep(CLOCK_MONOTONIC, 0, &ts, nullptr);
}

// Both sides store before they load, sequentially consistent. So either the poller sees the
// sleeper, or the kernel sees the new state and lets no sleep begin.
void WaitingRoom::wake_all() {
  const uint32_t before = state_.load(std::memory_order_relaxed);
  state_.store((before | kSilent) + (calls_ ? 2 : 1));
  if ((before & kSilent) != 0) {
    for (const auto& listener : listeners_) listener();
  }
  if (sleepers_.load() == 0) return;
  syscall(SYS_futex, &state_, FUTEX_WAKE_PRIVATE, INT_MAX, nullptr, nullptr, 0);
}

void WaitingRoom::sleep(uint32_t state, uint64_t ns) {
  sleepers_.fetch_add(1);
  sleep_while(state_, state, (state & kSilent) != 0 ? ns : std::min(ns, kNapNs));
  sleepers_.fetch_sub(1, std::memory_order_relaxed);
}

bool Waiter::rest() {
  const uint64_t now = FastClock::instance().now_ns();
  if (now >= deadline_ns_) return false;
  if (started_ns_ == 0) started_ns_ = now;
  const uint64_t waited = now - started_ns_;
  if (room_.calls()) {
    room_.sleep(state_,
                std::min(std::clamp(waited / 8, kLookAgainNs, kSleepMaxNs), deadline_ns_ - now));
  } else if (waited < kSpinNs) {
    return true;
  } else if (waited < kGiveWayNs) {
    give_way();
  } else {
    room_.sleep(state_, std::min(kSleepMaxNs, deadline_ns_ - now));
  }
  state_ = room_.state();
  // From here on every step looks at the clock, because a step takes longer than a few nanoseconds.
  spins_ = kSpinsPerLook - 1;
  return true;
}

}  // namespace caisson::threads
