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

using monitoring::LogStatus;
using monitoring::MemberStatus;
using monitoring::ViewStatus;

struct ReplicaReport {
  ReplicaId id;
  // running, stopped (by a signal), dead, silent (runs, but does not answer), unknown (does not
  // answer, and its process cannot be seen), amnesia, diverged (see memory_trouble.hpp)
  std::string state;
  std::optional<ProcessId> process;
  std::string address;
  std::string problem;             // why it does not answer, or take part
  bool late = false;               // it was silent for the whole time given
  bool serves_no_clients = false;  // it has said so
  std::vector<LogStatus> logs;
  monitoring::NodeStatus node;  // without its logs
  // The node's answer, for --json. It may have fields of a later release. Null: there is none.
  Json answer;
  const LogStatus* log(const std::string& name) const;
};

inline constexpr uint64_t kStatusTimeoutMs = 1'000;
inline constexpr uint64_t kBusyNodeMs = 5'000;

// Asks one node. busy, timed_out, closed, denied, … `no_clients`, if given, is set if the node
// serves no clients.
Result<ReplicaReport> ask_replica(const Cluster& cluster, ReplicaId id,
                                  uint64_t timeout_ms = kStatusTimeoutMs,
                                  bool* no_clients = nullptr);
// The report of a node that has given this answer. `who` names it in an error.
Result<ReplicaReport> report_of(const std::string& answer, const std::string& who);
// One log of one replica.
Result<LogStatus> log_status(const Cluster& cluster, ReplicaId id, const std::string& log,
                             uint64_t timeout_ms = kStatusTimeoutMs);

// Asks all replicas at once. Those that do not answer are reported as such. If the cluster's
// processes run on this machine, it also looks at them.
// A busy node must not count as a missing one. So this asks again, for `timeout_ms` at most, while
// a node is late that the others do not miss.
std::vector<ReplicaReport> ask_cluster(const Cluster& cluster, uint64_t timeout_ms = kBusyNodeMs);
// One round of that, for a caller that repeats it, or that has a deadline of its own.
std::vector<ReplicaReport> ask_cluster_once(const Cluster& cluster,
                                            uint64_t timeout_ms = kStatusTimeoutMs);

// Empty: the log has no leader.
ViewStatus view_of_leader(const std::vector<ReplicaReport>& reports, const std::string& log);
// The newest view of the log that any replica knows. Empty: none is known.
ViewStatus newest_view(const std::vector<ReplicaReport>& reports, const std::string& log);

// The replica that leads the log by its own answer. Of several, the one with the highest term; 0:
// none.
ReplicaId leader_of(const std::vector<ReplicaReport>& reports, const std::string& log);

// The lag of a standby of this view, each number beside its bound.
std::string lag_text(const ViewStatus& view, const monitoring::LagStatus& lag);
// The message for a log that takes no appends because a standby is at a bound of its lag. Empty: no
// standby is.
std::string lagging_standby(const Cluster& cluster, const std::string& log);

// The message for a log that takes no appends because the leader's ring has no room for another
// `payload_bytes`. Empty: there is room.
std::string full_ring(const Cluster& cluster, const std::string& log, uint64_t payload_bytes);
// The message of lagging_standby(), or that of full_ring() if no standby is at a bound.
std::string why_full(const Cluster& cluster, const std::string& log, uint64_t payload_bytes);
// False: why_full() would find nothing, or `leader` is too busy to say. It asks only that node.
bool seems_full(const Cluster& cluster, ReplicaId leader, const std::string& log,
                uint64_t payload_bytes);
// How to give an existing log an archive.
std::string archive_advice(const Cluster& cluster, const std::string& log);

Json status_object(const Cluster& cluster, const std::vector<ReplicaReport>& reports);
void print_status(const Cluster& cluster, const std::vector<ReplicaReport>& reports);

}  // namespace caisson::tools
