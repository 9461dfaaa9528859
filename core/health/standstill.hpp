// SPDX-License-Identifier: BSD-3-Clause
// A replica learns these things only from the reports of others. It may still name a leader,
// or itself, although it was removed, is cut off, or waits for a disk. Clients and mirrors must not
// take its log for a quiet one (R70).
#pragma once

#include "core/health/judge.hpp"

namespace caisson::health {

// The report of the node that leads `log` in the highest term; null: none says that it leads.
const LogReport* newest_lead(const Evidence& evidence, const std::string& log);

class Standstill {
 public:
  // True once no leader has called it in step for kLatelyMs, and its commit mark has not moved.
  bool look(const Evidence& evidence, ReplicaId self, const std::string& log, Position committed,
            uint64_t now_ms);

 private:
  std::optional<Position> committed_;
  uint64_t since_ms_ = 0;
};

}  // namespace caisson::health
