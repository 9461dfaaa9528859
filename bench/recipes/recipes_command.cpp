// SPDX-License-Identifier: BSD-3-Clause
// The command `caisson bench recipes`.
#include "bench/bench_command.hpp"
#include "bench/recipes/recipes_run.hpp"

namespace caisson::bench {

void add_bench_recipes(tools::Commands& commands, CLI::App& group) {
  auto options = std::make_shared<RecipesRunOptions>();
  CLI::App* command =
      commands.add(group, "recipes", "the key-value map and the lock, beside bare appends",
                   "  caisson bench recipes\n  caisson bench recipes --keys 50000 --json\n",
                   options, play<run_recipes, recipes_text>);
  add_seconds(command, options->seconds, 0.01, 600.0, "of each measurement");
  command->add_option("--keys", options->keys, "of the map")
      ->check(CLI::Range(1, 100'000))
      ->capture_default_str();
  add_place(command, options->directory);
}

}  // namespace caisson::bench
