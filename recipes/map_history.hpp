// SPDX-License-Identifier: BSD-3-Clause
// Finds past changes of a map. The outcome of a transaction depends on the state before it, so a
// second copy of the state is built, from the oldest entry or snapshot that the log has. The copy
// advances only as fast as the watch is read.
#pragma once

#include "recipes/feed.hpp"
#include "recipes/rules/map_rules.hpp"

namespace caisson::recipes {

class MapHistory {
 public:
  MapHistory(Log& log, const std::shared_ptr<WatchQueue>& queue);

  std::shared_ptr<WatchQueue> queue() const { return queue_.lock(); }  // null: the watch has ended
  // Reads a few entries, not beyond `end`, and adds their changes to queue(). Waits a part of
  // `wait_ns` if none has arrived, and up to `snapshot_ns` for a snapshot. trimmed: the log no
  // longer has WatchQueue::wanted() · the errors of ReplayFeed.
  Result<void> read(Position end, uint64_t wait_ns, uint64_t snapshot_ns);

 private:
  Log& log_;
  const std::weak_ptr<WatchQueue> queue_;
  const std::shared_ptr<WatchQueue> found_;
  MapRules rules_;
  Replay replay_;
  ReplayFeed feed_;
};

}  // namespace caisson::recipes
