// SPDX-License-Identifier: BSD-3-Clause
// The command `caisson bench metrics`.
#include "bench/bench_command.hpp"
#include "bench/costs/metrics_run.hpp"
#include "core/config/config.hpp"

namespace caisson::bench {

void add_bench_metrics(tools::Commands& commands, CLI::App& group) {
  auto options = std::make_shared<MetricsRunOptions>();
  CLI::App* command =
      commands.add(group, "metrics", "the rate of appends while the metrics are read",
                   "  caisson bench metrics\n"
                   "  caisson bench metrics --logs 256 --ring-bytes 1MiB --json\n",
                   options, play<run_metrics, metrics_text>);
  add_place(command, options->directory);
  add_media(command, options->media);
  add_replicas(command, options->replicas, 1);
  command->add_option("--logs", options->logs, "how many; only the first one gets appends")
      ->check(CLI::Range(size_t{1}, config::kLogsMax))
      ->capture_default_str();
  tools::add_bytes(command, "--ring-bytes", options->ring_bytes,
                   "of each log: a power of two (16MiB)");
  command->add_option("--every-ms", options->every_ms, "the time between two reads")
      ->check(CLI::Range(10, 60'000))
      ->capture_default_str();
  add_rounds(command, options->rounds, "each has that time once with a read, and once without");
}

}  // namespace caisson::bench
