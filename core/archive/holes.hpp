// SPDX-License-Identifier: BSD-3-Clause
// Finds the sound entries after corrupt ones in an unfinished segment (R71).
#pragma once

#include "core/archive/folder.hpp"
#include "core/archive/outline.hpp"

namespace caisson::archive {

// `segment` is what examine() has found. Passes over holes until it has `wanted`, or no entry
// follows. If it has passed one, the segment is `damaged`. The errors of File::read().
Result<Segment> read_past_holes(const File& file, Segment segment,
                                Position wanted = Position{UINT64_MAX});

}  // namespace caisson::archive
