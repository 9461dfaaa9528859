// SPDX-License-Identifier: BSD-3-Clause
// `caisson bench store`: commands beside bare appends, and new members that fetch a large state.
#pragma once

#include <functional>

#include "bench/harness/peer_processes.hpp"
#include "bench/harness/samples.hpp"
#include "bench/harness/scratch_directory.hpp"
#include "bench/store/node.hpp"
#include "tools/shared/cluster.hpp"

namespace caisson::bench {

struct StoreRunOptions {
  std::filesystem::path directory = "/var/tmp";
  double seconds = 5;  // of each measurement of commands
  uint64_t state_bytes = 2'000'000'000;
  uint32_t joins = 1;
  bool unlimited = false;
};

// Three voters with TCP, TLS, disks and archives. This process is replica 1, and leads.
struct StoreCluster {
  static constexpr uint8_t kVoters = 3;

  Result<void> open();
  Result<tools::Spawned> start(ReplicaId id, PeerProcesses& among) const;

  const StoreRunOptions options;
  const std::function<void(const std::string&)> progress;
  ScratchDirectory scratch{options.directory, "caisson-store"};
  tools::Cluster layout{};
  PeerProcesses followers{};
  std::vector<pid_t> voters{getpid()};
  SizedMachine machine{};
  std::unique_ptr<recipes::Store> store{};
  Log* bare = nullptr;
};

struct StoreCommands {
  Percentiles append, command;  // one at a time
  double appends_per_s = 0, commands_per_s = 0;
};
Result<StoreCommands> measure_commands(StoreCluster& cluster);

// One writer of commands of 4 KiB, which never pauses.
struct StoreLoad {
  Percentiles latency;
  uint64_t failed = 0;
};
// Every voter saves a snapshot of the full size, and the log is trimmed.
Result<StoreLoad> grow_state(StoreCluster& cluster);

struct StoreJoin {
  uint64_t transfers = 0;
  double bytes_per_s = 0;
  double bare_bytes_per_s = 0;        // under the same load
  uint64_t further_memory_bytes = 0;  // the most that a process has gained, beyond its rings
  StoreLoad load;
};
// The spare `id` becomes a voter, and is removed again.
Result<StoreJoin> measure_join(StoreCluster& cluster, ReplicaId id);

}  // namespace caisson::bench
