// SPDX-License-Identifier: BSD-3-Clause
#include "tools/shared/lost_memory.hpp"

#include <algorithm>
#include <cstdio>

#include "base/text.hpp"
#include "core/health/report.hpp"
#include "tools/shared/advice.hpp"
#include "tools/shared/lost_regions.hpp"

namespace caisson::tools {

namespace {

bool poisoned(const LogStatus& status) { return status.poison.poisoned; }

// The commands that replace the region of one log and move its remains away. If `log` is empty,
// there are no remains to move.
std::vector<std::string> replacement(const Cluster& cluster,
                                     const std::vector<ReplicaReport>& reports, ReplicaId id,
                                     const std::string& log) {
  if (log.empty()) return replace_commands(cluster, reports, id);
  const std::filesystem::path data = cluster.data(id);
  return replace_commands(cluster, reports, id, log,
                          {data / "logs" / log, data.parent_path() / (log + "-lost")});
}

// True if the replica lacks entries that it had acknowledged, and a leader can repair it.
bool damaged(const LogStatus& status) {
  const auto trouble = health::withdrawal_of({}, status);
  return trouble && has_cause(*trouble, health::kDamaged);
}

// A voter that can take over the lead; 0: there is none.
ReplicaId next_leader(const std::vector<ReplicaReport>& reports, const std::string& log) {
  const ReplicaId leader = leader_of(reports, log);
  const auto members = newest_view(reports, log).members;
  for (const ReplicaReport& report : reports) {
    const LogStatus* const status = report.log(log);
    if (leader.value == 0 || status == nullptr || report.state != "running") continue;
    if (report.id == leader || status->role != "follower") continue;
    const bool votes = std::ranges::any_of(members, [&](const MemberStatus& member) {
      return member.replica == report.id && member.part == "voter";
    });
    if (votes) return report.id;
  }
  return {};
}

}  // namespace

bool sound_quorum(const Cluster& cluster, const std::vector<ReplicaReport>& reports,
                  const std::string& log) {
  const ViewStatus view = newest_view(reports, log);
  size_t sound = 0;
  for (const MemberStatus& member : view.members) {
    const std::string& part = member.part;
    if (part != "voter" && part != "leaving" && part != "outgoing") continue;
    for (const ReplicaReport& report : reports) {
      const LogStatus* const status = report.log(log);
      if (report.id != member.replica || status == nullptr) continue;
      sound += health::withdrawal_of(report.id, *status) || report.state == "stopped" ? 0 : 1;
    }
  }
  const size_t quorum = std::max(view.commit_quorum, view.election_quorum);
  return sound >= (quorum != 0 ? quorum : cluster.replicas.size() / 2 + 1);
}

std::string keep_copies(const Cluster& cluster, const std::vector<ReplicaReport>& reports,
                        const std::string& harmed, bool save) {
  std::string text = "too few other replicas are sound: do not stop replica " + harmed +
                     ", and remove no region file\n";
  const bool all_run = std::none_of(reports.begin(), reports.end(), [](const ReplicaReport& each) {
    return each.state == "dead" || each.state == "unknown";
  });
  if (!all_run) {
    text += "  start the others first";
    text += cluster.node ? "\n" : ":\n" + command_lines({command_on(cluster, "cluster start")});
  }
  if (!save) return text;
  return text + (all_run ? "  save" : "  if that fails, save") +
         " the log while its processes run:\n" + command_lines({rescue_command(cluster)});
}

void print_memory(const Cluster& cluster, const std::vector<ReplicaReport>& reports,
                  const std::string& log) {
  const bool others_go_on = sound_quorum(cluster, reports, log);
  std::string all_harmed;
  bool any_deleted = false;
  for (const ReplicaReport& report : reports) {
    const LogStatus* const status = report.log(log);
    if (status == nullptr || !poisoned(*status)) continue;
    const bool deleted = status->poison.deleted;
    const std::string what = deleted
                                 ? "'s region was deleted while it runs"
                                 : formatted(" is poisoned: its region lost the page at byte {}",
                                             status->poison.at_byte);
    std::printf("  replica %u%s, and takes part in nothing\n", unsigned{report.id.value},
                what.c_str());
    if (others_go_on) {
      std::printf(
          "  the log goes on without it; start it again with an empty region:\n%s",
          command_lines(replacement(cluster, reports, report.id, deleted ? "" : log)).c_str());
    }
    all_harmed += (all_harmed.empty() ? "" : ", ") + std::to_string(report.id.value);
    any_deleted |= deleted;
  }
  if (!all_harmed.empty() && !others_go_on) {
    std::printf("  %s", keep_copies(cluster, reports, all_harmed, any_deleted).c_str());
  }
}

void print_damage(const Cluster& cluster, const std::vector<ReplicaReport>& reports,
                  const std::string& log) {
  bool any = false;
  for (const ReplicaReport& report : reports) {
    const LogStatus* const status = report.log(log);
    if (status == nullptr || !damaged(*status)) continue;
    std::printf(
        "  replica %u is damaged: it lacks entries that it had acknowledged, and has no vote "
        "until a leader has copied them\n",
        unsigned{report.id.value});
    any = true;
  }
  if (!any) return;
  if (const ReplicaId next = next_leader(reports, log); next.value != 0) {
    const std::string transfer =
        formatted("{} --to {} --log {}", command_on(cluster, "leader transfer"), next, log);
    std::printf("  if that takes more than a few seconds, let another replica lead:\n%s",
                command_lines({transfer}).c_str());
    return;
  }
  if (leader_of(reports, log).value != 0) {
    std::printf("  its leader repairs it; stop no replica until then\n");
    return;
  }
  if (std::ranges::all_of(reports,
                          [&](const ReplicaReport& one) { return one.log(log) != nullptr; })) {
    std::printf(
        "  the replicas repair each other within seconds. If that fails, stop the one that has "
        "committed most, and let it go on alone (caisson member recover)\n");
    return;
  }
  std::printf("  start the other replicas, so that one of them can lead%s",
              cluster.node ? "\n" : ":\n");
  if (!cluster.node) {
    std::printf("%s", command_lines({command_on(cluster, "cluster start")}).c_str());
  }
}

std::string lost_replica_advice(const Cluster& cluster, ReplicaId id) {
  const auto reports = ask_cluster(cluster);
  std::string moved;
  for (const ClusterLog& log : cluster.logs) {
    if (!log.lives_on(id)) continue;
    if (!sound_quorum(cluster, reports, log.name)) {
      return "\n  too few other replicas are sound: remove no region file, and stop no process. "
             "The next steps are in the output of\n    " +
             command_on(cluster, "cluster status");
    }
    std::error_code error;
    const auto region = cluster.data(id) / "logs" / log.name / "region";
    if (std::filesystem::exists(region, error)) moved = log.name;
  }
  // With several logs, it is unknown here which region is lost. The error of the node names it.
  if (!moved.empty() && cluster.logs.size() > 1) return "";
  return "\n  the other replicas are sound; start this one with an empty region:\n" +
         command_lines(replacement(cluster, reports, id, moved));
}

}  // namespace caisson::tools
