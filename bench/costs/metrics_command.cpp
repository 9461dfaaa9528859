// SPDX-License-Identifier: BSD-3-Clause
// The command `caisson bench metrics`.
#include <cstdio>

#include "base/text.hpp"
#include "bench/bench_command.hpp"
#include "bench/costs/metrics_run.hpp"
#include "core/config/config.hpp"

namespace caisson::tools {

namespace {

void print_metrics_run(const bench::MetricsRunResult& result) {
  const std::string text = formatted(
      "replicas: {}, logs: {}; the metrics of each replica are read every {} ms\n"
      "  64 B, pipelined: {:.0f} appends/s, unread {:.0f}\n"
      "  median ratio of {} rounds: {:.1f} % (quartiles {:.1f} and {:.1f})\n"
      "  one read at the leader: {} of processor time, for {}\n",
      result.options.replicas, result.options.logs, result.options.every_ms, result.rate,
      result.rate_unread, result.options.rounds, 100 * result.ratio_at(0.5),
      100 * result.ratio_at(0.25), 100 * result.ratio_at(0.75), human_ns(result.read.p50_ns),
      human_bytes(static_cast<double>(result.text_bytes)));
  std::fputs(text.c_str(), stdout);
}

Exit run_bench_metrics(const bench::MetricsRunOptions& options, bool json) {
  return play_benchmark(
      json, [&](const auto& progress) { return bench::run_metrics(options, progress); },
      print_metrics_run);
}

}  // namespace

void add_bench_metrics(Commands& commands, CLI::App& group) {
  auto options = std::make_shared<bench::MetricsRunOptions>();
  CLI::App* command =
      commands.add(group, "metrics", "the rate of appends while the metrics are read",
                   "  caisson bench metrics\n"
                   "  caisson bench metrics --logs 256 --ring-bytes 1MiB --json\n",
                   options, run_bench_metrics);
  add_place(command, options->directory);
  add_media(command, options->media);
  add_replicas(command, options->replicas, 1);
  command->add_option("--logs", options->logs, "how many; only the first one gets appends")
      ->check(CLI::Range(size_t{1}, engine::kLogsMax))
      ->capture_default_str();
  add_bytes(command, "--ring-bytes", options->ring_bytes, "of each log: a power of two (16MiB)");
  command->add_option("--every-ms", options->every_ms, "the time between two reads")
      ->check(CLI::Range(10, 60'000))
      ->capture_default_str();
  add_rounds(command, options->rounds, "each has that time once with a read, and once without");
}

}  // namespace caisson::tools
