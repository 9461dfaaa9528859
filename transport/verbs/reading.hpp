// SPDX-License-Identifier: BSD-3-Clause
// The connection by which two nodes read each other's memory. It is connected again after each
// failure, one session after another (handshake.hpp).
#pragma once

#include <cstdint>

#include "caisson/types.hpp"
#include "transport/verbs/queue_pair.hpp"
#include "transport/verbs/verbs_format.hpp"

namespace caisson::transport::verbs {

inline constexpr uint32_t kReadDepth = 16;

// Connects our half in the current session of `handshake`, and tells `handshake` the result. Reads
// on the earlier connection are lost. again: nothing has changed yet, because the peer's address is
// still being looked up (paths.hpp) · other codes: the lookup has failed, or the half cannot be
// connected.
[[nodiscard]] Code connect_for_reading(const Device& device, QueuePair& half, Handshake& handshake,
                                       const Introduction& theirs);

}  // namespace caisson::transport::verbs
