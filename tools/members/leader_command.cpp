// SPDX-License-Identifier: BSD-3-Clause
// `leader show` and `leader transfer`.
#include <cstdio>
#include <thread>

#include "base/text.hpp"
#include "tools/commands.hpp"
#include "tools/members/member_change.hpp"
#include "tools/shared/advice.hpp"
#include "tools/shared/command.hpp"

namespace caisson::tools {

namespace {

constexpr std::chrono::milliseconds kHandOverPause{20};

struct TransferOptions {
  LogChoice choice;
  unsigned to = 0;
  double timeout_s = 10;
};

Exit run_show(const LogChoice& choice, bool json) {
  return over_logs(choice, json,
                   [&](const Cluster& cluster, const std::string& log) -> Result<Json> {
                     const auto reached = LogClient(cluster, log).reach(kCallTimeout);
                     if (!reached) return tl::unexpected(reached.error());
                     const unsigned leader = reached->node.value;
                     if (!json) std::printf("log %s: replica %u\n", log.c_str(), leader);
                     return Json{{"leader", leader}};
                   });
}

Error no_vote(const Cluster& cluster, const std::string& log, ReplicaId id) {
  return {Code::not_found, formatted("log '{}': replica {} has no vote; see {}", log, id,
                                     command_on(cluster, "member list"))};
}

// Checks every chosen log first, so that no lead moves if another one cannot.
Result<void> expect_votes(const LogChoice& choice, ReplicaId id, Clock::duration patience) {
  const auto cluster = chosen_cluster(choice);
  if (!cluster) return tl::unexpected(cluster.error());
  const auto logs = chosen_logs(*cluster, choice.log);
  if (!logs) return tl::unexpected(logs.error());
  for (const std::string& log : *logs) {
    if (choice.log.empty() && !(*cluster->log(log))->lives_on(id)) continue;
    const auto view = leaders_view(*cluster, log, patience);
    if (!view) return tl::unexpected(view.error());
    const std::string part = view->part(id);
    if (part != "voter" && part != "leaving") return tl::unexpected(no_vote(*cluster, log, id));
  }
  return {};
}

Exit run_transfer(const TransferOptions& options, bool json) {
  const ReplicaId to = id_of(options.to);
  const auto patience = milliseconds_of(options.timeout_s);
  if (const auto votes = expect_votes(options.choice, to, patience); !votes) {
    return report(votes.error(), json);
  }
  return over_logs(options.choice, json,
                   [&](const Cluster& cluster, const std::string& log) -> Result<Json> {
                     if (!(*cluster.log(log))->lives_on(to)) return Json{{"leader", nullptr}};
                     const auto moved = transfer_lead(cluster, log, to, Clock::now() + patience);
                     if (!moved) return tl::unexpected(moved.error());
                     if (!json)
                       std::printf("log %s: replica %u leads\n", log.c_str(), unsigned{to.value});
                     return Json{{"leader", to.value}};
                   });
}

}  // namespace

Result<void> transfer_lead(const Cluster& cluster, const std::string& log, ReplicaId to,
                           Clock::time_point deadline) {
  Error last{Code::timed_out, formatted("log '{}': the lead was not taken over. If replica {} is "
                                        "paused, it may still take it when it goes on",
                                        log, to)};
  LogClient client(cluster, log);
  while (Clock::now() < deadline) {
    const auto leader = client.reach(deadline - Clock::now());
    if (!leader) return tl::unexpected(leader.error());
    if (leader->node == to) return {};
    const auto done = client.call<protocol::Done>(protocol::HandOver{0, to});
    if (!done && done.error().code == Code::denied) return tl::unexpected(done.error());
    if (done && done->code == Code::not_found) {
      return tl::unexpected(no_vote(cluster, log, to));
    }
    if (done && done->code != Code::ok) {
      last.message = formatted("log '{}': replica {} is not up to date, or does not answer ({})",
                               log, to, name(done->code));
    }
    std::this_thread::sleep_for(kHandOverPause);
  }
  return tl::unexpected(last);
}

void add_leader(Commands& commands) {
  CLI::App* group = commands.app.add_subcommand("leader", "the leaders of the logs");
  group->require_subcommand(1);

  auto show = std::make_shared<LogChoice>();
  CLI::App* command = commands.add(*group, "show", "print the leader of each log",
                                   "  caisson leader show --dir D\n", show, run_show);
  add_choice(command, *show);

  auto transfer = std::make_shared<TransferOptions>();
  command = commands.add(*group, "transfer", "make another replica the leader",
                         "  caisson leader transfer --dir D --to 2\n\n"
                         "Appends wait for about as long as a failover takes; none is lost.\n",
                         transfer, run_transfer);
  add_choice(command, transfer->choice);
  add_replica(command, "--to", transfer->to, "the new leader");
  add_timeout(command, transfer->timeout_s, "how long to try for each log");
}

}  // namespace caisson::tools
