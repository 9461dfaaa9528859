// SPDX-License-Identifier: BSD-3-Clause
// The command `caisson bench store`.
#include "bench/bench_command.hpp"
#include "bench/store/run.hpp"

namespace caisson::tools {

namespace {

constexpr uint64_t kStateBytesMin = uint64_t{32} << 20;

struct StoreRun {
  bench::StoreRunOptions options;
  bench::StoreCommands commands;
  std::optional<bench::StoreLoad> saving{};
  std::vector<bench::StoreJoin> joins{};
};

Result<StoreRun> run_store(const bench::StoreRunOptions& options,
                           const std::function<void(const std::string&)>& progress) {
  if (options.state_bytes < kStateBytesMin)
    return fail(Code::invalid, "--state-bytes is too small to be timed: give at least 32MiB");
  std::error_code unknown;
  if (options.joins != 0 && space(options.directory, unknown).available / 8 < options.state_bytes)
    return fail(Code::no_space, options.directory.string() +
                                    " has no room for eight times the state: name another --dir, "
                                    "or a smaller --state-bytes");
  bench::StoreCluster cluster{options, progress};
  const auto commands = cluster.open().and_then([&] { return measure_commands(cluster); });
  if (!commands) return tl::unexpected(commands.error());
  StoreRun run{options, *commands};
  if (options.joins == 0) return run;
  const auto saving = grow_state(cluster);
  if (!saving) return tl::unexpected(saving.error());
  run.saving = *saving;
  for (uint8_t id = bench::StoreCluster::kVoters + 1; run.joins.size() < options.joins; ++id) {
    const auto join = measure_join(cluster, ReplicaId{id});
    if (!join) return tl::unexpected(join.error());
    run.joins.push_back(*join);
  }
  return run;
}

nlohmann::ordered_json store_load_json(const bench::StoreLoad& load) {
  return {{"commands", load.latency.count},
          {"failed", load.failed},
          {"latency", latency_json(load.latency)}};
}

nlohmann::ordered_json to_json(const StoreRun& run) {
  auto joins = nlohmann::ordered_json::array();
  for (const bench::StoreJoin& join : run.joins) {
    joins.push_back({{"transfers", join.transfers},
                     {"bytes_per_s", join.bytes_per_s},
                     {"bare_bytes_per_s", join.bare_bytes_per_s},
                     {"further_memory_bytes", join.further_memory_bytes},
                     {"load", store_load_json(join.load)}});
  }
  return {{"benchmark", "store"},
          {"append", latency_json(run.commands.append)},
          {"command", latency_json(run.commands.command)},
          {"appends_per_s", run.commands.appends_per_s},
          {"commands_per_s", run.commands.commands_per_s},
          {"state_bytes", run.options.state_bytes},
          {"unlimited", run.options.unlimited},
          {"saving", run.saving ? store_load_json(*run.saving) : nullptr},
          {"joins", joins}};
}

void print_store_run(const StoreRun& run) {
  const auto print_load = [](const bench::StoreLoad& load) {
    std::printf("  %-16s%lu of 4 KiB, %lu failed; p99 %s, longest %s\n", "commands",
                load.latency.count, load.failed, human_ns(load.latency.p99_ns).c_str(),
                human_ns(load.latency.max_ns).c_str());
  };
  const auto& [append, command, appends_per_s, commands_per_s] = run.commands;
  std::printf("commands of 64 B with an empty apply; 3 replicas with TLS, disks and archives\n");
  std::printf("  %-16sp50 %s, p99 %s; %.2f times an append of %s\n", "one at a time",
              human_ns(command.p50_ns).c_str(), human_ns(command.p99_ns).c_str(),
              command.p50_ns / append.p50_ns, human_ns(append.p50_ns).c_str());
  std::printf("  %-16s%s commands/s; %.0f %% of %s appends/s\n", "pipelined",
              human_count(commands_per_s).c_str(), 100 * commands_per_s / appends_per_s,
              human_count(appends_per_s).c_str());
  if (!run.saving) return;
  std::printf("each replica saves %s\n",
              human_bytes(static_cast<double>(run.options.state_bytes)).c_str());
  print_load(*run.saving);
  for (const bench::StoreJoin& join : run.joins) {
    std::printf("a new member joins, %s\n",
                run.options.unlimited ? "without a limit on the rate" : "at the default rate");
    std::printf("  %-16s%lu, at %s/s; %.0f %% of a bare copy at %s/s\n", "transfers",
                join.transfers, human_bytes(join.bytes_per_s).c_str(),
                100 * join.bytes_per_s / join.bare_bytes_per_s,
                human_bytes(join.bare_bytes_per_s).c_str());
    std::printf("  %-16s%s\n", "further memory",
                human_bytes(static_cast<double>(join.further_memory_bytes)).c_str());
    print_load(join.load);
  }
}

Exit run_bench_store(const bench::StoreRunOptions& options, bool json) {
  return play_benchmark(
      json, [&](const auto& progress) { return run_store(options, progress); }, print_store_run);
}

}  // namespace

void add_bench_store(Commands& commands, CLI::App& group) {
  auto options = std::make_shared<bench::StoreRunOptions>();
  CLI::App* command =
      commands.add(group, "store", "a state machine's commands, and the transfer of its state",
                   "  caisson bench store\n  caisson bench store --unlimited --joins 3 --json\n",
                   options, run_bench_store);
  command->add_option("--seconds", options->seconds, "of each measurement of commands")
      ->check(CLI::Range(0.01, 600.0))
      ->capture_default_str();
  add_bytes(command, "--state-bytes", options->state_bytes, "the size of a snapshot");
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

}  // namespace caisson::tools
