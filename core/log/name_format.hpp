// SPDX-License-Identifier: BSD-3-Clause
// Payloads of the entries that belong to named requests (R49); explained in
// docs/internals/format.md.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>

namespace caisson::log {

// A name and its request. The bytes of the name follow. A name entry holds one such record, and the
// request is the next entry of the same batch. A checkpoint holds many.
struct NameRecord {
  uint64_t position;  // of the request
  uint64_t term;
  uint64_t through;  // the name is remembered while the log ends at or before this position
  uint64_t payload_crc64;
  uint32_t payload_bytes;
  uint32_t name_bytes;
};
static_assert(sizeof(NameRecord) == 40);

// Takes the place of a repeated request in its stream.
struct RepeatPayload {
  uint64_t position;  // of the first request with that name
  uint64_t term;
  uint32_t payload_crc;  // of the request, as the stream table keeps it
  uint32_t reserved;
};
static_assert(sizeof(RepeatPayload) == 24);

// The most names that a log remembers. Their checkpoint then fits into a 32nd of the ring, and is
// written within milliseconds.
constexpr uint64_t names_max(uint64_t ring_bytes) {
  return std::min<uint64_t>(ring_bytes / 4096, uint64_t{1} << 17);
}
// A named request takes two positions. With this default the table therefore never fills up.
constexpr uint64_t default_name_entries(uint64_t ring_bytes) {
  return 2 * (names_max(ring_bytes) - 1) - 1;
}

}  // namespace caisson::log
