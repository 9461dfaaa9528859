// SPDX-License-Identifier: BSD-3-Clause
// `caisson bench store`: commands beside bare appends, and new members that fetch a large state.
#pragma once

#include <memory>
#include <vector>

#include "bench/harness/bench_cluster.hpp"
#include "bench/harness/peer_processes.hpp"
#include "bench/harness/report.hpp"
#include "bench/store/node.hpp"

namespace caisson::bench {

struct StoreRunOptions {
  std::filesystem::path directory = "/var/tmp";
  double seconds = 5;  // of each measurement of commands
  uint64_t state_bytes = 2'000'000'000;
  uint32_t joins = 1;
  bool unlimited = false;
};

Result<Json> run_store(const StoreRunOptions& options, const ShowProgress& progress);
std::string store_text(const Json& result);

// Three voters with TCP, TLS, disks and archives. This process is replica 1, and leads.
struct StoreCluster {
  static constexpr uint8_t kVoters = 3;

  Result<void> open();
  Result<tools::Spawned> start(ReplicaId id, PeerProcesses& among) const;
  const tools::Cluster& layout() const { return cluster->layout(); }

  const StoreRunOptions options;
  const ShowProgress& progress;
  std::unique_ptr<BenchCluster> cluster{};
  PeerProcesses followers{};
  std::vector<pid_t> voters{getpid()};
  SizedMachine machine{};
  std::unique_ptr<recipes::Store> store{};
  Log* bare = nullptr;
};

// The parts of a run. Each returns its fields of the result.
Result<Json> measure_commands(StoreCluster& cluster);
// Every voter saves a snapshot of the full size, and the log is trimmed.
Result<Json> grow_state(StoreCluster& cluster);
// The spare `id` becomes a voter, and is removed again.
Result<Json> measure_join(StoreCluster& cluster, ReplicaId id);

}  // namespace caisson::bench
