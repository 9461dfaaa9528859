// SPDX-License-Identifier: BSD-3-Clause
// The answer to a client whose stream is open; see Replica::opened_stream().
#pragma once

#include "core/replication/replica.hpp"

namespace caisson::replication {

// Answers with the session that the caller opened, because a later one may still be lost.
OpenedStream stream_as_opened(const log::LogState& state, uint64_t client, Position session);

}  // namespace caisson::replication
