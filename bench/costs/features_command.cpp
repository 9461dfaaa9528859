// SPDX-License-Identifier: BSD-3-Clause
// The command `caisson bench features`.
#include <cinttypes>
#include <cstdio>

#include "bench/bench_command.hpp"
#include "bench/costs/features_run.hpp"
#include "tools/shared/options.hpp"

namespace caisson::tools {

namespace {

void print_features(const bench::FeaturesRunResult& result) {
  std::printf("%" PRIu64 " B, %u replicas, %u outstanding, persistence %s\n",
              result.options.payload_bytes, result.options.replicas, result.options.inflight,
              result.persistence.c_str());
  const double plain = result.sets.front().median_rate();
  for (const bench::FeatureSet& set : result.sets) {
    std::printf("  %-16s %10s appends/s  %6.1f %%\n", set.name.c_str(),
                human_count(set.median_rate()).c_str(),
                plain > 0 ? 100 * set.median_rate() / plain : 0);
  }
  std::printf("  all of them cost %.1f %% of the throughput\n", 100 * result.cost());
}

Exit run_bench_features(const bench::FeaturesRunOptions& options, bool json) {
  return play_benchmark(
      json, [&](const auto& progress) { return bench::run_features(options, progress); },
      print_features);
}

}  // namespace

void add_bench_features(Commands& commands, CLI::App& group) {
  auto options = std::make_shared<bench::FeaturesRunOptions>();
  bench::FeaturesRunOptions& run = *options;
  CLI::App* command =
      commands.add(group, "features", "the cost of deduplication, durability and views",
                   "  caisson bench features --size 64 --seconds 5\n"
                   "  caisson bench features --inflight 16 --json\n\n"
                   "Compares appends with a stream's identity, acknowledged at 'persisted' and "
                   "bound to a view,\n"
                   "with appends that have none of these. Both go to the same leader, in turns.\n",
                   options, run_bench_features);
  add_replicas(command, run.replicas, 1);
  add_bytes(command, "--size", run.payload_bytes, "payload of an entry (64)");
  command->add_option("--inflight", run.inflight, "appends outstanding")
      ->check(CLI::Range(1, 512))
      ->capture_default_str();
  add_bytes(command, "--ring-bytes", run.ring_bytes, "of each replica: a power of two (64MiB)");
  command->add_option("--seconds", run.seconds, "how long to measure")
      ->check(CLI::Range(0.1, 3600.0))
      ->capture_default_str();
  add_place(command, run.directory);
}

}  // namespace caisson::tools
