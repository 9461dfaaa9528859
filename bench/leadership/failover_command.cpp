// SPDX-License-Identifier: BSD-3-Clause
// The command `caisson bench failover`.
#include <cinttypes>
#include <cstdio>

#include "bench/bench_command.hpp"
#include "bench/leadership/failover_run.hpp"
#include "bench/leadership/succession_command.hpp"
#include "tools/shared/options.hpp"

namespace caisson::tools {

namespace {

Exit run_bench_failover(const bench::FailoverRunOptions& options, bool json) {
  return play_succession(
      json, options, bench::run_failover, [](const bench::FailoverRunResult& result) {
        print_succession(std::to_string(result.rounds) + " rounds of kill -9 of the leader",
                         result.options.ring_bytes, result.options.poller_priority, result.latency);
        for (const auto& [evidence, count] : result.detected_by) {
          std::printf("  detected by %s: %" PRIu64 "\n", evidence.c_str(), count);
        }
        if (result.options.idle_ms == 0) return;
        std::vector<uint64_t> woken = result.woken_append_ns, next = result.next_append_ns;
        std::printf("  the first append after a pause of %" PRIu64
                    " ms: p50 %s; the next one: %s\n",
                    result.options.idle_ms, human_ns(bench::percentiles_of(woken).p50_ns).c_str(),
                    human_ns(bench::percentiles_of(next).p50_ns).c_str());
      });
}

}  // namespace

void add_bench_failover(Commands& commands, CLI::App& group) {
  auto run = std::make_shared<bench::FailoverRunOptions>();
  CLI::App* command = commands.add(
      group, "failover", "time from kill -9 of the leader to the next acknowledged append",
      "  caisson bench failover --rounds 300 --ring-bytes 256MiB --json\n"
      "  caisson bench failover --rounds 300 --poller-priority 0 --json\n"
      "  caisson bench failover --idle-ms 500\n"
      "  caisson bench failover --persistence disk --dir /var/tmp\n",
      run, run_bench_failover);
  add_rounds(command, run->rounds, "how often");
  add_replicas(command, run->replicas, 2);
  add_bytes(command, "--ring-bytes", run->ring_bytes, "of each replica: a power of two (256MiB)");
  command->add_option("--suspect-after-us", run->suspect_after_us,
                      "silence after which a leader is suspected; 0: the default of nodes");
  command->add_option("--idle-ms", run->idle_ms,
                      "pause of the appends before the leader is killed");
  add_priority(command, run->poller_priority);
  add_media(command, run->media);
  add_place(command, run->directory);
}

}  // namespace caisson::tools
