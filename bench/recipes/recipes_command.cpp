// SPDX-License-Identifier: BSD-3-Clause
// The command `caisson bench recipes`.
#include "bench/bench_command.hpp"
#include "bench/recipes/recipes_run.hpp"

namespace caisson::tools {

namespace {

void print_recipes_run(const bench::RecipesRunResult& result) {
  const auto row = [](const char* title, const bench::Percentiles& times,
                      const bench::Percentiles& append) {
    std::printf("  %-22sp50 %s, p99 %s; %.2f times an append of %s\n", title,
                human_ns(times.p50_ns).c_str(), human_ns(times.p99_ns).c_str(),
                times.p50_ns / append.p50_ns, human_ns(append.p50_ns).c_str());
  };
  std::printf("values of 64 B under %u keys, persisted on a quorum of 3 replicas of this machine\n",
              result.options.keys);
  row("put, inline poller", result.put, result.append);
  std::printf("  %-22s%s puts/s; %.0f %% of %s appends/s\n", "in batches of 16",
              human_count(result.puts_per_s).c_str(),
              100 * result.puts_per_s / result.appends_per_s,
              human_count(result.appends_per_s).c_str());
  row("put, as a client", result.client_put, result.client_append);
  row("lock, as a client", result.lock, result.client_append);
}

Exit run_bench_recipes(const bench::RecipesRunOptions& options, bool json) {
  return play_benchmark(
      json, [&](const auto& progress) { return bench::run_recipes(options, progress); },
      print_recipes_run);
}

}  // namespace

void add_bench_recipes(Commands& commands, CLI::App& group) {
  auto options = std::make_shared<bench::RecipesRunOptions>();
  CLI::App* command =
      commands.add(group, "recipes", "the key-value map and the lock, beside bare appends",
                   "  caisson bench recipes\n  caisson bench recipes --keys 50000 --json\n",
                   options, run_bench_recipes);
  command->add_option("--seconds", options->seconds, "of each measurement")
      ->check(CLI::Range(0.01, 600.0))
      ->capture_default_str();
  command->add_option("--keys", options->keys, "of the map")
      ->check(CLI::Range(1, 100'000))
      ->capture_default_str();
  add_place(command, options->directory);
}

}  // namespace caisson::tools
