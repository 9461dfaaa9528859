// SPDX-License-Identifier: BSD-3-Clause
// How fresh a read is. A linearizable read misses no entry that was acknowledged before the
// read began, at the levels persisted and all. Log::read_point() returns the position up to which
// it has to go.
#pragma once

#include <cstdint>
#include <string_view>

#include "caisson/types.hpp"

namespace caisson {

enum class ReadPath : uint8_t {
  log = 1,     // the leader commits an entry of its own, one for all readers that wait
  leader = 2,  // the leader proves that it still leads, and names its commit index
  proof = 3,   // this replica finds the position itself, from the memory of the others; their
               // processors take no part. A replica that is far behind asks the leader instead
};
std::string_view name(ReadPath path);

// Options of a session read, which misses nothing that its session has seen or written before. Pass
// the highest position of these entries as `minimum`.
struct ReadOptions {
  Position minimum;         // wait until this replica has committed it; 0: a stale read
  uint64_t timeout_ns = 0;  // how long to wait; then not_yet
};

}  // namespace caisson
