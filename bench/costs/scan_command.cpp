// SPDX-License-Identifier: BSD-3-Clause
// The command `caisson bench scan`.
#include "bench/bench_command.hpp"
#include "bench/costs/scan_run.hpp"

namespace caisson::bench {

void add_bench_scan(tools::Commands& commands, CLI::App& group) {
  auto run = std::make_shared<ScanRunOptions>();
  CLI::App* command = commands.add(
      group, "scan", "speed of the recovery scan against the bare checksum",
      "  caisson bench scan --size 64 --ring-bytes 256MiB\n", run, play<run_scan, scan_text>);
  tools::add_bytes(command, "--size", run->payload_bytes, "payload of an entry (64)");
  tools::add_bytes(command, "--ring-bytes", run->ring_bytes, "a power of two (256MiB)");
  add_place(command, run->directory);
}

}  // namespace caisson::bench
