// SPDX-License-Identifier: BSD-3-Clause
// Tells the TCP connections between nodes apart. All of them go to the same port, and are
// encrypted, so only their traffic shows what they are for.
#pragma once

#include "tests/vm/guest_cluster.hpp"

namespace caisson::test {

// Each connection is named by the port of the end that has dialled.
struct GuestConnections {
  Arguments of_entries;     // busy in both directions
  Arguments of_heartbeats;  // a trickle in both directions
  Arguments others;         // control links, which carry bytes one way only
};

// Watches the connections of machine n for some seconds. The cluster must be under load.
GuestConnections connections_of(const GuestCluster& cluster, int n);

}  // namespace caisson::test
