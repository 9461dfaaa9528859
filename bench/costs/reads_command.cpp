// SPDX-License-Identifier: BSD-3-Clause
// The command `caisson bench reads`.
#include "bench/bench_command.hpp"
#include "bench/costs/reads_run.hpp"

namespace caisson::bench {

void add_bench_reads(tools::Commands& commands, CLI::App& group) {
  auto options = std::make_shared<ReadsRunOptions>();
  ReadsRunOptions& run = *options;
  CLI::App* command =
      commands.add(group, "reads", "the cost of each kind of read, beside a stale read",
                   "  caisson bench reads --rounds 10000\n"
                   "  caisson bench reads --size 4096 --json\n\n"
                   "Measures stale, session and linearizable reads, and subscriptions, on the "
                   "leader and then on\n"
                   "a follower. The linearizable ones use a one-sided proof, the leader, or the "
                   "log. This process\n"
                   "runs the replica that reads; the others are processes of their own.\n",
                   options, play<run_reads, reads_text>);
  command->add_option("--rounds", run.rounds, "reads of each kind")
      ->check(CLI::Range(1, 1'000'000))
      ->capture_default_str();
  add_replicas(command, run.replicas, 1);
  tools::add_bytes(command, "--size", run.payload_bytes, "payload of an entry (64)");
  tools::add_bytes(command, "--ring-bytes", run.ring_bytes,
                   "of each replica: a power of two (64MiB)");
  add_place(command, run.directory);
}

}  // namespace caisson::bench
