// SPDX-License-Identifier: BSD-3-Clause
// Keeps the appends of a stream together in one flush. Appenders that have just got many outcomes
// are about to append as many entries. If the first of these began a flush, the others would wait
// for two. So the log leaves them in their lanes until all have come, or for a part of a flush.
#pragma once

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
  void note(const Commit& commit, uint64_t now_ns);
  // Called before each look at the lanes. True: leave them alone.
  bool goes_on(uint64_t now_ns);
  uint64_t due_ns() const { return until_ns_ != 0 ? until_ns_ : UINT64_MAX; }

 private:
  std::atomic<int64_t> expected_{0};
  std::atomic<bool> hurried_{false};
  uint64_t until_ns_ = 0;  // 0: the log takes appends at once
  uint32_t commits_ = 0;
  bool awaits_commit_ = false;
};

}  // namespace caisson::engine
