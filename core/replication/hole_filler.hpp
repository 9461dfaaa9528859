// SPDX-License-Identifier: BSD-3-Clause
// Fills the holes of a damaged log from other copies, without a leader (R71). It puts back only
// entries of the very log that this replica has held. docs/internals/storage-faults.md has the
// argument.
#pragma once

#include <span>

#include "core/replication/context.hpp"

namespace caisson::replication {

// True: the ring has its entries through the damage mark again, durably. Otherwise the chain still
// breaks where it did. Precondition: no replica has a grant for the ring.
bool fill_holes(Context& context, std::span<const LogCopy> copies);

// The rings of the peers that are alive. Each `round` asks another one first, because the entries
// of a deposed leader may continue the chain for a while.
std::vector<LogCopy> rings_of_peers(Context& context, uint64_t round);

}  // namespace caisson::replication
