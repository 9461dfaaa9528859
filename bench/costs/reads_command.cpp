// SPDX-License-Identifier: BSD-3-Clause
// The command `caisson bench reads`.
#include <cinttypes>
#include <cstdio>

#include "bench/bench_command.hpp"
#include "bench/costs/reads_run.hpp"
#include "tools/shared/options.hpp"

namespace caisson::tools {

namespace {

void print_reads(const bench::ReadsRunResult& result) {
  std::printf("%" PRIu64 " B, %u replicas, %" PRIu64 " reads each, persistence %s\n",
              result.options.payload_bytes, result.options.replicas, result.options.rounds,
              result.persistence.c_str());
  std::printf("  %-10s %-26s %10s %10s %10s %14s\n", "", "", "p50", "p99", "max", "of a stale one");
  for (const bench::WayToRead& way : result.ways) {
    std::printf("  %-10s %-26s %10s %10s %10s %13.1fx\n", way.role.c_str(), way.name.c_str(),
                human_ns(way.latency.p50_ns).c_str(), human_ns(way.latency.p99_ns).c_str(),
                human_ns(way.latency.max_ns).c_str(), way.ratio_p50);
  }
}

Exit run_bench_reads(const bench::ReadsRunOptions& options, bool json) {
  return play_benchmark(
      json, [&](const auto& progress) { return bench::run_reads(options, progress); }, print_reads);
}

}  // namespace

void add_bench_reads(Commands& commands, CLI::App& group) {
  auto options = std::make_shared<bench::ReadsRunOptions>();
  bench::ReadsRunOptions& run = *options;
  CLI::App* command =
      commands.add(group, "reads", "the cost of each kind of read, beside a stale read",
                   "  caisson bench reads --rounds 10000\n"
                   "  caisson bench reads --size 4096 --json\n\n"
                   "Measures stale, session and linearizable reads, and subscriptions, on the "
                   "leader and then on\n"
                   "a follower. The linearizable ones use a one-sided proof, the leader, or the "
                   "log. This process\n"
                   "runs the replica that reads; the others are processes of their own.\n",
                   options, run_bench_reads);
  command->add_option("--rounds", run.rounds, "reads of each kind")
      ->check(CLI::Range(1, 1'000'000))
      ->capture_default_str();
  add_replicas(command, run.replicas, 1);
  add_bytes(command, "--size", run.payload_bytes, "payload of an entry (64)");
  add_bytes(command, "--ring-bytes", run.ring_bytes, "of each replica: a power of two (64MiB)");
  add_place(command, run.directory);
}

}  // namespace caisson::tools
