// SPDX-License-Identifier: BSD-3-Clause
// The command `caisson bench idle`.
#include <cstdio>

#include "bench/bench_command.hpp"
#include "bench/costs/idle_run.hpp"

namespace caisson::tools {

namespace {

Exit run_bench_idle(const bench::IdleRunOptions& options, bool json) {
  return play_benchmark(
      json, [&](const auto& progress) { return bench::run_idle(options, progress); },
      [](const bench::IdleRunResult& result) {
        std::printf(
            "%u idle nodes take %.2f %% of one processor together; "
            "their wake-ups alone take %.2f %%\n",
            result.options.replicas, 100 * result.sum(), 100 * result.floor);
      });
}

}  // namespace

void add_bench_idle(Commands& commands, CLI::App& group) {
  auto run = std::make_shared<bench::IdleRunOptions>();
  CLI::App* command = commands.add(group, "idle", "processor time of nodes that have nothing to do",
                                   "  caisson bench idle --seconds 10\n"
                                   "  caisson bench idle --persistence disk --dir /var/tmp\n",
                                   run, run_bench_idle);
  add_replicas(command, run->replicas, 1);
  command->add_option("--seconds", run->seconds, "how long they are measured")
      ->check(CLI::Range(0.1, 3600.0))
      ->capture_default_str();
  command->add_flag("--watched", run->watched, "a client keeps a subscription and Events open");
  add_media(command, run->media);
  add_place(command, run->directory);
}

}  // namespace caisson::tools
