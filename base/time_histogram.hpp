// SPDX-License-Identifier: BSD-3-Clause
// Durations for the metrics (R59). One thread at a time records them, and any thread reads them.
// Neither takes a lock, and neither allocates.
#pragma once

#include <algorithm>
#include <array>
#include <atomic>
#include <cstdint>

#include "base/clock.hpp"

namespace caisson {

class TimeHistogram {
 public:
  // The upper end of each bucket but the last one. They are released with the metrics.
  static constexpr std::array<uint64_t, 22> kBoundsNs{
      1'000,         2'500,         5'000,         10'000,        25'000,      50'000,
      100'000,       250'000,       500'000,       1'000'000,     2'500'000,   5'000'000,
      10'000'000,    25'000'000,    50'000'000,    100'000'000,   250'000'000, 500'000'000,
      1'000'000'000, 2'500'000'000, 5'000'000'000, 10'000'000'000};

  struct Counts {
    std::array<uint64_t, kBoundsNs.size() + 1> buckets{};  // each duration is in one
    uint64_t sum_ns = 0;
  };

  void record(uint64_t took_ns) {
    const auto bucket = std::ranges::lower_bound(kBoundsNs, took_ns) - kBoundsNs.begin();
    add(buckets_[static_cast<size_t>(bucket)], 1);
    add(sum_ns_, took_ns);
  }

  // The sum may differ from the buckets by the durations that are recorded during the call.
  Counts counts() const {
    Counts now;
    for (size_t i = 0; i < buckets_.size(); ++i)
      now.buckets[i] = buckets_[i].load(std::memory_order_relaxed);
    now.sum_ns = sum_ns_.load(std::memory_order_relaxed);
    return now;
  }

 private:
  static void add(std::atomic<uint64_t>& to, uint64_t more) {
    to.store(to.load(std::memory_order_relaxed) + more, std::memory_order_relaxed);
  }

  std::array<std::atomic<uint64_t>, kBoundsNs.size() + 1> buckets_{};
  std::atomic<uint64_t> sum_ns_{0};
};

// A histogram shows a flush only after its end, so this also tells the age of the open one.
class FlushTimer {
 public:
  // Returns what `flush` returns.
  template <class Flush>
  auto time(const Flush& flush) {
    const uint64_t begun_ns = monotonic_ns();
    auto result = watch(flush, begun_ns);
    last_ns_.store(monotonic_ns() - begun_ns, std::memory_order_relaxed);
    ended_.record(last_ns());
    return result;
  }
  // For other work that the next flush would wait for. It counts as an open flush while it lasts.
  template <class Work>
  auto watch(const Work& work, uint64_t begun_ns = monotonic_ns()) {
    begun_ns_.store(begun_ns, std::memory_order_release);
    auto result = work();
    begun_ns_.store(0, std::memory_order_release);
    return result;
  }

  const TimeHistogram& ended() const { return ended_; }
  uint64_t last_ns() const { return last_ns_.load(std::memory_order_relaxed); }
  // 0: no flush is under way.
  uint64_t open_ns() const {
    const uint64_t begun_ns = begun_ns_.load(std::memory_order_acquire);
    return begun_ns == 0 ? 0 : monotonic_ns() - begun_ns;
  }

 private:
  TimeHistogram ended_;
  std::atomic<uint64_t> begun_ns_{0};
  std::atomic<uint64_t> last_ns_{0};
};

}  // namespace caisson
