// SPDX-License-Identifier: BSD-3-Clause
// The format level of a log is the one gate for every new kind of entry, field and file layout
// (P28). Explained in docs/internals/protocol.md, "The format level".
#pragma once

#include <algorithm>
#include <cstdint>
#include <string>

#include "caisson/types.hpp"

namespace caisson::log {

// The formats of release 0.2.0. All earlier data count as this level, too.
inline constexpr uint32_t kFormatLevelMin = 2;
// The highest level that this release reads, and the one to which it raises a log.
inline constexpr uint32_t kFormatLevelMax = 3;

// A replica or a node tells these values to its peers.
struct Formats {
  uint32_t level = kFormatLevelMin;  // of its files
  uint32_t reads = kFormatLevelMax;  // the highest level that its program reads

  // Release 0.2.0 sends neither value, so both arrive as 0.
  static constexpr Formats from_wire(uint32_t level, uint32_t reads) {
    return {std::max(level, kFormatLevelMin), std::max(reads, kFormatLevelMin)};
  }
  // True if each of the two reads the files of the other.
  constexpr bool fits(const Formats& other) const {
    return level <= other.reads && other.level <= reads;
  }
  bool operator==(const Formats&) const = default;
};

// wrong_version: `reader` reads only the levels up to `reads`, and `level` is higher.
inline Result<void> expect_to_read(const std::string& reader, uint32_t reads, uint32_t level) {
  if (level <= reads) return {};
  return fail(Code::wrong_version, reader + " reads formats up to level " + std::to_string(reads) +
                                       ", and the cluster is at level " + std::to_string(level) +
                                       ": upgrade " + reader + ". The level never falls");
}

}  // namespace caisson::log
