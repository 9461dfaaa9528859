// SPDX-License-Identifier: BSD-3-Clause
#include "core/engine/appends/gathering.hpp"

#include <algorithm>

namespace caisson::engine {

namespace {

constexpr uint32_t kGatheredOutcomesMin = 8;
constexpr uint32_t kGatheredCommitsMax = 2;
// More bytes take longer than their flush, and are better sent while the rest is written.
constexpr uint64_t kGatheredBytesMax = uint64_t{512} << 10;
constexpr uint64_t kAppenderWakesNs = 200'000;  // until an appender runs
constexpr uint64_t kAppendTakesNs = 2'000;      // that it may need for each entry
constexpr uint64_t kAwaitedFlushMaxNs = 20'000'000;

}  // namespace

void Gathering::note(const Commit& commit, uint64_t now_ns) {
  if (until_ns_ == 0 &&
      (commit.outcomes < kGatheredOutcomesMin || commit.bytes > kGatheredBytesMax))
    return;
  const uint64_t flush_ns = std::min(commit.flush_ns, kAwaitedFlushMaxNs);
  // The flush under way holds new entries up anyway, and its appenders may join them.
  awaits_commit_ = commit.more && until_ns_ == 0;
  until_ns_ =
      now_ns +
      std::min(kAppenderWakesNs + commit.outcomes * kAppendTakesNs, kAppenderWakesNs + flush_ns) +
      (awaits_commit_ ? flush_ns : 0);
  expected_.store(std::max<int64_t>(expected_.load(), 0) + commit.outcomes);
  if (++commits_ > kGatheredCommitsMax) hurry();
}

bool Gathering::goes_on(uint64_t now_ns) {
  const bool hurried = hurried_.load() && hurried_.exchange(false);
  if (until_ns_ == 0) return false;
  if (!hurried && now_ns < until_ns_ && (awaits_commit_ || expected_.load() > 0)) return true;
  until_ns_ = commits_ = 0;
  (void)expected_.exchange(0);  // sees the entries of all that have counted theirs
  return false;
}

}  // namespace caisson::engine
