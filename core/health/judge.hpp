// SPDX-License-Identifier: BSD-3-Clause
// The one judgement of health (R64). Nodes and the command line call it, each with the reports that
// it could get. It has no clock and no state.
#pragma once

#include <map>

#include "core/health/report.hpp"

namespace caisson::health {

struct Evidence {
  std::vector<std::string> logs;  // to be judged
  std::vector<Report> reports;    // one for each node at most
  // The nodes that the command line has asked in vain, each with the error.
  std::map<ReplicaId, std::string> unanswered{};
  // They give no reports, and need not: embedded nodes that serve no clients.
  ReplicaSet mute{};
  // The own troubles of nodes without a report, as other nodes have heard them.
  std::vector<Trouble> hearsay{};

  const Report* of(ReplicaId id) const;
  bool operator==(const Evidence&) const = default;
};

inline constexpr std::string_view kGreen = "green";
inline constexpr std::string_view kAmber = "amber";
inline constexpr std::string_view kRed = "red";

Health judge(const Evidence& evidence);

// Each log has a leader, and the node is in step, with its vote, wherever it is a member.
bool is_ready(const Evidence& evidence, const Health& health, ReplicaId node);

// ok: every log goes on without this node · no_quorum: not now · unsupported: never, because a log
// needs all of its voters.
Result<void> may_stop(const Evidence& evidence, const Health& health, ReplicaId node);

}  // namespace caisson::health
