// SPDX-License-Identifier: BSD-3-Clause
// Runs each node of a new BenchCluster with a load of its own (bench/harness/load_node.hpp).
#pragma once

#include <cstdint>
#include <filesystem>
#include <memory>
#include <string>
#include <vector>

#include "bench/harness/bench_cluster.hpp"
#include "bench/harness/load_node.hpp"
#include "tools/shared/status.hpp"

namespace caisson::bench {

class NodeLoads {
 public:
  static Result<NodeLoads> open(const BenchClusterOptions& options);

  const tools::Cluster& layout() const { return cluster_->layout(); }
  const std::string& log_name() const { return cluster_->first_log(); }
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
  explicit NodeLoads(std::unique_ptr<BenchCluster> cluster) : cluster_(std::move(cluster)) {}
  std::filesystem::path cells_path(ReplicaId id) const { return layout().home(id) / "cells"; }
  bool follow_closely(const std::vector<tools::ReplicaReport>& reports, ReplicaId leader,
                      std::string& why) const;
  bool fresh(ReplicaId leader, std::string& why);

  std::unique_ptr<BenchCluster> cluster_;
  std::vector<std::unique_ptr<MappedCells>> cells_;
};

}  // namespace caisson::bench
