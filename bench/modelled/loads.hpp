// SPDX-License-Identifier: BSD-3-Clause
// The loads on the timed link. Each starts nodes of its own, and throws if they fail.
#pragma once

#include <string_view>

#include "bench/modelled/nodes.hpp"

namespace caisson::bench {

struct Figure {
  std::string_view name;
  double value;
};
using Figures = std::vector<Figure>;

// Appends of 64 bytes, one at a time, beside the bare loop.
Figures single_appends(Costs costs, const mock::LinkProfile& link, const NodesShape& shape,
                       Durability level);

struct Pipeline {
  uint64_t payload_bytes = 0;
  uint64_t outstanding = 0;
  mock::LinkProfile link;
  uint32_t logs = 1;  // each has a core on every node
};
// Laps each ring twice after a first lap, so the followers have to keep pace.
Figures pipelined_appends(Costs costs, const Pipeline& load);

// From the end of the leader's process until each log of one poller has committed in a new term.
Figures failover(Costs costs, const mock::LinkProfile& link, uint32_t logs);

// The longest time without news of a peer's heartbeat, on a link that loses packets.
Figures heartbeats(Costs costs, const mock::LinkProfile& link);

}  // namespace caisson::bench
