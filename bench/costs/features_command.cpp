// SPDX-License-Identifier: BSD-3-Clause
// The command `caisson bench features`.
#include "bench/bench_command.hpp"
#include "bench/costs/features_run.hpp"

namespace caisson::bench {

void add_bench_features(tools::Commands& commands, CLI::App& group) {
  auto options = std::make_shared<FeaturesRunOptions>();
  FeaturesRunOptions& run = *options;
  CLI::App* command =
      commands.add(group, "features", "the cost of deduplication, durability and views",
                   "  caisson bench features --size 64 --seconds 5\n"
                   "  caisson bench features --inflight 16 --json\n\n"
                   "Compares appends with a stream's identity, acknowledged at 'persisted' and "
                   "bound to a view,\n"
                   "with appends that have none of these. Both go to the same leader, in turns.\n",
                   options, play<run_features, features_text>);
  add_replicas(command, run.replicas, 1);
  tools::add_bytes(command, "--size", run.payload_bytes, "payload of an entry (64)");
  command->add_option("--inflight", run.inflight, "appends outstanding")
      ->check(CLI::Range(1, 512))
      ->capture_default_str();
  tools::add_bytes(command, "--ring-bytes", run.ring_bytes,
                   "of each replica: a power of two (64MiB)");
  add_seconds(command, run.seconds, 0.1, 3600.0, "how long to measure");
  add_place(command, run.directory);
}

}  // namespace caisson::bench
