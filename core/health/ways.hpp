// SPDX-License-Identifier: BSD-3-Clause
// Finds the node at fault when nodes do not reach each other. Each report says only which peers its
// node does not hear. The node that is an end of the most broken ways gets the blame.
#pragma once

#include "core/health/judge.hpp"

namespace caisson::health {

struct Ways {
  std::vector<Trouble> troubles;
  ReplicaSet silent;      // no sign of life
  ReplicaSet no_entries;  // they cannot take or send every entry
  ReplicaSet no_votes;    // they could not take part in an election
};

// Only `members` have to be reachable. Of two equal suspects, one of `leaders` is spared.
Ways judge_ways(const Evidence& evidence, ReplicaSet members, ReplicaSet leaders);

// "replica 1", "replicas 1 and 2", "replicas 1, 2 and 3"
std::string replicas_text(ReplicaSet set);

}  // namespace caisson::health
