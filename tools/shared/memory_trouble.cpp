// SPDX-License-Identifier: BSD-3-Clause
#include "tools/shared/memory_trouble.hpp"

#include <algorithm>

#include "base/text.hpp"
#include "core/health/report.hpp"
#include "tools/shared/advice.hpp"
#include "tools/shared/lost_memory.hpp"

namespace caisson::tools {

namespace {

// The commands that bring the replica back and keep its entries. While too few others are sound
// there are none, because this replica may hold the last copy.
std::string come_back(const Cluster& cluster, const std::vector<ReplicaReport>& all, ReplicaId id,
                      const std::string& log) {
  if (!sound_quorum(cluster, all, log)) {
    return keep_copies(cluster, all, std::to_string(id.value), true);
  }
  const std::filesystem::path home = cluster.data(id) / "logs" / log;
  return "Start it again with an empty region:\n" +
         command_lines(replace_commands(cluster, all, id, log, {home, home.string() + ".older"}));
}

bool withdrawn_for(const LogStatus& log, const health::Cause& cause) {
  const auto trouble = health::withdrawal_of({}, log);
  return trouble && has_cause(*trouble, cause);
}

}  // namespace

bool in_memory_trouble(const ReplicaReport& report) {
  return std::any_of(report.logs.begin(), report.logs.end(), [](const LogStatus& log) {
    return withdrawn_for(log, health::kAmnesia) || withdrawn_for(log, health::kDiverged);
  });
}

std::optional<MemoryTrouble> memory_trouble(const Cluster& cluster,
                                            const std::vector<ReplicaReport>& all,
                                            const ReplicaReport& report) {
  const std::string who = formatted("replica {}", report.id);
  for (const LogStatus& log : report.logs) {
    if (withdrawn_for(log, health::kAmnesia)) {
      return MemoryTrouble{
          "amnesia",
          "log " + log.name + ": the data of " + who +
              " are older than the other replicas remember, so it takes part in nothing. " +
              come_back(cluster, all, report.id, log.name),
          Code::amnesia};
    }
    if (!withdrawn_for(log, health::kDiverged)) continue;
    const std::string from = std::to_string(log.contradiction->from.value);
    const std::string through = std::to_string(log.contradiction->through.value);
    return MemoryTrouble{
        "diverged",
        formatted("log {0}: acknowledged entries {1} to {2} are only at {3}, and the log goes on "
                  "without them. Save them: {4} --log {0} --from {1} --to {2} --frame length32 > "
                  "FILE; append those that are still needed, with the same --frame. {5}",
                  log.name, from, through, who, command_on(cluster, "read", report.id),
                  come_back(cluster, all, report.id, log.name)),
        Code::damaged};
  }
  return std::nullopt;
}

}  // namespace caisson::tools
