// SPDX-License-Identifier: BSD-3-Clause
#include "bench/bench_command.hpp"

#include "tools/shared/bench_program.hpp"

namespace caisson::bench {

tools::Exit play_benchmark(bool json,
                           const std::function<Result<tools::Json>(const ShowProgress&)>& run,
                           std::string (*text)(const tools::Json&)) {
  tools::Progress progress(json);
  const auto result = run([&](const std::string& line) {
    if (progress.due()) progress.show(line);
  });
  progress.clear();
  if (!result) return tools::report(result.error(), json);
  if (json) {
    tools::print_json(*result);
  } else {
    tools::print_text(text(*result));
  }
  return tools::Exit::ok;
}

void add_bench(tools::Commands& commands) {
  CLI::App* group = tools::add_bench_group(commands);
  add_bench_append(commands, *group);
  add_bench_tcp(commands, *group);
  add_bench_archive(commands, *group);
  add_bench_client(commands, *group);
  add_bench_cluster(commands, *group);
  add_bench_qualify(commands, *group);
  add_bench_failover(commands, *group);
  add_bench_idle(commands, *group);
  add_bench_scan(commands, *group);
  add_bench_features(commands, *group);
  add_bench_load(commands, *group);
  add_bench_recipes(commands, *group);
  add_bench_store(commands, *group);
  add_bench_member(commands, *group);
  add_bench_metrics(commands, *group);
  add_bench_mirrors(commands, *group);
  add_bench_reads(commands, *group);
  add_bench_revoke(commands, *group);
  add_bench_transfer(commands, *group);
}

}  // namespace caisson::bench
