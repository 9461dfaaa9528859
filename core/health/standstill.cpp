// SPDX-License-Identifier: BSD-3-Clause
#include "core/health/standstill.hpp"

#include <utility>

namespace caisson::health {

const LogReport* newest_lead(const Evidence& evidence, const std::string& log) {
  const LogReport* newest = nullptr;
  for (const Report& report : evidence.reports) {
    const LogReport* const said = report.log(log);
    if (said == nullptr || said->leader != report.replica) continue;
    if (newest == nullptr || said->term > newest->term) newest = said;
  }
  return newest;
}

bool Standstill::look(const Evidence& evidence, ReplicaId self, const std::string& log,
                      Position committed, uint64_t now_ms) {
  const LogReport* const lead = newest_lead(evidence, log);
  const bool in_step = lead != nullptr && (lead->leader == self || lead->in_step.has(self));
  if (std::exchange(committed_, committed) != committed || in_step) since_ms_ = now_ms;
  return now_ms - since_ms_ >= kLatelyMs;
}

}  // namespace caisson::health
