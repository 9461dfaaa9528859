// SPDX-License-Identifier: BSD-3-Clause
// `status`: the health of a cluster, and the answer of each replica.
#include <algorithm>

#include "tools/commands.hpp"
#include "tools/shared/health.hpp"
#include "tools/shared/log_client.hpp"
#include "tools/shared/options.hpp"
#include "tools/shared/status.hpp"

namespace caisson::tools {

namespace {

struct StatusOptions {
  LogChoice choice;
  unsigned replica = 0;
  bool strict = false;
  double timeout_s = kBusyNodeMs / 1000.0;
};

Exit run_status(const StatusOptions& options, bool json) {
  auto cluster = chosen_cluster(options.choice);
  if (!cluster) return report(cluster.error(), json);
  if (options.replica != 0) {
    const auto replica = cluster->replica(ReplicaId{static_cast<uint8_t>(options.replica)});
    if (!replica) return report(replica.error(), json);
    const ClusterReplica only = **replica;
    cluster->replicas = {only};
  }
  if (const auto sound = check_client_files(*cluster); !sound) return report(sound.error(), json);
  const auto reports =
      ask_cluster(*cluster, static_cast<uint64_t>(milliseconds_of(options.timeout_s).count()));
  if (json) {
    print_json(status_object(*cluster, reports));
  } else {
    print_status(*cluster, reports);
  }
  const bool answered =
      std::ranges::any_of(reports, [](const ReplicaReport& one) { return !one.logs.empty(); });
  const bool good = !options.strict || health_of(*cluster, reports).level == health::kGreen;
  return answered && good ? Exit::ok : Exit::unreachable;
}

}  // namespace

void add_status(Commands& commands) {
  auto options = std::make_shared<StatusOptions>();
  CLI::App* command =
      commands.add(commands.app, "status",
                   "print the health, the state of each replica, and the commands that fix it",
                   "  caisson status --dir D\n"
                   "  caisson status --dir D --replica 2 --json\n"
                   "  caisson status --dir D --strict >/dev/null || echo 'needs attention'\n\n"
                   "Exit code 16 if no node answers.\n",
                   options, run_status);
  add_cluster_choice(command, options->choice);
  CLI::Option* const one =
      command->add_option("--replica", options->replica, "ask only this replica")
          ->check(CLI::Range(1, 63));
  command->add_flag("--strict", options->strict, "exit code 16 also unless the health is green")
      ->excludes(one);
  add_timeout(command, options->timeout_s,
              "how long to wait for a node that the others still hear");
}

}  // namespace caisson::tools
