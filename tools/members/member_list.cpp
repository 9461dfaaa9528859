// SPDX-License-Identifier: BSD-3-Clause
// `member list`: the members of each log, and its health.
#include <cstdio>

#include "tools/members/member_view.hpp"
#include "tools/shared/advice.hpp"
#include "tools/shared/health.hpp"

namespace caisson::tools {

namespace {

// Adds which replicas wait for their application's state. Only such a replica itself reports this.
// The health names a replica that has not answered.
void add_transfers(const std::vector<ReplicaReport>& reports, const std::string& log,
                   SeenView& view) {
  for (size_t i = 0; i < view.members.size(); ++i) {
    const MemberStatus& member = view.members[i];
    if (member.state.empty() || member.state == "in_sync") continue;
    const auto node = std::ranges::find(reports, member.replica, &ReplicaReport::id);
    const LogStatus* const own = node != reports.end() ? node->log(log) : nullptr;
    if (own == nullptr || own->base_wanted == Position{}) continue;
    const Json& said = node->answer["logs"][static_cast<size_t>(own - node->logs.data())];
    view.waiting[member.replica] = *own;
    view.json["members"][i]["base_wanted"] = own->base_wanted.value;
    view.json["members"][i]["state_transfer"] = said.value("state_transfer", Json::object());
  }
}

// Nodes of the cluster that are no members of the log, for example spares and removed replicas.
std::vector<int> outsiders(const Cluster& cluster, const SeenView& view) {
  std::vector<int> outside;
  for (const ClusterReplica& replica : cluster.replicas) {
    if (view.part(replica.id).empty()) outside.push_back(replica.id.value);
  }
  return outside;
}

// The part of the judgement that concerns one log.
health::Health health_of_log(health::Health health, const std::string& log) {
  std::erase_if(health.logs, [&](const health::LogHealth& each) { return each.name != log; });
  std::erase_if(health.troubles,
                [&](const health::Trouble& each) { return !each.log.empty() && each.log != log; });
  if (!health.logs.empty()) health.level = health.logs.front().level;
  return health;
}

// The leader does not know of every trouble, so the judgement has the last word.
void correct_states(const health::LogHealth& judged, SeenView& view) {
  for (size_t i = 0; i < view.members.size(); ++i) {
    MemberStatus& member = view.members[i];
    if (member.state != "in_sync" || std::ranges::count(judged.awaited, member.replica) == 0)
      continue;
    view.json["members"][i]["state"] = member.state = "stalled";
  }
}

Result<Json> list_members(const Cluster& cluster, const std::string& log,
                          std::vector<ReplicaReport>& reports, health::Health& of_cluster,
                          bool json) {
  LogClient client(cluster, log);
  if (const auto reached = client.reach(kCallTimeout); !reached)
    return tl::unexpected(reached.error());
  if (reports.empty()) {
    reports = ask_cluster(cluster);
    of_cluster = health_of(cluster, reports);
  }
  const health::Health health = health_of_log(of_cluster, log);
  auto view = view_of(client, log);
  if (!view) return tl::unexpected(view.error());
  const ReplicaId leader = client.node();
  add_transfers(reports, log, *view);
  for (const health::LogHealth& judged : health.logs) correct_states(judged, *view);
  const std::vector<int> outside = outsiders(cluster, *view);
  view->json["outside"] = outside;
  view->json["leader"] = leader.value;
  view->json["health"] = health_object(health);
  if (json) return view->json;
  print_view(log, *view);
  for (const int id : outside) {
    std::printf("  replica %-3d outside   is no member; to admit it: %s --log %s\n", id,
                command_on(cluster, "member add", ReplicaId{static_cast<uint8_t>(id)}).c_str(),
                log.c_str());
  }
  for (const health::LogHealth& judged : health.logs)
    std::printf("  health %s\n", verdict_text(judged).c_str());
  print_troubles(health.troubles, false);
  return view->json;
}

}  // namespace

Exit run_member_list(const LogChoice& choice, bool json) {
  std::vector<ReplicaReport> reports;
  health::Health health;
  return over_logs(choice, json, [&](const Cluster& cluster, const std::string& log) {
    return list_members(cluster, log, reports, health, json);
  });
}

}  // namespace caisson::tools
