// SPDX-License-Identifier: BSD-3-Clause
// The command `caisson bench revoke`.
#include "bench/bench_command.hpp"
#include "bench/leadership/revoke_run.hpp"

namespace caisson::bench {

void add_bench_revoke(tools::Commands& commands, CLI::App& group) {
  auto options = std::make_shared<RevokeRunOptions>();
  RevokeRunOptions& run = *options;
  CLI::App* command = commands.add(
      group, "revoke", "the cost of revoking a writer's rights on an RDMA adapter",
      "  caisson bench revoke --device mlx5_0\n"
      "  caisson bench revoke --address 10.0.0.1 --region-bytes 1GiB --json\n\n"
      "Compares four ways: the rights of the connection, its reset, a memory window, and the\n"
      "registration. After each revocation, a write has to fail. The fabric itself uses the first\n"
      "way, and then the second.\n",
      options, play<run_revoke, revoke_text>);
  command->add_option("--device", run.device,
                      "the adapter, as ibv_devices lists it; the first one if not given");
  command->add_option("--address", run.address,
                      "instead of --device: this machine's address on the RDMA network");
  tools::add_bytes(command, "--region-bytes", run.region_bytes,
                   "memory that the writer may write to (64MiB)");
  add_rounds(command, run.rounds, "of each way");
}

}  // namespace caisson::bench
