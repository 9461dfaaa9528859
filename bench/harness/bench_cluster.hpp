// SPDX-License-Identifier: BSD-3-Clause
// The cluster of a benchmark on this machine. At its end it stops its nodes, and removes its files.
#pragma once

#include <cstdint>
#include <filesystem>
#include <memory>
#include <string>
#include <vector>

#include "bench/harness/media.hpp"
#include "caisson/client.hpp"
#include "tools/shared/cluster.hpp"

namespace caisson::bench {

// For nodes whose pollers the benchmark keeps from their cores, or does not drive between two
// measurements. A death is still noticed at once.
inline constexpr uint64_t kPatientSuspectAfterUs = 2'000'000;

// Most are those of tools::ClusterShape.
struct BenchClusterOptions {
  std::filesystem::path directory;  // the cluster lies in caisson-NAME-PID below it
  std::string name;
  uint32_t replicas = 3;
  uint32_t spares = 0;
  std::vector<std::string> logs{"main"};
  uint64_t ring_bytes = 64ull << 20;
  Media media{};
  bool tls = true;
  bool archive = false;
  std::filesystem::path archives_in{};
  bool pins_pollers = true;  // as the engine chooses
  uint64_t suspect_after_us = 0;
  uint32_t poller_priority = 0;
  uint16_t metrics_port = 0;
};

// "main", and so many more that they are `count`.
std::vector<std::string> numbered_logs(uint32_t count);

class BenchCluster {
 public:
  // Starts no node yet.
  static Result<std::unique_ptr<BenchCluster>> make(const BenchClusterOptions& options);
  ~BenchCluster();
  BenchCluster(const BenchCluster&) = delete;
  BenchCluster& operator=(const BenchCluster&) = delete;

  const tools::Cluster& layout() const { return layout_; }
  const std::string& first_log() const { return layout_.logs.front().name; }

  // The process is the program `caisson`, as every user's node is. It ends with this one.
  Result<tools::ProcessId> start(ReplicaId id, std::vector<int> cores = {},
                                 const std::vector<std::string>& more_words = {}) const;
  Result<void> start_all() const;
  // The processes of the nodes that run.
  std::vector<tools::ProcessId> processes() const;
  // Destroys the regions of a node, after it has stopped it.
  Result<void> wipe(ReplicaId id) const;

  // These ask the nodes as a client does.
  Result<std::unique_ptr<Client>> connect() const;
  Result<void> await_leader() const;
  Result<Position> delivered_by(ReplicaId id) const;

 private:
  explicit BenchCluster(const tools::Cluster& layout) : layout_(layout), asked_(layout) {}
  Result<void> switch_tls_off();

  const tools::Cluster layout_;
  tools::Cluster asked_;  // as a client sees it
};

}  // namespace caisson::bench
