// SPDX-License-Identifier: BSD-3-Clause
// Shared parts of the `caisson bench` commands. Each command lies beside its measurement.
#pragma once

#include <filesystem>
#include <optional>
#include <string>

#include "bench/harness/media.hpp"
#include "bench/harness/report.hpp"
#include "tools/shared/command.hpp"

namespace caisson::bench {

// Runs `run` and shows its progress, and then prints the result as JSON or as `text` words it.
tools::Exit play_benchmark(bool json,
                           const std::function<Result<tools::Json>(const ShowProgress&)>& run,
                           std::string (*text)(const tools::Json&));
// The same as the action of a command.
template <auto run, auto text, class Options>
tools::Exit play(const Options& options, bool json) {
  return play_benchmark(
      json, [&](const auto& progress) { return run(options, progress); }, text);
}

// Without --samples, all runs write their raw samples to the same place. Each run replaces the
// samples of the one before, so that they do not fill the disk.
std::filesystem::path samples_directory(const std::string& given);

void add_place(CLI::App* command, std::filesystem::path& directory);
void add_persistence(CLI::App* command, PersistenceMode& persistence);
// --tcp and --persistence.
void add_media(CLI::App* command, Media& media);
void add_replicas(CLI::App* command, uint32_t& replicas, int least);
void add_rounds(CLI::App* command, uint32_t& rounds, const std::string& of_what);
void add_seconds(CLI::App* command, double& seconds, double least, double most,
                 const std::string& of_what);
void add_priority(CLI::App* command, std::optional<uint32_t>& priority);
void add_samples(CLI::App* command, std::string& samples);

void add_bench(tools::Commands& commands);  // all of them
void add_bench_append(tools::Commands& commands, CLI::App& group);
void add_bench_archive(tools::Commands& commands, CLI::App& group);
void add_bench_client(tools::Commands& commands, CLI::App& group);
void add_bench_cluster(tools::Commands& commands, CLI::App& group);
void add_bench_failover(tools::Commands& commands, CLI::App& group);
void add_bench_features(tools::Commands& commands, CLI::App& group);
void add_bench_idle(tools::Commands& commands, CLI::App& group);
void add_bench_load(tools::Commands& commands, CLI::App& group);
void add_bench_member(tools::Commands& commands, CLI::App& group);
void add_bench_metrics(tools::Commands& commands, CLI::App& group);
void add_bench_mirrors(tools::Commands& commands, CLI::App& group);
void add_bench_qualify(tools::Commands& commands, CLI::App& group);
void add_bench_reads(tools::Commands& commands, CLI::App& group);
void add_bench_recipes(tools::Commands& commands, CLI::App& group);
void add_bench_revoke(tools::Commands& commands, CLI::App& group);
void add_bench_scan(tools::Commands& commands, CLI::App& group);
void add_bench_store(tools::Commands& commands, CLI::App& group);
void add_bench_tcp(tools::Commands& commands, CLI::App& group);
void add_bench_transfer(tools::Commands& commands, CLI::App& group);

// Runs a command that `bench cluster` starts on its machines. nullopt: this is another command.
std::optional<int> run_bench_host(int argc, const char* const* argv);

}  // namespace caisson::bench
