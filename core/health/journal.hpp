// SPDX-License-Identifier: BSD-3-Clause
// Turns a series of judgements into the lines of a node's log: one when a trouble has begun, and
// one when it has ended.
#pragma once

#include <map>
#include <tuple>
#include <vector>

#include "core/health/causes.hpp"

namespace caisson::health {

class Journal {
 public:
  struct Line {
    enum class Level : uint8_t { info, warning, error } level;
    std::string text;
  };

  // A trouble counts once it has lasted so long, unless it is grave. Elections, restarts and the
  // first signs of a fault, which may point to the wrong node, are over by then.
  static constexpr uint64_t kBegunAfterMs = 1'500;
  // A trouble that comes back within this time is the same one.
  static constexpr uint64_t kEndedAfterMs = 1'500;

  std::vector<Line> note(const Health& health, uint64_t now_ms);

 private:
  struct Open {
    uint64_t first_ms = 0;
    uint64_t last_ms = 0;
    std::string said;  // empty: not yet
  };
  std::map<std::tuple<std::string, ReplicaId, std::string>, Open>
      open_;  // by cause, replica and log
};

}  // namespace caisson::health
