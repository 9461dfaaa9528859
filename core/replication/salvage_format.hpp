// SPDX-License-Identifier: BSD-3-Clause
// Media layout of the salvage area; explained in docs/internals/format.md. A directory of slots,
// one cache line each, comes before the ring bytes that they name. One 8-byte word decides whether
// a slot counts, so that a record appears and disappears as a whole, whenever the power fails.
#pragma once

#include <cstddef>
#include <cstdint>
#include <cstring>
#include <span>

#include "caisson/types.hpp"
#include "core/log/crc32c.hpp"

namespace caisson::replication {

inline constexpr uint32_t kSlotKept = 0x47415653;       // "SVAG"
inline constexpr uint32_t kSlotDiscarded = 0x44415653;  // "SVAD": its id stays taken

struct SalvageSlot {
  uint32_t id;  // 1, 2, 3, …; never used again
  uint32_t before_chain;
  uint64_t offset;           // in the ring's logical offsets: where the bytes stood
  uint64_t bytes;            // of the ring, headers and padding included
  uint64_t before_position;  // the cursor that the first entry continues
  uint64_t before_term;
  uint64_t sealed_by;  // the term whose leader removed them from the log
  uint64_t at;         // where the bytes lie in the area
  uint32_t crc;        // crc32c over all of the above
  uint32_t state;      // one 8-byte word with crc, which is stored last
};
static_assert(sizeof(SalvageSlot) == kCacheLineBytes);
static_assert(offsetof(SalvageSlot, offset) == 8);
static_assert(offsetof(SalvageSlot, at) == 48);
static_assert(offsetof(SalvageSlot, crc) == 56);

inline uint32_t slot_crc(const SalvageSlot& slot) {
  return log::crc32c(log::kCrcSeed, &slot, offsetof(SalvageSlot, crc));
}

// A small area has a small directory of records, so that the rest holds a log entry of the largest
// size (core/config/config_rules.cpp).
inline constexpr uint64_t kDirectoryBytesSmall = 4096;
inline constexpr uint64_t kDirectoryBytesLarge = 64 * 1024;
inline constexpr uint64_t kLargeAreaBytes = 4 * 1024 * 1024;
constexpr uint64_t directory_bytes(uint64_t area_bytes) {
  return area_bytes < kDirectoryBytesSmall ? 0
         : area_bytes < kLargeAreaBytes    ? kDirectoryBytesSmall
                                           : kDirectoryBytesLarge;
}

inline SalvageSlot load_slot(std::span<const std::byte> area, uint64_t index) {
  SalvageSlot slot;
  std::memcpy(&slot, area.data() + index * sizeof slot, sizeof slot);
  return slot;
}

}  // namespace caisson::replication
