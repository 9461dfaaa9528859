// SPDX-License-Identifier: BSD-3-Clause
// Payloads of the entries that belong to named requests (R49); explained in
// docs/internals/format.md.
#pragma once

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <cstring>
#include <optional>
#include <span>
#include <string_view>

#include "caisson/types.hpp"

namespace caisson::log {

// A name and its request. The bytes of the name follow. A name entry holds one such record, and the
// request is the next entry of the same batch. From format level 3 on, the entry ends with its
// tick. A checkpoint holds many records.
struct NameRecord {
  uint64_t position;  // of the request
  uint64_t term;
  uint64_t through;  // the name is remembered while the log ends at or before this position
  uint64_t payload_crc64;
  uint32_t payload_bytes;
  uint32_t name_bytes;
};
static_assert(sizeof(NameRecord) == 40);

struct Named {
  NameRecord record{};
  std::string_view name;
};

// Takes one record off the front of `bytes`. Empty: there is none, or it is malformed.
inline std::optional<Named> take_name(std::span<const std::byte>& bytes) {
  Named named;
  if (bytes.size() < sizeof named.record) return std::nullopt;
  std::memcpy(&named.record, bytes.data(), sizeof named.record);
  const auto rest = bytes.subspan(sizeof named.record);
  const size_t length = named.record.name_bytes;
  if (length == 0 || length > std::min(kRequestNameBytesMax, rest.size())) return std::nullopt;
  named.name = {reinterpret_cast<const char*>(rest.data()), length};
  bytes = rest.subspan(length);
  return named;
}

// Takes the place of a repeated request in its stream.
struct RepeatPayload {
  uint64_t position;  // of the first request with that name
  uint64_t term;
  uint32_t payload_crc;  // of the request, as the stream table keeps it
  uint32_t reserved;
};
static_assert(sizeof(RepeatPayload) == 24);

// The most names that a log remembers by position. Their checkpoint then fits into a 32nd of the
// ring, and is written within milliseconds.
constexpr uint64_t names_max(uint64_t ring_bytes) {
  return std::min<uint64_t>(ring_bytes / 4096, uint64_t{1} << 17);
}
// A named request takes two positions. With this default the table therefore never fills up.
constexpr uint64_t default_name_entries(uint64_t ring_bytes) {
  return 2 * (names_max(ring_bytes) - 1) - 1;
}

// ---- Names that are remembered for a time ----

inline constexpr uint32_t kRecentNamesLevel = 3;  // the format level of all that follows

// The leaders of a log count its ticks, each going on from the last tick in the log.
inline constexpr uint64_t kNameTickNs = 500'000'000;
// A name is remembered for 30 s. It may have come at the end of its tick, which costs one more.
// Another two allow for a clock that steps or runs fast.
inline constexpr uint64_t kNameTicks = 30'000'000'000 / kNameTickNs + 3;

// The payload of a noop entry that only lets names expire.
inline constexpr uint32_t kTickMark = 0x4b434954;  // "TICK"
struct TickPayload {
  uint32_t mark = kTickMark;
  uint32_t reserved = 0;
  uint64_t tick = 0;
};
static_assert(sizeof(TickPayload) == 16);

// Stands for a name. If a log holds a million names and takes 30,000 a second, the chance that two
// different ones meet is below 10^-10 in a year.
using NameDigest = std::array<uint32_t, 3>;

// Follows the CheckpointHeader of a part with recent names. The names follow, oldest first.
inline constexpr uint32_t kRecentMark = 0x5359454b;  // "KEYS"
struct RecentPart {
  uint32_t mark = kRecentMark;
  uint32_t position_high = 0;  // the upper half of the positions of these requests
  uint64_t term = 0;           // of these requests
  uint64_t tick = 0;           // of these names
  uint64_t log_tick = 0;       // the last one before the checkpoint
};
static_assert(sizeof(RecentPart) == 32);

struct RecentRecord {
  NameDigest digest;
  uint32_t position_low;
  uint64_t fingerprint;
};
static_assert(sizeof(RecentRecord) == 24);

// Tells the payloads of two requests with the same name apart.
constexpr uint64_t fingerprint_of(uint64_t payload_crc64, uint64_t payload_bytes) {
  return payload_crc64 + payload_bytes;
}

// The room for the recent names in a checkpoint. With a ring of 64 MiB, it lasts for 11,000 names
// a second.
constexpr uint64_t recent_names_bytes_max(uint64_t ring_bytes) {
  return std::min<uint64_t>(ring_bytes / 8, uint64_t{16} << 20);
}

}  // namespace caisson::log
