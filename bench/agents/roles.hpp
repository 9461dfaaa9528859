// SPDX-License-Identifier: BSD-3-Clause
// The hidden command that runs agents, their nodes and their conductor on the hosts.
#pragma once

#include "bench/hosts/cluster_follower.hpp"

namespace caisson::bench::agents {

// HostOptions::task names the role. Prints one line of JSON, and returns an exit code.
int run_role(const HostOptions& host);

}  // namespace caisson::bench::agents
