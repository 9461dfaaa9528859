// SPDX-License-Identifier: BSD-3-Clause
// Keeps a node's judgement of the cluster up to date (R64). Each second it sends the node's report
// to the peers, judges it together with theirs, and writes the changes to the node's log. It runs
// on the thread of the links, and asks no poller.
#pragma once

#include <array>
#include <atomic>
#include <functional>
#include <mutex>

#include "core/engine/reports/engine_housekeeper.hpp"
#include "core/health/journal.hpp"
#include "core/health/judge.hpp"
#include "core/health/standstill.hpp"
#include "core/links/links.hpp"

namespace caisson::engine {

class Steward;

class HealthKeeper {
 public:
  // Of this node in one log; see core/health/standstill.hpp.
  struct Standing {
    bool still = false;
    ReplicaId leader{};  // of the highest term in the reports
    Term term{};
  };

  // `housekeeper` stays until the links have stopped.
  HealthKeeper(std::function<monitoring::NodeStatus()> status, const Steward& steward,
               Housekeeper& housekeeper);

  // ---- [any thread] ----
  void start(links::Links& links);
  void report_now();
  // Adds the judgement, and when each peer was last heard.
  void describe(monitoring::NodeStatus& status) const;
  Standing standing(const std::string& log) const;

  // ---- The thread of the links ----
  void on_frame(ReplicaId from, const std::string& frame);
  void on_link_up(ReplicaId peer);

 private:
  void tick();
  void report();
  // Returns the node's own report.
  health::Report look();
  void send(const std::string& frame, ReplicaId to);

  const std::function<monitoring::NodeStatus()> status_;
  const Steward& steward_;
  Housekeeper& housekeeper_;
  std::atomic<links::Links*> links_{nullptr};
  std::array<std::atomic<uint64_t>, kReplicaIdMax + 1> heard_ms_{};

  // For the thread of the links only.
  std::map<ReplicaId, health::Report> reports_;
  health::Journal journal_;
  std::map<std::string, health::Standstill> standstills_;

  mutable std::mutex mutex_;
  // Guarded by mutex_, and written only by the thread of the links.
  health::Health health_{std::string(health::kRed), {}, {}};
  bool ready_ = false;
  std::map<std::string, Standing> standings_;
};

}  // namespace caisson::engine
