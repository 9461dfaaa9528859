// SPDX-License-Identifier: BSD-3-Clause
// The leader of a cluster benchmark. It appends from its own thread, in turns with the bare loop:
// writes of as many bytes to the same followers, without a log.
#pragma once

#include "bench/hosts/cluster_follower.hpp"

namespace caisson::bench {

// Creates replica 1, waits until it leads, and measures one point after the other. Each point is a
// line of JSON on standard output. At the end the replica is removed. Returns an exit code.
int run_cluster_leader(const HostOptions& options);

}  // namespace caisson::bench
