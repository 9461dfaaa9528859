// SPDX-License-Identifier: BSD-3-Clause
// The part of a node's status that the judgement of health needs. It has no counters and no times,
// so it stays the same while nothing goes wrong. Nodes send it to each other once a second, and the
// command line makes it from the status of each node.
#pragma once

#include <string>
#include <vector>

#include "caisson/status.hpp"
#include "core/health/causes.hpp"

namespace caisson::health {

inline constexpr uint64_t kReportEveryMs = 1'000;
// A member counts as in step for so long after it last was, and appends may wait for so long. A
// busy machine or disk causes shorter gaps.
inline constexpr uint64_t kLatelyMs = 2'000;

// How the reporting node sees another one.
struct PeerReport {
  ReplicaId id;
  bool unheard = false;     // its reports have stopped
  bool beats = false;       // its heartbeats arrive now
  bool beats_lost = false;  // they have stopped for longer than a busy machine explains
  bool loses_full_frames = false;
  std::string link_problem{};
  std::string difference{};  // why it is refused
  std::string twin{};
  bool operator==(const PeerReport&) const = default;
};

struct LogReport {
  std::string name;
  ReplicaId leader;  // the reporting node, if it leads
  Term term;
  View view;
  bool settled = true;
  uint32_t commit_quorum = 0;
  uint32_t election_quorum = 0;
  ReplicaSet members{};
  ReplicaSet voters{};
  ReplicaSet away{};
  ReplicaSet demoted{};
  // Only from the leader.
  ReplicaSet in_step{};  // lately
  ReplicaSet catching_up{};
  ReplicaSet slow{};
  ReplicaSet at_bound{};
  ReplicaSet new_regions{};
  bool blocked = false;   // appends have waited for kLatelyMs
  std::string holder{};   // not empty: the ring is full, and this is the reason
  ReplicaSet diverged{};  // also while they do not run
  std::string holder_cure{};

  std::string retention{};  // from each node
  bool operator==(const LogReport&) const = default;
};

struct Report {
  ReplicaId replica;
  bool one_network = false;  // entries take the same way as control messages
  std::string address{};     // on the fabric; empty: it has none of its own
  std::vector<PeerReport> peers{};
  std::vector<LogReport> logs{};
  std::vector<Trouble> troubles{};  // that the node knows of by itself

  const PeerReport* peer(ReplicaId id) const;
  const LogReport* log(const std::string& name) const;
  bool operator==(const Report&) const = default;
};

// `now`: a member that was in step a moment ago does not count. That is for decisions such as
// stopping a node.
enum class InStep : uint8_t { lately, now };

Report report_of(const monitoring::NodeStatus& status, InStep in_step = InStep::lately);

// own_troubles.cpp
std::vector<Trouble> own_troubles(const monitoring::NodeStatus& status);
// Why the replica neither votes nor takes entries. Commands go by this, and not by the flags.
std::optional<Trouble> withdrawal_of(ReplicaId id, const monitoring::LogStatus& log);

}  // namespace caisson::health
