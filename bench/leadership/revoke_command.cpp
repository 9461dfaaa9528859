// SPDX-License-Identifier: BSD-3-Clause
// The command `caisson bench revoke`.
#include <cstdio>

#include "bench/bench_command.hpp"
#include "bench/leadership/revoke_run.hpp"
#include "tools/shared/options.hpp"

namespace caisson::tools {

namespace {

void print_revoke(const bench::RevokeRunResult& result) {
  std::printf("adapter %s, region %s, %u rounds\n", result.adapter.c_str(),
              human_bytes(static_cast<double>(result.options.region_bytes)).c_str(),
              result.options.rounds);
  std::printf("  %-14s %10s %10s %10s   %10s %10s %10s\n", "", "revoke p50", "p99", "max",
              "grant p50", "p99", "max");
  for (const bench::WayToRevoke& way : result.ways) {
    if (!way.why_not.empty()) {
      std::printf("  %-14s %s\n", way.name.c_str(), way.why_not.c_str());
      continue;
    }
    std::printf("  %-14s %10s %10s %10s   %10s %10s %10s\n", way.name.c_str(),
                human_ns(way.revoke.p50_ns).c_str(), human_ns(way.revoke.p99_ns).c_str(),
                human_ns(way.revoke.max_ns).c_str(), human_ns(way.grant.p50_ns).c_str(),
                human_ns(way.grant.p99_ns).c_str(), human_ns(way.grant.max_ns).c_str());
  }
}

Exit run_bench_revoke(const bench::RevokeRunOptions& options, bool json) {
  return play_benchmark(
      json, [&](const auto& progress) { return bench::run_revoke(options, progress); },
      print_revoke);
}

}  // namespace

void add_bench_revoke(Commands& commands, CLI::App& group) {
  auto options = std::make_shared<bench::RevokeRunOptions>();
  bench::RevokeRunOptions& run = *options;
  CLI::App* command = commands.add(
      group, "revoke", "the cost of revoking a writer's rights on an RDMA adapter",
      "  caisson bench revoke --device mlx5_0\n"
      "  caisson bench revoke --address 10.0.0.1 --region-bytes 1GiB --json\n\n"
      "Compares four ways: the rights of the connection, its reset, a memory window, and the\n"
      "registration. After each revocation, a write has to fail. The fabric itself uses the first\n"
      "way, and then the second.\n",
      options, run_bench_revoke);
  command->add_option("--device", run.device,
                      "the adapter, as ibv_devices lists it; the first one if not given");
  command->add_option("--address", run.address,
                      "instead of --device: this machine's address on the RDMA network");
  add_bytes(command, "--region-bytes", run.region_bytes,
            "memory that the writer may write to (64MiB)");
  add_rounds(command, run.rounds, "of each way");
}

}  // namespace caisson::tools
