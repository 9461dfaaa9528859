// SPDX-License-Identifier: BSD-3-Clause
#pragma once

#include <array>
#include <cstdint>

namespace caisson::links {

// Both ends of a TLS session derive this key from it, and no other process can (RFC 5705).
using LinkKey = std::array<uint8_t, 32>;

// A link has two connections: each node sends on the one that it dialled.
enum class LinkHalf : uint8_t { sending, receiving };

}  // namespace caisson::links
