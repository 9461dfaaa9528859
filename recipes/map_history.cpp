// SPDX-License-Identifier: BSD-3-Clause
#include "recipes/map_history.hpp"

#include <algorithm>
#include <iterator>

#include "base/chance.hpp"
#include "base/text.hpp"

namespace caisson::recipes {

namespace {

// A command has at most a 256th of the ring, so these hold at most a quarter of it.
constexpr int kHistoryEntriesAtOnce = 64;
// The engine's own entries end no wait, and `end` may be one of them.
constexpr uint64_t kHistoryLookNs = 10 * kMillisecondNs;

}  // namespace

MapHistory::MapHistory(Log& log, const std::shared_ptr<WatchQueue>& queue)
    : log_(log),
      queue_(queue),
      found_(std::make_shared<WatchQueue>(WatchQueue{queue->prefix, WatchQueue::Kind::history})),
      replay_(rules_, "map", random_word()),
      feed_(log, replay_) {
  rules_.attach(found_);
}

Result<void> MapHistory::read(Position end, uint64_t wait_ns, uint64_t snapshot_ns) {
  const auto queue = queue_.lock();
  Result<bool> more = true;
  for (int count = 0; more && *more && count < kHistoryEntriesAtOnce; ++count) {
    found_->from = queue->wanted();
    if (replay_.seeking()) {
      Deadline deadline(snapshot_ns);
      more = feed_.follow_to(feed_.passed() + 1, deadline).map([] { return true; });
    } else if (feed_.passed() < end) {
      more = feed_.step(count == 0 ? std::min(wait_ns, kHistoryLookNs) : 0);
    } else {
      more = false;
    }
    // The position of a snapshot is the version of no change.
    if (replay_.loaded() > found_->from) {
      found_->changes.clear();
      feed_.rest();
      return of_log(log_, {Code::trimmed,
                           formatted("the changes from version {} on were trimmed, and the oldest "
                                     "version that can be watched is {}: list the keys again, and "
                                     "watch from there",
                                     found_->from, replay_.loaded())});
    }
    std::ranges::move(found_->changes, std::back_inserter(queue->changes));
    found_->changes.clear();
    queue->from = std::max({found_->from, found_->latest + 1, feed_.passed() + 1});
  }
  if (!more) return tl::unexpected(more.error());
  return feed_.unanswered() && queue->changes.empty() ? feed_.contact() : Result<void>();
}

}  // namespace caisson::recipes
