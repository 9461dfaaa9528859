// SPDX-License-Identifier: BSD-3-Clause
// The message by which a bare loop and its target connect.
#pragma once

#include <span>
#include <vector>

#include "transport/verbs/queue_pair.hpp"

namespace caisson::transport::verbs {

// Half of a connection, as described to the process that has the other half.
struct BareHalf {
  Remote remote;
  // The memory for writes or for answers, and whether RDMA FLUSH makes it persistent.
  uint64_t at = 0;
  uint32_t key = 0;
  bool flushes = false;
};
std::vector<std::byte> encode(const BareHalf& half);
Result<BareHalf> decode_bare_half(std::span<const std::byte> bytes);

}  // namespace caisson::transport::verbs
