// SPDX-License-Identifier: BSD-3-Clause
// A new cluster for a benchmark of appends. Replica 1 is this process, and it leads. The other
// replicas are separate node processes.
#pragma once

#include <cstdint>
#include <filesystem>
#include <functional>
#include <memory>
#include <vector>

#include "bench/harness/media.hpp"
#include "caisson/caisson.hpp"
#include "tools/shared/cluster.hpp"

namespace caisson::bench {

enum class Pollers : uint8_t {
  // The calling thread drives the leader, on a core that the other threads and processes keep off.
  inline_leader,
  // Every replica has the options that `caisson cluster start` gives it.
  defaults,
  // As inline_leader, but the leader has a poller thread on another core: pinned as the default
  // does it on a machine with many cores, or by poller.cores.
  own_core,
  named_core,
};

struct BenchClusterOptions {
  std::filesystem::path directory;  // created here, and removed at the end; must not exist
  uint32_t replicas = 3;
  uint32_t spares = 0;  // started, but not members of the log
  uint64_t ring_bytes = 64ull << 20;
  Pollers pollers = Pollers::inline_leader;
  // Not with Pollers::defaults. Long, because this process does not poll the engine between its
  // measurements, and must not lose its term.
  uint64_t suspect_after_us = 2'000'000;
  Media media{};
  bool tls = true;
  std::filesystem::path archives{};  // empty: the replicas have none
  uint32_t logs = 1;                 // this process leads the first one
  uint16_t metrics_port = 0;         // as in ClusterShape; this process serves none
};

class BenchCluster {
 public:
  static Result<std::unique_ptr<BenchCluster>> open(const BenchClusterOptions& options);
  ~BenchCluster();
  BenchCluster(const BenchCluster&) = delete;
  BenchCluster& operator=(const BenchCluster&) = delete;

  Engine& engine() { return *engine_; }
  // Null if the leader has a poller thread.
  Engine* inline_engine() { return is_inline() ? engine_.get() : nullptr; }
  Log& log() { return *log_; }
  const tools::Cluster& layout() const { return cluster_; }
  const std::vector<tools::ProcessId>& followers() const { return followers_; }
  int leader_core() const { return leader_core_; }
  const std::vector<int>& follower_cores() const { return follower_cores_; }

  void signal_followers(int signal);
  double follower_cpu_seconds() const;
  // Destroys a spare's region and starts the spare again with an empty one. Polls the engine
  // meanwhile.
  Result<void> renew(ReplicaId spare);
  // The lowest delivered mark that any follower reports.
  Result<Position> delivered_by_all_followers();
  // Polls the engine until every follower has delivered `position`, or the time is up.
  Result<Position> await_delivery(Position position, uint64_t timeout_ms);

 private:
  explicit BenchCluster(const BenchClusterOptions& options) : options_(options) {}
  bool is_inline() const { return options_.pollers == Pollers::inline_leader; }
  void turn();
  Result<void> build();
  Result<void> switch_tls_off();
  Result<void> start_follower(ReplicaId id, bool empty = false);
  Result<void> lead();
  bool settles(Term term);
  Result<void> ask_for_lead();
  Result<void> turn_while(const std::function<Result<void>()>& work);

  BenchClusterOptions options_;
  tools::Cluster cluster_;
  tools::Cluster asked_;  // as a client sees it
  std::vector<tools::ProcessId> followers_;
  std::unique_ptr<Engine> engine_;
  Log* log_ = nullptr;
  int leader_core_ = -1;
  std::vector<int> follower_cores_;
};

// Runs the calling thread on these cores only.
bool pin_this_thread(const std::vector<int>& cores);
std::vector<int> usable_cores();

}  // namespace caisson::bench
