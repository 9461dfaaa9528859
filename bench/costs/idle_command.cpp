// SPDX-License-Identifier: BSD-3-Clause
// The command `caisson bench idle`.
#include "bench/bench_command.hpp"
#include "bench/costs/idle_run.hpp"

namespace caisson::bench {

void add_bench_idle(tools::Commands& commands, CLI::App& group) {
  auto run = std::make_shared<IdleRunOptions>();
  CLI::App* command = commands.add(group, "idle", "processor time of nodes that have nothing to do",
                                   "  caisson bench idle --seconds 10\n"
                                   "  caisson bench idle --persistence disk --dir /var/tmp\n",
                                   run, play<run_idle, idle_text>);
  add_replicas(command, run->replicas, 1);
  add_seconds(command, run->seconds, 0.1, 3600.0, "how long they are measured");
  command->add_flag("--watched", run->watched, "a client keeps a subscription and Events open");
  add_media(command, run->media);
  add_place(command, run->directory);
}

}  // namespace caisson::bench
