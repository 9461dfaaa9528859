// SPDX-License-Identifier: BSD-3-Clause
#include "core/health/standstill.hpp"

#include <algorithm>
#include <utility>

namespace caisson::health {

bool Standstill::look(const Evidence& evidence, ReplicaId self, const std::string& log,
                      Position committed, uint64_t now_ms) {
  const bool in_step = std::ranges::any_of(evidence.reports, [&](const Report& report) {
    const LogReport* const said = report.log(log);
    if (said == nullptr) return false;
    if (report.replica != self) return said->leader == report.replica && said->in_step.has(self);
    // A leader of 0.1.1 sends no reports.
    return said->leader == self || evidence.mute.has(said->leader);
  });
  if (std::exchange(committed_, committed) != committed || in_step) since_ms_ = now_ms;
  return now_ms - since_ms_ >= kLatelyMs;
}

}  // namespace caisson::health
