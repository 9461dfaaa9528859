// SPDX-License-Identifier: BSD-3-Clause
// A cluster of nodes with their own load (bench/harness/load_node.hpp), for benchmarks of
// leadership.
#pragma once

#include <cstdint>
#include <filesystem>
#include <memory>
#include <string>
#include <vector>

#include "bench/harness/load_node.hpp"
#include "tools/shared/cluster.hpp"
#include "tools/shared/status.hpp"

namespace caisson::bench {

// Stops the replicas of a cluster, and removes all of it.
void remove_cluster(const tools::Cluster& cluster);

class LoadedCluster {
 public:
  // Makes the cluster and starts every node.
  static Result<std::unique_ptr<LoadedCluster>> open(const tools::ClusterShape& shape);
  ~LoadedCluster();  // stops the nodes, and removes the cluster
  LoadedCluster(const LoadedCluster&) = delete;
  LoadedCluster& operator=(const LoadedCluster&) = delete;

  const tools::Cluster& cluster() const { return cluster_; }
  const std::string& log_name() const { return cluster_.logs.front().name; }
  LoadCells& cells(ReplicaId id) { return **cells_[id.value - 1u]; }

  Result<void> start(ReplicaId id);
  // Waits until a leader acknowledges appends and every replica follows it closely with room in its
  // ring, and returns that leader.
  Result<ReplicaId> settled();
  // The highest term in which any node has acknowledged an append.
  uint64_t highest_term();
  // Waits for the first acknowledged append of a later term, and returns its time.
  Result<uint64_t> await_term_above(uint64_t term);
  uint64_t acknowledged();

 private:
  LoadedCluster() = default;
  Result<void> build(const tools::ClusterShape& shape);
  std::filesystem::path cells_path(ReplicaId id) const { return cluster_.home(id) / "cells"; }
  bool follow_closely(const std::vector<tools::ReplicaReport>& reports, ReplicaId leader,
                      std::string& why) const;
  bool fresh(ReplicaId leader, std::string& why);

  tools::Cluster cluster_;
  std::vector<std::unique_ptr<MappedCells>> cells_;
};

}  // namespace caisson::bench
