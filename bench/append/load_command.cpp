// SPDX-License-Identifier: BSD-3-Clause
// The command `caisson bench load`.
#include <cinttypes>
#include <cstdio>

#include "bench/append/load_run.hpp"
#include "bench/bench_command.hpp"
#include "tools/shared/options.hpp"

namespace caisson::tools {

namespace {

void print_loads(const bench::LoadRunResult& result) {
  std::printf("%" PRIu64 " B, %u replicas, capacity %s appends/s, persistence %s\n",
              result.options.payload_bytes, result.options.replicas,
              human_count(result.capacity_per_s).c_str(), result.persistence.c_str());
  std::printf("  %8s %12s %12s %12s %10s %10s %10s\n", "offered", "offered/s", "taken/s", "shed",
              "p50", "p99", "max");
  for (const bench::OfferedLoad& load : result.loads) {
    std::printf("  %6u %% %12s %12s %12s %10s %10s %10s\n", load.percent,
                human_count(load.offered_per_s()).c_str(), human_count(load.taken_per_s()).c_str(),
                human_count(static_cast<double>(load.shed)).c_str(),
                human_ns(load.latency.p50_ns).c_str(), human_ns(load.latency.p99_ns).c_str(),
                human_ns(load.latency.max_ns).c_str());
  }
  std::printf("  at and above the capacity never less than %.0f %% of it is taken\n",
              100 * result.plateau());
}

Exit run_bench_load(const bench::LoadRunOptions& options, bool json) {
  return play_benchmark(
      json, [&](const auto& progress) { return bench::run_load(options, progress); }, print_loads);
}

}  // namespace

void add_bench_load(Commands& commands, CLI::App& group) {
  auto options = std::make_shared<bench::LoadRunOptions>();
  bench::LoadRunOptions& run = *options;
  CLI::App* command = commands.add(
      group, "load",
      "throughput and latency under an offered load of 10 % to 300 % of the capacity",
      "  caisson bench load --size 64 --seconds 2\n"
      "  caisson bench load --percents 50,100,300 --json\n\n"
      "First the run finds the capacity. Then it offers appends at fixed times, at percentages of\n"
      "that capacity. Latency counts from the time when an append was due. An append that finds\n"
      "4096 others waiting is dropped.\n",
      options, run_bench_load);
  command->add_option("--percents", run.percents, "of the capacity, in this order")
      ->delimiter(',')
      ->check(CLI::Range(1, 1000));
  command->add_option("--seconds", run.seconds, "how long each load is offered")
      ->check(CLI::Range(0.01, 3600.0))
      ->capture_default_str();
  add_replicas(command, run.replicas, 1);
  add_bytes(command, "--size", run.payload_bytes, "payload of an entry (64)");
  add_bytes(command, "--ring-bytes", run.ring_bytes, "of each replica: a power of two (64MiB)");
  add_place(command, run.directory);
}

}  // namespace caisson::tools
