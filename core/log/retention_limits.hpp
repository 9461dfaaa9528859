// SPDX-License-Identifier: BSD-3-Clause
// How much of a log a replica is configured to keep (R53).
#pragma once

#include <algorithm>
#include <cstdint>

namespace caisson::log {

// 0: no limit.
struct RetentionLimits {
  uint64_t bytes = 0;
  uint64_t age_ms = 0;
  bool operator==(const RetentionLimits&) const = default;
};

// Limits that drop nothing which one of the two would keep.
constexpr RetentionLimits more_generous(const RetentionLimits& a, const RetentionLimits& b) {
  const auto higher = [](uint64_t x, uint64_t y) { return x == 0 || y == 0 ? 0 : std::max(x, y); };
  return {higher(a.bytes, b.bytes), higher(a.age_ms, b.age_ms)};
}

}  // namespace caisson::log
