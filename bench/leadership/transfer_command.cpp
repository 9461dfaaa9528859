// SPDX-License-Identifier: BSD-3-Clause
// The command `caisson bench transfer`.
#include "bench/bench_command.hpp"
#include "bench/leadership/succession.hpp"

namespace caisson::bench {

void add_bench_transfer(tools::Commands& commands, CLI::App& group) {
  auto options = std::make_shared<SuccessionOptions>();
  SuccessionOptions& run = *options;
  run.rounds = 100;
  CLI::App* command = commands.add(
      group, "transfer", "time from handing over the lead to the next acknowledged append",
      "  caisson bench transfer --rounds 100 --json\n"
      "  caisson bench transfer --rounds 100 --poller-priority 0\n",
      options, play<run_transfer, succession_text>);
  add_rounds(command, run.rounds, "how often");
  add_replicas(command, run.replicas, 2);
  tools::add_bytes(command, "--ring-bytes", run.ring_bytes,
                   "of each replica: a power of two (256MiB)");
  add_priority(command, run.poller_priority);
  add_media(command, run.media);
  add_place(command, run.directory);
}

}  // namespace caisson::bench
