// SPDX-License-Identifier: BSD-3-Clause
// The latest time marks of a log. The owner thread of the log writes them.
#pragma once

#include <atomic>
#include <vector>

#include "base/invariant.hpp"
#include "core/log/ring.hpp"
#include "core/log/time_mark_format.hpp"

namespace caisson::log {

struct PlacedMark {
  Position position;  // 0: there is no mark
  Offset end;
  TimeMark mark;
};

class TimeMarks {
 public:
  // ---- Owner thread ----
  void take(const PlacedMark& placed) {
    CAISSON_INVARIANT(pending_.empty() || pending_.back().position < placed.position,
                      "time marks are taken in the order of the log");
    if (placed.position > committed_.position) pending_.push_back(placed);
  }
  void commit(Position p) {
    if (!pending_.empty() && pending_.front().position <= p) [[unlikely]]
      settle(p);
  }
  void rollback(Position keep) {
    while (!pending_.empty() && pending_.back().position > keep) pending_.pop_back();
  }
  // The ring begins after `base` now. Until the next mark, the user's trim point is `trimmed`.
  void begin_at(const Cursor& base, Position trimmed) {
    pending_.clear();
    take({base.position, base.end, {.archived = 1, .trimmed = trimmed.value}});
    commit(base.position);
  }
  // With archives, the last committed mark stays in the ring. Every later leader therefore finds
  // the user's trim point. Nothing above this position may leave the ring.
  Position hold() const {
    return Position{committed_.mark.archived != 0 ? committed_.position.value - 1 : UINT64_MAX};
  }
  // Committed or not.
  const PlacedMark& latest() const { return pending_.empty() ? committed_ : pending_.back(); }

  // ---- [any thread] ----
  // The last committed mark, without its end. Each field may be of a later mark than `position`.
  PlacedMark committed() const;
  // The user's trim point. Nothing: the log has no archives, so this is the ring's trim point.
  std::optional<Position> trimmed() const {
    if (archived_.load(std::memory_order_acquire) == 0) return std::nullopt;
    return Position{trimmed_.load(std::memory_order_relaxed)};
  }

 private:
  void settle(Position p);

  std::vector<PlacedMark> pending_;  // ascending
  PlacedMark committed_;
  std::atomic<uint64_t> position_{0};
  std::atomic<uint32_t> archived_{0};
  std::atomic<int64_t> wall_ns_{0};
  std::atomic<uint64_t> age_ns_{0};
  std::atomic<uint64_t> trimmed_{0};
};

}  // namespace caisson::log
