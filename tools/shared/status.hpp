// SPDX-License-Identifier: BSD-3-Clause
// The state of a cluster's replicas, collected from their answers.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "caisson/caisson.hpp"
#include "tools/shared/cluster.hpp"
#include "tools/shared/command.hpp"

namespace caisson::tools {

struct LogStatus {
  std::string name;
  std::string role;
  Term term;
  ReplicaId leader;    // as this replica knows it; 0: none
  bool leads = false;  // this replica leads, and serves
  Marks marks;
  uint64_t used_bytes = 0;  // of its ring
  uint64_t ring_bytes = 0;
  Json raw;  // the node's complete answer
};

struct ReplicaReport {
  ReplicaId id;
  // running, stopped (by a signal), dead, silent (runs, but does not answer), unknown (does not
  // answer, and its process cannot be seen), amnesia, diverged (see memory_trouble.hpp)
  std::string state;
  std::optional<ProcessId> process;
  std::string address;
  std::string problem;  // why it does not answer, or take part
  std::vector<LogStatus> logs;
  Json node;  // the engine's answer about its node
  const LogStatus* log(const std::string& name) const;
};

inline constexpr uint64_t kStatusTimeoutMs = 1'000;

// Asks one node. busy, timed_out, closed, denied, … `no_clients`, if given, is set if the node
// serves no clients.
Result<ReplicaReport> ask_replica(const Cluster& cluster, ReplicaId id,
                                  uint64_t timeout_ms = kStatusTimeoutMs,
                                  bool* no_clients = nullptr);
// One log of one replica.
Result<LogStatus> log_status(const Cluster& cluster, ReplicaId id, const std::string& log,
                             uint64_t timeout_ms = kStatusTimeoutMs);

// Asks all replicas at once. Those that do not answer are reported as such. If the cluster's
// processes run on this machine, it also looks at them.
std::vector<ReplicaReport> ask_cluster(const Cluster& cluster,
                                       uint64_t timeout_ms = kStatusTimeoutMs);

// The settings in which the node's peers differ from it: `differences` in its status.
Json differences_of(const ReplicaReport& report);

// The newest view of the log that any replica knows: `members` in its status. Empty: none is known.
Json newest_view(const std::vector<ReplicaReport>& reports, const std::string& log);

// The replica that leads the log by its own answer. Of several, the one with the highest term; 0:
// none.
ReplicaId leader_of(const std::vector<ReplicaReport>& reports, const std::string& log);

// The lag of a standby, each number beside its bound. `view`: `members` in a log's status;
// `member`: one of them, with a `lag`.
std::string lag_text(const Json& view, const Json& member);
// The message for a log that takes no appends because a standby is at a bound of its lag. Empty: no
// standby is.
std::string lagging_standby(const Cluster& cluster, const std::string& log);

// The message for a log that takes no appends because the leader's ring has no room for another
// `payload_bytes`. Empty: there is room.
std::string full_ring(const Cluster& cluster, const std::string& log, uint64_t payload_bytes);
// The message of lagging_standby(), or that of full_ring() if no standby is at a bound.
std::string why_full(const Cluster& cluster, const std::string& log, uint64_t payload_bytes);

Json status_object(const Cluster& cluster, const std::vector<ReplicaReport>& reports);
void print_status(const Cluster& cluster, const std::vector<ReplicaReport>& reports);

}  // namespace caisson::tools
