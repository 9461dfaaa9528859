// SPDX-License-Identifier: BSD-3-Clause
// Names one connection of a fabric that sends its frames over sockets.
#pragma once

#include <cstdint>

namespace caisson::links {

inline constexpr uint32_t kSocketEndMax = 63;

// The numbers of the two carriers that the connection joins, as the fabric gives them.
struct SocketEnds {
  uint32_t here = 0;
  uint32_t there = 0;
  bool operator==(const SocketEnds&) const = default;
};

}  // namespace caisson::links
