// SPDX-License-Identifier: BSD-3-Clause
// The command `caisson bench store`.
#include "bench/bench_command.hpp"
#include "bench/store/run.hpp"

namespace caisson::bench {

void add_bench_store(tools::Commands& commands, CLI::App& group) {
  auto options = std::make_shared<StoreRunOptions>();
  CLI::App* command =
      commands.add(group, "store", "a state machine's commands, and the transfer of its state",
                   "  caisson bench store\n  caisson bench store --unlimited --joins 3 --json\n",
                   options, play<run_store, store_text>);
  add_seconds(command, options->seconds, 0.01, 600.0, "of each measurement of commands");
  tools::add_bytes(command, "--state-bytes", options->state_bytes, "the size of a snapshot");
  command->add_option("--joins", options->joins, "new members, one after the other")
      ->check(CLI::Range(0, 9))
      ->capture_default_str();
  command->add_flag("--unlimited", options->unlimited, "lifts the limit on the rate of a transfer");
  command
      ->add_option_function<std::string>(
          "--dir", [options](const std::string& given) { options->directory = given; },
          "on a disk; the cluster is made there")
      ->default_str(options->directory);
}

}  // namespace caisson::bench
