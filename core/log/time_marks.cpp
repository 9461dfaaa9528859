// SPDX-License-Identifier: BSD-3-Clause
#include "core/log/time_marks.hpp"

#include <algorithm>

namespace caisson::log {

void TimeMarks::settle(Position p) {
  const auto later = std::ranges::upper_bound(pending_, p, {}, &PlacedMark::position);
  committed_ = *(later - 1);
  pending_.erase(pending_.begin(), later);
  trimmed_.store(committed_.mark.trimmed, std::memory_order_relaxed);
  wall_ns_.store(committed_.mark.wall_ns, std::memory_order_relaxed);
  age_ns_.store(committed_.mark.age_ns, std::memory_order_relaxed);
  archived_.store(committed_.mark.archived, std::memory_order_release);
  position_.store(committed_.position.value, std::memory_order_release);
}

PlacedMark TimeMarks::committed() const {
  PlacedMark last;
  last.position = Position{position_.load(std::memory_order_acquire)};
  last.mark.archived = archived_.load(std::memory_order_acquire);
  last.mark.wall_ns = wall_ns_.load(std::memory_order_relaxed);
  last.mark.age_ns = age_ns_.load(std::memory_order_relaxed);
  last.mark.trimmed = trimmed_.load(std::memory_order_relaxed);
  return last;
}

}  // namespace caisson::log
