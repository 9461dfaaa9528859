// SPDX-License-Identifier: BSD-3-Clause
// The events that pollers report. A poller never formats or writes a log line. It drops a few words
// into a bounded ring, and the engine's housekeeper turns them into log lines.
#pragma once

#include <array>
#include <atomic>
#include <cstdint>
#include <functional>

#include "caisson/options.hpp"
#include "caisson/types.hpp"
#include "core/control/failure_detector.hpp"
#include "core/replication/replica.hpp"

namespace caisson::engine {

struct Event {
  // A state that lasts is no event: HealthKeeper reports it.
  enum class Kind : uint8_t {
    role,
    leader,
    repair,
    fault,
    suspect,
    recovered,
    stray,
    stalled,
    corrupt,
    repaired,
    stranger,
    format_level
  };
  Kind kind = Kind::role;
  replication::Role role = replication::Role::follower;
  control::Evidence evidence = control::Evidence::none;
  ReplicaId replica;                // the replica concerned, if it is another one
  Code code = Code::ok;             // stranger: of its introduction
  const LogOptions* log = nullptr;  // see Housekeeper::forget(); null: it concerns the node
  Term term;
  Position committed;
  uint64_t at = 0;  // corrupt, repaired: how many so far; format_level: the new one
};

// One producer, one consumer. A full ring drops the newest event and counts it.
class EventRing {
 public:
  void put(const Event& event) {
    const uint64_t at = written_.load(std::memory_order_relaxed);
    if (at - read_.load(std::memory_order_acquire) == kEvents) {
      dropped_.fetch_add(1, std::memory_order_relaxed);
      return;
    }
    events_[at % kEvents] = event;
    written_.store(at + 1, std::memory_order_release);
  }

  bool take(Event& event) {
    const uint64_t at = read_.load(std::memory_order_relaxed);
    if (at == written_.load(std::memory_order_acquire)) return false;
    event = events_[at % kEvents];
    read_.store(at + 1, std::memory_order_release);
    return true;
  }

  uint64_t take_dropped() { return dropped_.exchange(0, std::memory_order_relaxed); }

  // The consumer looks seldom while the producer sleeps deeply. The producer wakes it soon after.
  std::atomic<bool> producer_sleeps{false};
  std::function<void()> wake_consumer = [] {};

 private:
  static constexpr uint64_t kEvents = 1024;
  std::array<Event, kEvents> events_{};
  alignas(kCacheLineBytes) std::atomic<uint64_t> written_{0};
  alignas(kCacheLineBytes) std::atomic<uint64_t> read_{0};
  std::atomic<uint64_t> dropped_{0};
};

}  // namespace caisson::engine
