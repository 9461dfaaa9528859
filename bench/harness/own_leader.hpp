// SPDX-License-Identifier: BSD-3-Clause
// Runs replica 1 of a new BenchCluster in this process, and makes it the leader of the first log.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <vector>

#include "bench/harness/append_load.hpp"
#include "bench/harness/bench_cluster.hpp"
#include "bench/harness/machine.hpp"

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

class OwnLeader {
 public:
  // This process serves neither clients nor metrics.
  static Result<std::unique_ptr<OwnLeader>> open(BenchClusterOptions options,
                                                 Pollers pollers = Pollers::inline_leader);
  ~OwnLeader();  // gives the calling thread its cores back
  OwnLeader(const OwnLeader&) = delete;
  OwnLeader& operator=(const OwnLeader&) = delete;

  Engine& engine() { return *engine_; }
  // Null if the leader has a poller thread.
  Engine* inline_engine() { return is_inline() ? engine_.get() : nullptr; }
  Log& log() { return *log_; }
  // A load on that log, whose size of the ring it fills in.
  Result<Load> load(LoadOptions options);
  const tools::Cluster& layout() const { return cluster_->layout(); }
  const std::vector<tools::ProcessId>& followers() const { return followers_; }
  int leader_core() const { return leader_core_; }
  const std::vector<int>& follower_cores() const { return follower_cores_; }

  void signal_followers(int signal);
  double follower_cpu_seconds() const;
  // Destroys a spare's region and starts the spare again with an empty one. Polls the engine
  // meanwhile.
  Result<void> renew(ReplicaId spare);
  // Polls the engine until every follower has delivered `position`, or the time is up. Returns the
  // lowest mark of all.
  Result<Position> await_delivery(Position position, uint64_t timeout_ms);

 private:
  OwnLeader(std::unique_ptr<BenchCluster> cluster, Pollers pollers)
      : pollers_(pollers), cluster_(std::move(cluster)) {}
  bool is_inline() const { return pollers_ == Pollers::inline_leader; }
  void turn();
  Result<void> turn_while(const std::function<Result<void>()>& work);
  Result<void> open_engine();
  Result<void> start_follower(ReplicaId id, const std::vector<std::string>& more_words = {});
  Result<void> lead();
  bool settles(Term term);
  Result<void> ask_for_lead();
  Result<Position> delivered_by_all_followers();

  const Pollers pollers_;
  const std::vector<int> cores_ = usable_cores();
  const std::unique_ptr<BenchCluster> cluster_;
  std::vector<tools::ProcessId> followers_;
  std::unique_ptr<Engine> engine_;
  Log* log_ = nullptr;
  int leader_core_ = -1;
  std::vector<int> follower_cores_;
};

}  // namespace caisson::bench
