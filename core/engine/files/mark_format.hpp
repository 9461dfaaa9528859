// SPDX-License-Identifier: BSD-3-Clause
// The mark of a log remembers how far its region had come. It lies outside of the data directory,
// and stays when the directory is put back from an older copy (P27). docs/internals/format.md,
// "Mark".
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>

#include "caisson/types.hpp"
#include "core/log/remembered.hpp"

namespace caisson::engine {

struct Mark {
  uint64_t generation = 0;  // the higher one of two is the newer; not 0
  LogIdentity log;
  std::array<uint8_t, 16> region_file{};  // its uuid, as in the region's identity
  std::array<uint8_t, 16> boot{};         // of the machine when it was written
  bool ended = false;  // the replica was closed in good order, and changed nothing later
  log::Remembered memory;
  bool operator==(const Mark&) const = default;
};

inline constexpr size_t kMarkBytes = 128;
inline constexpr size_t kMarkSlotBytes = 512;  // a sector, so that a power cut tears one mark only
inline constexpr size_t kMarkFileBytes = 2 * kMarkSlotBytes;
using MarkBytes = std::array<std::byte, kMarkBytes>;

MarkBytes encode(const Mark& mark);
// Nothing if these bytes are no mark, or one of another version.
std::optional<Mark> decode_mark(std::span<const std::byte> bytes);
// The newer mark of the two that a file holds.
std::optional<Mark> newest_mark(std::span<const std::byte> file);

}  // namespace caisson::engine
