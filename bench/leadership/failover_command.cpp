// SPDX-License-Identifier: BSD-3-Clause
// The command `caisson bench failover`.
#include "bench/bench_command.hpp"
#include "bench/leadership/succession.hpp"

namespace caisson::bench {

void add_bench_failover(tools::Commands& commands, CLI::App& group) {
  auto run = std::make_shared<SuccessionOptions>();
  CLI::App* command = commands.add(
      group, "failover", "time from kill -9 of the leader to the next acknowledged append",
      "  caisson bench failover --rounds 300 --ring-bytes 256MiB --json\n"
      "  caisson bench failover --rounds 300 --poller-priority 0 --json\n"
      "  caisson bench failover --idle-ms 500\n"
      "  caisson bench failover --persistence disk --dir /var/tmp\n",
      run, play<run_failover, succession_text>);
  add_rounds(command, run->rounds, "how often");
  add_replicas(command, run->replicas, 2);
  tools::add_bytes(command, "--ring-bytes", run->ring_bytes,
                   "of each replica: a power of two (256MiB)");
  command->add_option("--suspect-after-us", run->suspect_after_us,
                      "silence after which a leader is suspected; 0: the default of nodes");
  command->add_option("--idle-ms", run->idle_ms,
                      "pause of the appends before the leader is killed");
  add_priority(command, run->poller_priority);
  add_media(command, run->media);
  add_place(command, run->directory);
}

}  // namespace caisson::bench
