// SPDX-License-Identifier: BSD-3-Clause
// Keeps the appends of a stream together in one flush. Appenders that have just got many outcomes
// are about to append as many entries. If the first of these began a flush, the others would wait
// for two. So the log leaves them in their lanes until all have come, or for a part of a flush.
#pragma once

#include <algorithm>
#include <atomic>
#include <cstdint>

namespace caisson::engine {

class Gathering {
 public:
  static constexpr int64_t kAll = int64_t{1} << 32;

  // ---- [any thread] ----
  // So many entries are in a lane now; kAll: their appender waits. True: wake the log.
  bool note_pushed(int64_t entries) {
    return expected_.load() <= 0 || expected_.fetch_sub(entries) <= entries;
  }
  // An append must not wait for others.
  void hurry() { hurried_.store(true); }

  // ---- Poller ----
  struct Commit {
    uint32_t outcomes;
    uint64_t bytes;
    uint64_t flush_ns;
    bool more;  // further entries wait for their commit
  };
  void note(const Commit& commit, uint64_t now_ns) {
    if (until_ns_ == 0 && (commit.outcomes < kOutcomesMin || commit.bytes > kBytesMax)) return;
    const uint64_t flush_ns = std::min(commit.flush_ns, kFlushMaxNs);
    // The flush under way holds new entries up anyway, and its appenders may join them.
    awaits_commit_ = commit.more && until_ns_ == 0;
    until_ns_ = now_ns + std::min(kWakeNs + commit.outcomes * kEntryNs, kWakeNs + flush_ns) +
                (awaits_commit_ ? flush_ns : 0);
    expected_.store(std::max<int64_t>(expected_.load(), 0) + commit.outcomes);
    if (++commits_ > kCommitsMax) hurry();
  }
  // Called before each look at the lanes. True: leave them alone.
  bool goes_on(uint64_t now_ns) {
    const bool hurried = hurried_.load() && hurried_.exchange(false);
    if (until_ns_ == 0) return false;
    if (!hurried && now_ns < until_ns_ && (awaits_commit_ || expected_.load() > 0)) return true;
    until_ns_ = commits_ = 0;
    (void)expected_.exchange(0);  // sees the entries of all that have counted theirs
    return false;
  }
  uint64_t due_ns() const { return until_ns_ != 0 ? until_ns_ : UINT64_MAX; }

 private:
  static constexpr uint32_t kOutcomesMin = 8;
  static constexpr uint32_t kCommitsMax = 2;
  // More bytes take longer than their flush, and are better sent while the rest is written.
  static constexpr uint64_t kBytesMax = uint64_t{512} << 10;
  static constexpr uint64_t kWakeNs = 200'000;  // until an appender runs
  static constexpr uint64_t kEntryNs = 2'000;   // that it may need for each entry
  static constexpr uint64_t kFlushMaxNs = 20'000'000;

  std::atomic<int64_t> expected_{0};
  std::atomic<bool> hurried_{false};
  uint64_t until_ns_ = 0;  // 0: the log takes appends at once
  uint32_t commits_ = 0;
  bool awaits_commit_ = false;
};

}  // namespace caisson::engine
