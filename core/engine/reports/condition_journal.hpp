// SPDX-License-Identifier: BSD-3-Clause
// The latest conditions of a log, from which events are made. The poller writes them and never
// waits for a reader. Any thread reads them.
#pragma once

#include "core/client/event_source.hpp"
#include "core/threads/published.hpp"

namespace caisson::engine {

class ConditionJournal {
 public:
  // False: nothing has changed.
  bool note(const LogCondition& now) {
    if (now == last_) return false;
    last_ = now;
    const uint64_t number = latest() + 1;
    slots_[number % kSlots].store({number, now});
    latest_.store(number, std::memory_order_release);
    return true;
  }

  uint64_t latest() const { return latest_.load(std::memory_order_acquire); }
  LogCondition present() const { return slots_[latest() % kSlots].load().condition; }
  // Reads the condition with the number `next`, or a later one if that is overwritten, and advances
  // `next`. False: there is none yet.
  bool read(uint64_t& next, LogCondition& out) const {
    if (next > latest()) return false;
    const Slot slot = slots_[next % kSlots].load();
    out = slot.condition;
    next = slot.number + 1;
    return true;
  }

 private:
  static constexpr uint64_t kSlots = 256;
  struct Slot {
    uint64_t number = 0;
    LogCondition condition;
  };
  LogCondition last_;
  std::atomic<uint64_t> latest_{0};
  std::array<threads::Published<Slot>, kSlots> slots_;
};

}  // namespace caisson::engine
