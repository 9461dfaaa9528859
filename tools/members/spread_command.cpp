// SPDX-License-Identifier: BSD-3-Clause
// `leader spread`, and `standby return`, which spreads the leaders over the old voters.
#include "base/text.hpp"
#include "tools/commands.hpp"
#include "tools/members/member_change.hpp"
#include "tools/shared/advice.hpp"

namespace caisson::tools {

namespace {

struct ReturnOptions : ChangeOptions {
  std::vector<unsigned> voters;
};

// A lead moves if another voter that is in step has at least two fewer, or if `shunned` has it.
Result<Json> spread_leaders(const Cluster& cluster, ReplicaId shunned, double timeout_s) {
  const auto reports = ask_cluster(cluster);
  std::map<ReplicaId, size_t> leads{{shunned, 2 * config::kLogsMax + 2}};
  for (const ClusterLog& log : cluster.logs) ++leads[leader_of(reports, log.name)];
  Json all = Json::array();
  for (const ClusterLog& log : cluster.logs) {
    const ReplicaId from = leader_of(reports, log.name);
    if (from == ReplicaId{})
      return fail(Code::no_quorum, formatted("log '{}' has no leader; see {}", log.name,
                                             command_on(cluster, "status")));
    ReplicaId to = from;
    --leads[from];
    for (const MemberStatus& member : view_of_leader(reports, log.name).members) {
      const bool able =
          member.part == "voter" && member.state == "in_sync" && !member.suspected.value_or(false);
      if (able && leads[member.replica] < leads[to]) to = member.replica;
    }
    ++leads[to];
    const auto moved = to == from ? Result<void>()
                                  : transfer_lead(cluster, log.name, to,
                                                  Clock::now() + milliseconds_of(timeout_s));
    if (!moved) return tl::unexpected(moved.error());
    all.push_back({{"log", log.name}, {"leader", to.value}});
  }
  return all;
}

Exit report_leaders(const Result<Json>& logs, bool json) {
  if (!logs) return report(logs.error(), json);
  std::string text;
  for (const Json& log : *logs)
    text += formatted("log {}: replica {} leads\n", log["log"].get<std::string>(),
                      log["leader"].get<unsigned>());
  json ? print_json({{"ok", true}, {"logs", *logs}}) : print_text(text);
  return Exit::ok;
}

Exit run_spread(const ChangeOptions& options, bool json) {
  return report_leaders(chosen_cluster(options.choice).and_then([&](const Cluster& cluster) {
    return spread_leaders(cluster, {}, options.timeout_s);
  }),
                        json);
}

// Each step may be repeated, so the whole may be.
Result<Json> return_home(const ReturnOptions& options, bool quiet) {
  const auto cluster = chosen_cluster(options.choice);
  const auto standby =
      cluster.and_then([&](const Cluster& it) { return it.replica(id_of(options.replica)); });
  if (!standby) return tl::unexpected(standby.error());
  std::vector<unsigned> voters = options.voters;
  for (const ClusterReplica& each : cluster->replicas) {
    if (options.voters.empty() && !each.spare && &each != *standby) voters.push_back(each.id.value);
  }
  ReturnOptions step = options;
  for (const unsigned id : voters) {
    step.replica = id;
    const auto added = add_to_logs(step, quiet);
    if (added) continue;
    if (added.error().code != Code::not_found) return tl::unexpected(added.error());
    return fail(Code::not_found,
                formatted("replica {} is not back: start it with caisson node --readmit, or name "
                          "the others with --voters. Then repeat this command",
                          id));
  }
  step = options;
  step.standby = step.fewer_voters = true;
  return spread_leaders(*cluster, id_of(options.replica), options.timeout_s)
      .and_then([&](const Json& leaders) {
        return remove_from_logs(step, quiet)
            .and_then([&](const Json&) { return add_to_logs(step, quiet); })
            .map([&](const Json&) { return leaders; });
      });
}

Exit run_return(const ReturnOptions& options, bool json) {
  const Exit exit = report_leaders(return_home(options, json), json);
  if (exit == Exit::ok && !json)
    print_text(formatted(
        "replica {} is a standby again. Decide about the lost entries: caisson salvage list {}\n",
        options.replica, options.choice.option()));
  return exit;
}

}  // namespace

void add_spread(Commands& commands) {
  const auto spread = std::make_shared<ChangeOptions>();
  CLI::App* command = commands.add(
      *commands.app.get_subcommand("leader"), "spread", "let each voter lead about as many logs",
      "  caisson leader spread --config client.toml\n", spread, run_spread);
  add_cluster_choice(command, spread->choice);
  add_timeout(command, spread->timeout_s, "how long to try for each log");

  const auto back = std::make_shared<ReturnOptions>();
  command = commands.add(*commands.app.get_subcommand("standby"), "return",
                         "after a takeover: give votes and lead back to the old voters",
                         "  caisson standby return --config client.toml --replica 4\n\n"
                         "First start each old voter with caisson node --readmit. If this command "
                         "is interrupted, repeat it.\n",
                         back, run_return);
  add_cluster_choice(command, back->choice);
  command
      ->add_option("--replica", back->replica,
                   "the one that has taken over, and becomes a standby again")
      ->required()
      ->check(CLI::Range(1, 63));
  command->add_option("--voters", back->voters, "with commas; else all that have voted before")
      ->delimiter(',')
      ->allow_extra_args(false)
      ->check(CLI::Range(1, 63));
  add_timeout(command, back->timeout_s, "how long to wait for each log");
}

}  // namespace caisson::tools
