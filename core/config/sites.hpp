// SPDX-License-Identifier: BSD-3-Clause
// The peers at other sites, and the time limits toward them (R56). A peer is far if its site is not
// that of this node. Both ends of a pair come to the same results.
#pragma once

#include "caisson/options.hpp"

namespace caisson::config {

// A poller on another fabric than TCP may sleep for so long before it looks at its sockets.
inline constexpr uint64_t kFarRoundTripUsMin = 50'000;
inline constexpr uint64_t kFarRoundTripUsDefault = 100'000;

ReplicaSet far_peers_of(const EngineOptions& options);
uint64_t round_trip_us_to(const EngineOptions& options, ReplicaId peer);
uint64_t suspect_after_us_of(const EngineOptions& options, ReplicaId peer);

// The options of this node, as if it had only the peers of its own site.
EngineOptions near_part_of(EngineOptions options);
// The same with only the far peers, and with the fabric that reaches them.
EngineOptions far_part_of(EngineOptions options);

}  // namespace caisson::config
