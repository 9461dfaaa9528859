// SPDX-License-Identifier: BSD-3-Clause
// Answers a replica that asks for entries: from a sound segment, or else from the ring.
#pragma once

#include "core/archive/catalog.hpp"
#include "core/archive/piece_format.hpp"
#include "core/log/log_state.hpp"

namespace caisson::archive {

// Returns the frame of the answer.
std::string answer(const Piece& ask, const Catalog& catalog, const log::LogState& log);

}  // namespace caisson::archive
