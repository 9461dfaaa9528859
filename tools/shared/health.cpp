// SPDX-License-Identifier: BSD-3-Clause
#include "tools/shared/health.hpp"

#include <cstdio>

#include "base/text.hpp"
#include "core/client/status_json.hpp"

namespace caisson::tools {

namespace {

// A node that does not answer this command may still report to its peers.
void add_hearsay(const std::vector<ReplicaReport>& reports, health::Evidence& evidence) {
  for (const ReplicaReport& report : reports) {
    if (!report.node.health) continue;
    for (const health::Trouble& trouble : report.node.health->troubles) {
      const auto asked = std::ranges::find(reports, trouble.replica, &ReplicaReport::id);
      if (asked != reports.end() && asked->answer.is_null() && health::is_own(trouble))
        evidence.hearsay.push_back(trouble);
    }
  }
}

}  // namespace

health::Evidence evidence_of(const Cluster& cluster, const std::vector<ReplicaReport>& reports,
                             health::InStep in_step) {
  health::Evidence evidence;
  for (const ClusterLog& log : cluster.logs) evidence.logs.push_back(log.name);
  for (const ReplicaReport& report : reports) {
    if (report.serves_no_clients) {
      evidence.mute.add(report.id);
    } else if (report.answer.is_null()) {
      evidence.unanswered[report.id] =
          report.state == "stopped" ? "a signal has frozen its process: continue it (SIGCONT)"
                                    : report.problem;
    } else {
      monitoring::NodeStatus node = report.node;
      node.logs = report.logs;
      evidence.reports.push_back(health::report_of(node, in_step));
      // The node that has described the cluster may lack some logs.
      for (const LogStatus& log : report.logs) {
        if (std::ranges::count(evidence.logs, log.name) == 0) evidence.logs.push_back(log.name);
      }
    }
  }
  add_hearsay(reports, evidence);
  return evidence;
}

health::Health health_of(const Cluster& cluster, const std::vector<ReplicaReport>& reports) {
  const bool one_of_several = reports.size() == 1 && reports.front().node.peers.size() > 1;
  if (one_of_several && reports.front().node.health) return *reports.front().node.health;
  return health::judge(evidence_of(cluster, reports));
}

bool is_settling(const health::Health& health) {
  return std::ranges::any_of(health.troubles, [](const health::Trouble& trouble) {
    const auto& causes = {health::kBehind,   health::kCutOff,   health::kControlLink,
                          health::kDataPath, health::kSmallMtu, health::kFetching};
    return std::ranges::any_of(
        causes, [&](const health::Cause& cause) { return health::has_cause(trouble, cause); });
  });
}

Json health_object(const health::Health& health) { return Json::parse(client::json_of(health)); }

std::string verdict_text(const health::LogHealth& log) {
  if (!log.takes_appends) return log.level + ": takes no appends";
  if (log.level == health::kRed) return log.level + ": takes appends, but has a grave trouble";
  return formatted("{}: takes appends, and survives {}", log.level,
                   log.survives == 0   ? "no further failure"
                   : log.survives == 1 ? "1 failure"
                                       : formatted("{} failures", log.survives));
}

void print_troubles(const std::vector<health::Trouble>& troubles, bool advised) {
  for (health::Trouble trouble : troubles) {
    if (advised && (health::is_grave(trouble) || health::has_cause(trouble, health::kDamaged)))
      trouble.cure.clear();
    std::printf("  [%s] %s\n", trouble.cause.c_str(), health::text_of(trouble).c_str());
  }
}

}  // namespace caisson::tools
