// SPDX-License-Identifier: BSD-3-Clause
// Many clients at once, each with a thread, a connection and a stream of its own, and one append
// outstanding.
#pragma once

#include "caisson/client.hpp"
#include "tools/shared/cluster.hpp"

namespace caisson::bench {

struct CrowdResult {
  double appends_per_s = 0;
  double slowest_of_mean = 0;  // the appends of the slowest client, as a share of the mean
  double failover_s = 0;       // the longest append of any client while the leader was killed
  uint64_t verified = 0;  // entries around the kill that are in the log once, in order, where they
                          // were acknowledged
};

// Appends for `warm_up_seconds`, counts the appends of `seconds`, and then appends some more while
// the leader is killed. Any append that fails is an error. `history`: a file for the last part;
// empty: none.
Result<CrowdResult> run_crowd(const tools::Cluster& cluster, Log& log, uint32_t clients,
                              double warm_up_seconds, double seconds, const std::string& history);

}  // namespace caisson::bench
