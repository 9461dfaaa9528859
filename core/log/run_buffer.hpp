// SPDX-License-Identifier: BSD-3-Clause
// Short payloads, laid out as consecutive entries whose headers are still missing. RunWriter fills
// the headers in, and the bytes then go from here to the rings.
#pragma once

#include <cstring>
#include <span>

#include "core/log/entry_format.hpp"

namespace caisson::log {

// Copies a payload behind the header at `entry`, pads it with zeros, and returns its checksum.
inline uint32_t copy_payload(std::byte* entry, std::span<const std::byte> payload) {
  if (payload.size() % kEntryAlignBytes != 0) {
    std::memset(entry + entry_bytes(payload.size()) - kEntryAlignBytes, 0, kEntryAlignBytes);
  }
  return copy_crc32c(kCrcSeed, entry + kHeaderBytes, payload.data(), payload.size());
}

class RunBuffer {
 public:
  static constexpr size_t kPayloadMax = kCrcBulkBytes - 1;  // add() then calls no function
  static constexpr size_t kFullBytes = 1024;                // docs/decisions.md

  // Lies in the place of a missing header.
  struct Note {
    uint32_t payload_bytes;
    uint32_t payload_crc;
  };
  static Note note_at(const std::byte* entry) {
    Note note{};
    std::memcpy(&note.payload_bytes, entry, 4);
    std::memcpy(&note.payload_crc, entry + 4, 4);
    return note;
  }

  // Preconditions: the buffer is not full, and the payload has at most kPayloadMax bytes.
  void add(std::span<const std::byte> payload) {
    std::byte* const entry = bytes_ + used_;
    used_ += entry_bytes(payload.size());
    const Note note{static_cast<uint32_t>(payload.size()), copy_payload(entry, payload)};
    std::memcpy(entry, &note.payload_bytes, 4);
    std::memcpy(entry + 4, &note.payload_crc, 4);
  }
  bool full() const { return used_ >= kFullBytes; }
  std::span<std::byte> entries() { return {bytes_, used_}; }
  void clear() { used_ = 0; }

 private:
  size_t used_ = 0;
  alignas(kCacheLineBytes) std::byte bytes_[kFullBytes + entry_bytes(kPayloadMax)];
};

}  // namespace caisson::log
