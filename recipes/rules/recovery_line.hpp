// SPDX-License-Identifier: BSD-3-Clause
// The rule of a coordinated checkpoint: the latest cut in which no entry lacks a cause.
#pragma once

#include <vector>

#include "caisson/recipes/stamps.hpp"

namespace caisson::recipes {

class RecoveryLine {
 public:
  // The entries of each log come in their order.
  void feed(const std::string& log, Position position, const Cut& causes) {
    entries_[log].emplace_back(position, causes);
  }

  // Rolls `cut` back until it is consistent. Causes in logs that the cut does not name are ignored.
  Cut at_most(Cut cut) const {
    for (bool moved = true; moved;) {
      moved = false;
      for (const auto& [log, entries] : entries_) {
        for (const auto& [position, causes] : entries) {
          if (position > cut[log]) break;
          if (covers(cut, causes)) continue;
          cut[log] = Position{position.value - 1};
          moved = true;
        }
      }
    }
    return cut;
  }

 private:
  static bool covers(const Cut& cut, const Cut& causes) {
    for (const auto& [log, position] : causes) {
      if (const auto end = cut.find(log); end != cut.end() && end->second < position) return false;
    }
    return true;
  }

  std::map<std::string, std::vector<std::pair<Position, Cut>>> entries_;
};

}  // namespace caisson::recipes
