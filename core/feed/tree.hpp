// SPDX-License-Identifier: BSD-3-Clause
// The shape that `caisson mirror init` gives to mirrors. They are counted from 0, level by level.
// The members feed the first `fan_out` of them, and each mirror so many more. 1 makes a chain.
#pragma once

#include <cstddef>
#include <vector>

namespace caisson::feed {

// So many mirrors in a row may die before one below them has to copy from a member.
inline constexpr size_t kAncestorsMax = 8;

// The mirrors from which this one may copy, the nearest first.
inline std::vector<size_t> ancestors_of(size_t mirror, size_t fan_out) {
  std::vector<size_t> above;
  while (fan_out != 0 && mirror >= fan_out && above.size() < kAncestorsMax)
    above.push_back(mirror = mirror / fan_out - 1);
  return above;
}

}  // namespace caisson::feed
