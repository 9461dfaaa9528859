// SPDX-License-Identifier: BSD-3-Clause
// The command `caisson bench client`.
#include <cinttypes>

#include "bench/bench_command.hpp"
#include "bench/client/client_run.hpp"
#include "tools/shared/options.hpp"

namespace caisson::tools {

namespace {

void print_small_appends(const bench::ClientRunResult& result) {
  std::printf("64 B through a client, persisted on a quorum of 3 replicas of this machine\n");
  std::printf("  one at a time     p50 %s, p99 %s\n", human_ns(result.append.p50_ns).c_str(),
              human_ns(result.append.p99_ns).c_str());
  const auto beside = [&](const char* title, const bench::Percentiles& peer) {
    std::printf("    %-16sp50 %s; an append takes %.2f times as long\n", title,
                human_ns(peer.p50_ns).c_str(), result.append.p50_ns / peer.p50_ns);
  };
  beside("TLS round trip", result.tls);
  if (result.redis) {
    beside("Redis", *result.redis);
  } else {
    std::printf("    Redis           not measured; see --redis\n");
  }
  std::printf("  pipelined         %s appends/s, %.0f %% of an inline leader's %s\n",
              human_count(result.pipelined_per_s).c_str(),
              100 * result.pipelined_per_s / result.embedded_per_s,
              human_count(result.embedded_per_s).c_str());
}

void print_large_appends(const bench::ClientRunResult& result) {
  std::printf("64 KiB through a client\n");
  std::printf("  pipelined         %.2f GB/s, %.0f %% of a bare TLS stream's %.2f GB/s\n",
              result.large_bytes_per_s / 1e9,
              100 * result.large_bytes_per_s / result.tls_bytes_per_s,
              result.tls_bytes_per_s / 1e9);
}

void print_crowd(const bench::ClientRunResult& result) {
  std::printf("64 B through many clients, whose key exchange is %s\n", result.tls_group.c_str());
  std::printf("  %-18s%s appends/s, no error; the slowest gets %.0f %% of the mean\n",
              (std::to_string(result.options.clients) + " clients").c_str(),
              human_count(result.crowd.appends_per_s).c_str(), 100 * result.crowd.slowest_of_mean);
  std::printf("    leader killed   the longest append takes %s; %" PRIu64
              " entries are there once and in order\n",
              human_ns(result.crowd.failover_s * 1e9).c_str(), result.crowd.verified);
}

void print_client_run(const bench::ClientRunResult& result) {
  if (result.options.has("small")) print_small_appends(result);
  if (result.options.has("large")) print_large_appends(result);
  if (result.options.has("crowd")) print_crowd(result);
}

Exit run_bench_client(const bench::ClientRunOptions& options, bool json) {
  return play_benchmark(
      json, [&](const auto& progress) { return bench::run_client(options, progress); },
      print_client_run);
}

}  // namespace

void add_bench_client(Commands& commands, CLI::App& group) {
  auto options = std::make_shared<bench::ClientRunOptions>();
  CLI::App* command = commands.add(
      group, "client", "appends through the client library: one, pipelined, and of many clients",
      "  caisson bench client --redis /usr/bin/redis-server\n"
      "  caisson bench client --clients 100 --history H.jsonl     records the kill of the leader\n",
      options, run_bench_client);
  command
      ->add_option("--seconds", options->seconds,
                   "of each measurement; many clients take four times as long")
      ->check(CLI::Range(0.1, 600.0))
      ->capture_default_str();
  command->add_option("--clients", options->clients, "at once")
      ->check(CLI::Range(1, 4000))
      ->capture_default_str();
  command->add_option("--only", options->only, "one part: 64 B, 64 KiB, or many clients")
      ->check(CLI::IsMember({"small", "large", "crowd"}));
  command->add_option("--redis", options->redis, "the program redis-server, to measure it, too")
      ->check(CLI::ExistingFile);
  add_history(command, options->history);
  add_place(command, options->directory);
}

}  // namespace caisson::tools
