// SPDX-License-Identifier: BSD-3-Clause
// The command `caisson bench client`.
#include "bench/bench_command.hpp"
#include "bench/client/client_run.hpp"
#include "tools/shared/options.hpp"

namespace caisson::bench {

void add_bench_client(tools::Commands& commands, CLI::App& group) {
  auto options = std::make_shared<ClientRunOptions>();
  CLI::App* command = commands.add(
      group, "client", "appends through the client library: one, pipelined, and of many clients",
      "  caisson bench client --redis /usr/bin/redis-server\n"
      "  caisson bench client --clients 100 --history H.jsonl     records the kill of the leader\n",
      options, play<run_client, client_text>);
  add_seconds(command, options->seconds, 0.1, 600.0,
              "of each measurement; many clients take four times as long");
  command->add_option("--clients", options->clients, "at once")
      ->check(CLI::Range(1, 4000))
      ->capture_default_str();
  command->add_option("--only", options->only, "one part: 64 B, 64 KiB, or many clients")
      ->check(CLI::IsMember({"small", "large", "crowd"}));
  command->add_option("--redis", options->redis, "the program redis-server, to measure it, too")
      ->check(CLI::ExistingFile);
  tools::add_history(command, options->history);
  add_place(command, options->directory);
}

}  // namespace caisson::bench
