// SPDX-License-Identifier: BSD-3-Clause
// `member may-stop`: waits until every log can go on without one node.
#include <cstdio>
#include <thread>

#include "base/text.hpp"
#include "tools/commands.hpp"
#include "tools/shared/health.hpp"
#include "tools/shared/log_client.hpp"
#include "tools/shared/options.hpp"
#include "tools/shared/waiting.hpp"

namespace caisson::tools {

namespace {

struct MayStopOptions {
  LogChoice choice;
  unsigned replica = 0;
  double timeout_s = 60;
};

constexpr std::chrono::milliseconds kMayStopLookEvery{50};
constexpr std::chrono::milliseconds kMayStopLookEveryMax{1'000};

Exit say_may_stop(ReplicaId node, const health::Health& health, bool json) {
  if (json) {
    print_json({{"ok", true}, {"replica", node.value}, {"health", health_object(health)}});
  } else {
    std::printf("replica %u may stop: every log goes on without it\n", unsigned{node.value});
  }
  return Exit::ok;
}

Exit run_may_stop(const MayStopOptions& options, bool json) {
  const auto cluster = chosen_cluster(options.choice);
  if (!cluster) return report(cluster.error(), json);
  const ReplicaId node{static_cast<uint8_t>(options.replica)};
  if (const auto known = cluster->replica(node); !known) return report(known.error(), json);
  if (const auto sound = check_client_files(*cluster); !sound) return report(sound.error(), json);
  Progress progress(json);
  const auto started = Clock::now();
  for (;;) {
    const auto evidence = evidence_of(*cluster, ask_cluster(*cluster), health::InStep::now);
    const health::Health health = health::judge(evidence);
    auto answer = health::may_stop(evidence, health, node);
    if (answer || answer.error().code != Code::no_quorum ||
        Clock::now() - started >= milliseconds_of(options.timeout_s)) {
      progress.clear();
      if (answer) return say_may_stop(node, health, json);
      Error error{answer.error().code == Code::no_quorum ? Code::timed_out : answer.error().code,
                  formatted("do not stop replica {}: {}", node, answer.error().message)};
      for (const health::Trouble& trouble : health.troubles)
        error.message += "\n  " + health::text_of(trouble);
      return report(error, json);
    }
    if (progress.due()) progress.show(answer.error().message + " …");
    std::this_thread::sleep_for(
        next_pause(Clock::now() - started, kMayStopLookEvery, kMayStopLookEveryMax));
  }
}

}  // namespace

void add_may_stop(Commands& commands) {
  auto options = std::make_shared<MayStopOptions>();
  CLI::App* command = commands.add(
      *commands.app.get_subcommand("member"), "may-stop",
      "wait until every log can go on without a node",
      "  caisson member may-stop --config client.toml --replica 2 && ssh beta systemctl restart "
      "caisson@node\n\n"
      "It changes nothing and reserves nothing, so restart one node at a time.\n"
      "Exit code 7 if the time passes first, and 21 if a log needs all of its voters.\n",
      options, run_may_stop);
  add_cluster_choice(command, options->choice);
  command->add_option("--replica", options->replica, "the node that is to stop")
      ->required()
      ->check(CLI::Range(1, 63));
  add_timeout(command, options->timeout_s, "how long to wait");
}

}  // namespace caisson::tools
