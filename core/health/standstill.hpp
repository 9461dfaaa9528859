// SPDX-License-Identifier: BSD-3-Clause
// Notices that a replica gets no entries, although it may still name a leader: it was removed, is
// cut off, or has a disk that hangs. Mirrors must not take its log for a quiet one (R70).
#pragma once

#include "core/health/judge.hpp"

namespace caisson::health {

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
