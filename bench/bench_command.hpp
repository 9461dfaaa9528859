// SPDX-License-Identifier: BSD-3-Clause
// Shared parts of the `caisson bench` commands. Each command lies beside its measurement.
#pragma once

#include <filesystem>
#include <optional>
#include <string>

#include "bench/harness/media.hpp"
#include "bench/harness/samples.hpp"
#include "tools/shared/command.hpp"

namespace caisson::tools {

// Runs `run` and shows its progress, and then prints the result by `print` or as JSON.
template <class Run, class Print>
Exit play_benchmark(bool json, const Run& run, const Print& print) {
  Progress progress(json);
  const auto result = run([&](const std::string& line) {
    if (progress.due()) progress.show(line);
  });
  progress.clear();
  if (!result) return report(result.error(), json);
  if (json) {
    print_json(to_json(*result));
  } else {
    print(*result);
  }
  return Exit::ok;
}

// Without --samples, all runs write their raw samples to the same place. Each run replaces the
// samples of the one before, so that they do not fill the disk.
std::filesystem::path samples_directory(const std::string& given);

// Prints how long it took until a replica led again. `did`: what ended the old lead, and how often.
void print_succession(const std::string& did, uint64_t ring_bytes,
                      const std::optional<uint32_t>& priority, const bench::Percentiles& latency);

void add_place(CLI::App* command, std::filesystem::path& directory);
void add_persistence(CLI::App* command, PersistenceMode& persistence);
// --tcp and --persistence.
void add_media(CLI::App* command, bench::Media& media);
void add_replicas(CLI::App* command, uint32_t& replicas, int least);
void add_rounds(CLI::App* command, uint32_t& rounds, const std::string& of_what);
void add_priority(CLI::App* command, std::optional<uint32_t>& priority);
void add_samples(CLI::App* command, std::string& samples);

void add_bench(Commands& commands);  // all of them
void add_bench_append(Commands& commands, CLI::App& group);
void add_bench_archive(Commands& commands, CLI::App& group);
void add_bench_client(Commands& commands, CLI::App& group);
void add_bench_cluster(Commands& commands, CLI::App& group);
void add_bench_failover(Commands& commands, CLI::App& group);
void add_bench_features(Commands& commands, CLI::App& group);
void add_bench_idle(Commands& commands, CLI::App& group);
void add_bench_load(Commands& commands, CLI::App& group);
void add_bench_member(Commands& commands, CLI::App& group);
void add_bench_metrics(Commands& commands, CLI::App& group);
void add_bench_mirrors(Commands& commands, CLI::App& group);
void add_bench_qualify(Commands& commands, CLI::App& group);
void add_bench_reads(Commands& commands, CLI::App& group);
void add_bench_recipes(Commands& commands, CLI::App& group);
void add_bench_revoke(Commands& commands, CLI::App& group);
void add_bench_scan(Commands& commands, CLI::App& group);
void add_bench_store(Commands& commands, CLI::App& group);
void add_bench_tcp(Commands& commands, CLI::App& group);
void add_bench_transfer(Commands& commands, CLI::App& group);

// Runs a command that `bench cluster` starts on its machines. nullopt: this is another command.
std::optional<int> run_bench_host(int argc, const char* const* argv);

}  // namespace caisson::tools
