// SPDX-License-Identifier: BSD-3-Clause
// The command `caisson bench transfer`.
#include "bench/bench_command.hpp"
#include "bench/leadership/succession_command.hpp"
#include "bench/leadership/transfer_run.hpp"
#include "tools/shared/options.hpp"

namespace caisson::tools {

namespace {

Exit run_bench_transfer(const bench::TransferRunOptions& options, bool json) {
  return play_succession(
      json, options, bench::run_transfer, [](const bench::TransferRunResult& result) {
        print_succession(std::to_string(result.latencies_ns.size()) + " transfers of the lead",
                         result.options.ring_bytes, result.options.poller_priority, result.latency);
      });
}

}  // namespace

void add_bench_transfer(Commands& commands, CLI::App& group) {
  auto options = std::make_shared<bench::TransferRunOptions>();
  bench::TransferRunOptions& run = *options;
  CLI::App* command = commands.add(
      group, "transfer", "time from handing over the lead to the next acknowledged append",
      "  caisson bench transfer --rounds 100 --json\n"
      "  caisson bench transfer --rounds 100 --poller-priority 0\n",
      options, run_bench_transfer);
  add_rounds(command, run.rounds, "how often");
  add_replicas(command, run.replicas, 2);
  add_bytes(command, "--ring-bytes", run.ring_bytes, "of each replica: a power of two (256MiB)");
  add_priority(command, run.poller_priority);
  add_media(command, run.media);
  add_place(command, run.directory);
}

}  // namespace caisson::tools
