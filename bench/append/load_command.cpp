// SPDX-License-Identifier: BSD-3-Clause
// The command `caisson bench load`.
#include "bench/append/load_run.hpp"
#include "bench/bench_command.hpp"

namespace caisson::bench {

void add_bench_load(tools::Commands& commands, CLI::App& group) {
  auto options = std::make_shared<LoadRunOptions>();
  LoadRunOptions& run = *options;
  CLI::App* command = commands.add(
      group, "load",
      "throughput and latency under an offered load of 10 % to 300 % of the capacity",
      "  caisson bench load --size 64 --seconds 2\n"
      "  caisson bench load --percents 50,100,300 --json\n\n"
      "First the run finds the capacity. Then it offers appends at fixed times, at percentages of\n"
      "that capacity. Latency counts from the time when an append was due. An append that finds\n"
      "4096 others waiting is dropped.\n",
      options, play<run_load, load_text>);
  command->add_option("--percents", run.percents, "of the capacity, in this order")
      ->delimiter(',')
      ->check(CLI::Range(1, 1000));
  add_seconds(command, run.seconds, 0.01, 3600.0, "how long each load is offered");
  add_replicas(command, run.replicas, 1);
  tools::add_bytes(command, "--size", run.payload_bytes, "payload of an entry (64)");
  tools::add_bytes(command, "--ring-bytes", run.ring_bytes,
                   "of each replica: a power of two (64MiB)");
  add_place(command, run.directory);
}

}  // namespace caisson::bench
