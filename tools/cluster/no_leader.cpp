// SPDX-License-Identifier: BSD-3-Clause
#include "tools/cluster/no_leader.hpp"

#include <algorithm>

#include "base/text.hpp"
#include "core/health/report.hpp"
#include "tools/shared/advice.hpp"
#include "tools/shared/certificates.hpp"
#include "tools/shared/log_client.hpp"

namespace caisson::tools {

namespace {

// A replica with an empty region knows no view until it is admitted.
bool waits_to_be_admitted(const LogStatus& status) { return status.view.value == 0; }

std::string obstacle(const Cluster& cluster, const ReplicaReport& report, const LogStatus* status) {
  if (!report.problem.empty()) return report.problem;
  if (report.state != "running") return report.state;
  if (!report.node.differences.empty()) {
    const monitoring::DifferenceStatus& first = report.node.differences.front();
    return formatted(
        "it refuses replica {}, which has another {}; for the values and the remedy run {}",
        first.replica, first.key, command_on(cluster, "status"));
  }
  if (status == nullptr) return "does not have this log";
  if (const auto trouble = health::withdrawal_of(report.id, *status)) {
    const std::string what = trouble->what.substr(formatted("replica {}", report.id).size());
    if (what.starts_with(": ")) return what.substr(2);
    return "it" + what + "; for the remedy run " + command_on(cluster, "status");
  }
  if (waits_to_be_admitted(*status)) return "its region is empty, and it waits to be admitted";
  return "";
}

// The replicas whose votes elect a leader, and how many votes are needed, by the newest view that
// any replica knows.
struct Electorate {
  ReplicaSet voters;
  size_t needed = 0;
  bool founding = true;  // no leader has served yet, as far as is known
};

Electorate electorate_of(const Cluster& cluster, const std::vector<ReplicaReport>& reports,
                         const std::string& log) {
  Electorate found;
  for (const ClusterReplica& replica : cluster.replicas) {
    if (!replica.spare) found.voters.add(replica.id);
  }
  uint64_t newest = 0;
  for (const ReplicaReport& report : reports) {
    const LogStatus* const status = report.log(log);
    const uint64_t view = status != nullptr ? status->view.value : 0;
    if (status != nullptr && status->marks.committed > client::kCommittedAtFounding)
      found.founding = false;
    if (view <= newest) continue;
    newest = view;
    found = {{}, status->members.election_quorum, found.founding};
    for (const MemberStatus& member : status->members.members) {
      const std::string& part = member.part;
      if (part == "voter" || part == "leaving" || part == "outgoing")
        found.voters.add(member.replica);
    }
  }
  return found;
}

}  // namespace

std::string why_no_leader(const Cluster& cluster, const std::vector<ReplicaReport>& reports,
                          const std::string& log) {
  const Electorate electorate = electorate_of(cluster, reports, log);
  std::string text;
  size_t able = 0, empty = 0;
  ReplicaId survivor;
  for (const ReplicaReport& report : reports) {
    if (!electorate.voters.has(report.id)) continue;
    const LogStatus* const status = report.log(log);
    const std::string what = obstacle(cluster, report, status);
    if (status != nullptr && waits_to_be_admitted(*status)) ++empty;
    if (what.empty()) {
      ++able;
      survivor = report.id;
      continue;
    }
    text += formatted("\n  replica {}: {}", report.id, what);
  }
  const std::string ending = ending_advice(cluster, ending_certificates(cluster, reports));
  if (!ending.empty()) return text + "\n" + ending;
  if (able != 0 && able < electorate.needed && able + empty >= electorate.needed) {
    text +=
        "\nToo few replicas still have their regions to elect a leader. If the lost regions will "
        "not come back, let a survivor go on alone:\n" +
        command_lines({stop_command(cluster, survivor),
                       files_command(cluster, "member recover", survivor) + " --i-accept-loss",
                       start_command(cluster, survivor)});
  } else if (electorate.founding && able < static_cast<size_t>(electorate.voters.count())) {
    text += formatted("\n{}", client::kFoundingRule);
  }
  return text;
}

}  // namespace caisson::tools
