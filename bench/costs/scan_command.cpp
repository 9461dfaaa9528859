// SPDX-License-Identifier: BSD-3-Clause
// The command `caisson bench scan`.
#include <cinttypes>
#include <cstdio>

#include "bench/bench_command.hpp"
#include "bench/costs/scan_run.hpp"
#include "tools/shared/options.hpp"

namespace caisson::tools {

namespace {

Exit run_bench_scan(const bench::ScanRunOptions& options, bool json) {
  return play_benchmark(
      json, [&](const auto&) { return bench::run_scan(options); },
      [&](const bench::ScanRunResult& result) {
        std::printf("scan of %" PRIu64 " entries of %" PRIu64
                    " B: %s/s; the bare checksum of the same bytes: "
                    "%s/s; ratio %.2f\n",
                    result.entries, options.payload_bytes,
                    human_bytes(result.scan_bytes_per_s).c_str(),
                    human_bytes(result.checksum_bytes_per_s).c_str(), result.ratio());
      });
}

}  // namespace

void add_bench_scan(Commands& commands, CLI::App& group) {
  auto run = std::make_shared<bench::ScanRunOptions>();
  CLI::App* command =
      commands.add(group, "scan", "speed of the recovery scan against the bare checksum",
                   "  caisson bench scan --size 64 --ring-bytes 256MiB\n", run, run_bench_scan);
  add_bytes(command, "--size", run->payload_bytes, "payload of an entry (64)");
  add_bytes(command, "--ring-bytes", run->ring_bytes, "a power of two (256MiB)");
  add_place(command, run->directory);
}

}  // namespace caisson::tools
