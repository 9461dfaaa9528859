// SPDX-License-Identifier: BSD-3-Clause
// Reads a ring: finds the bytes of an offset, and checks whether the entry there continues a chain.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>

#include "caisson/types.hpp"
#include "core/log/entry_format.hpp"

namespace caisson::log {

// Returns the checksum of a payload in a ring, and has the processor load the entries after it.
inline uint32_t crc_of_payload(const std::byte* at, size_t n) {
  if (n >= kCrcBulkBytes) return crc32c_bulk(kCrcSeed, at, n, CrcSource::ring);
  prefetch_ahead_of(at, n + kHeaderBytes);
  return crc32c_short(kCrcSeed, at, n);
}

// The end of a log after some entry. It has all values that are needed to verify or build the next
// one.
struct Cursor {
  Position position;   // of the last entry
  Offset end;          // first byte after it
  Term term;           // of the last entry
  uint32_t chain = 0;  // its chain value
  bool operator==(const Cursor&) const = default;
};

// A higher position or offset from outside is refused, so that no sum of them overflows.
inline constexpr uint64_t kNumberMax = uint64_t{1} << 62;

// The cursor before position 1.
inline Cursor origin(const LogIdentity& identity) {
  return Cursor{Position{0}, Offset{0}, Term{0}, chain_seed(identity)};
}

// A ring that is mapped twice in a row, so that an entry which wraps around can be read in one
// piece (see pmem::Region::ring_data). Does not own the memory.
class Ring {
 public:
  Ring() = default;
  // ring_bytes: a power of two.
  Ring(const std::byte* base, uint64_t ring_bytes) : base_(base), mask_(ring_bytes - 1) {}
  const std::byte* at(Offset offset) const { return base_ + (offset.value & mask_); }
  uint64_t bytes() const { return mask_ + 1; }

 private:
  const std::byte* base_ = nullptr;
  uint64_t mask_ = 0;
};

// The bytes of a log from offset `first` on, outside of any ring. Does not own the memory.
struct Stretch {
  Offset first;
  std::span<const std::byte> memory;
  const std::byte* at(Offset offset) const { return memory.data() + (offset - first); }
  uint64_t bytes() const { return memory.size(); }
  Offset end() const { return first + memory.size(); }
};

// Why the entry at a cursor's end does not continue the chain.
enum class Break : uint8_t {
  none,        // the entry continues the chain
  window,      // the entry would end beyond the bytes that the caller allows
  blank,       // the header's line is all zero, so no entry was ever written here
  header,      // the header's checksum does not hold, or its format is unknown
  position,    // position or offset do not fit: an entry of the previous lap, or a leftover
  term_order,  // a sound header whose term is older than the entry before it
  chain,       // a sound header for this place, but header or payload do not continue this chain
};
std::string_view name(Break reason);

struct Step {
  Break reason = Break::none;
  EntryHeader header;        // as read; not set if the window ends before it
  uint32_t payload_crc = 0;  // valid if reason is none or chain
  Cursor next{};             // valid if reason is none
};

// Judges the entry at cursor.end. Reads nothing at or beyond `window_end`.
Step step(const Ring& ring, const Cursor& cursor, Offset window_end);
// Precondition: cursor.end >= stretch.first.
Step step(const Stretch& stretch, const Cursor& cursor);

// The payload of an entry whose header was judged sound at `at`.
inline std::span<const std::byte> payload(const Ring& ring, Offset at, const EntryHeader& header) {
  return {ring.at(at + kHeaderBytes), header.payload_bytes};
}

}  // namespace caisson::log
