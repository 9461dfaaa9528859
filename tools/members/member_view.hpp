// SPDX-License-Identifier: BSD-3-Clause
// The members of a log, as the commands `member` and `leader` ask for them and print them.
#pragma once

#include <algorithm>
#include <map>

#include "tools/shared/log_client.hpp"
#include "tools/shared/options.hpp"
#include "tools/shared/status.hpp"

namespace caisson::tools {

// A log's view, as its leader knows it.
struct SeenView : ViewStatus {
  Json json;                               // as the node has sent it, for --json
  std::map<ReplicaId, LogStatus> waiting;  // members that wait for their application's state
  // Empty: the replica is no member.
  MemberStatus of(ReplicaId id) const {
    const auto found = std::ranges::find(members, id, &MemberStatus::replica);
    return found != members.end() ? *found : MemberStatus{};
  }
  // Those that are away count, too.
  uint32_t voters() const {
    return static_cast<uint32_t>(std::ranges::count_if(
        members, [](const MemberStatus& member) { return member.part == "voter" || member.away; }));
  }
  std::string part(ReplicaId id) const { return of(id).part; }
  std::string state(ReplicaId id) const { return of(id).state; }
};

struct SeenLog {
  LogStatus status;
  Json json;
};

Result<SeenLog> log_of(LogClient& link, const std::string& log);
Result<SeenView> view_of(LogClient& link, const std::string& log);
Result<SeenView> leaders_view(const Cluster& cluster, const std::string& log,
                              Clock::duration patience);
void print_view(const std::string& log, const SeenView& view);

// The options that choose a cluster and one or all of its logs, and one that names a replica.
void add_choice(CLI::App* command, LogChoice& choice);
void add_replica(CLI::App* command, const char* option, unsigned& replica, const char* what);

// The log with the given name, or all logs.
Result<std::vector<std::string>> chosen_logs(const Cluster& cluster, const std::string& name);

// Calls visit(cluster, log) for the chosen log, or for all. `visit` returns an object with the
// result, or an error that ends the loop.
template <class Visit>
Exit over_logs(const LogChoice& choice, bool json, Visit&& visit) {
  const auto cluster = chosen_cluster(choice);
  if (!cluster) return report(cluster.error(), json);
  const auto logs = chosen_logs(*cluster, choice.log);
  if (!logs) return report(logs.error(), json);
  Json all = Json::array();
  for (const std::string& log : *logs) {
    Result<Json> one = visit(*cluster, log);
    if (!one) return report(one.error(), json);
    (*one)["log"] = log;
    all.push_back(std::move(*one));
  }
  if (json) print_json({{"ok", true}, {"logs", std::move(all)}});
  return Exit::ok;
}

// `member list`, in member_list.cpp.
Exit run_member_list(const LogChoice& choice, bool json);

}  // namespace caisson::tools
