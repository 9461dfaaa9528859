// SPDX-License-Identifier: BSD-3-Clause
// The payload of a time mark (R53); explained in docs/internals/format.md. A mark is a noop entry,
// so that releases without marks read over it.
#pragma once

#include <cstring>
#include <optional>
#include <span>

#include "core/log/entry_format.hpp"

namespace caisson::log {

inline constexpr uint32_t kTimeMarkMagic = 0x454d4954;  // "TIME"

struct TimeMark {
  uint32_t magic = kTimeMarkMagic;
  // 1: entries leave the rings for archives. `trimmed` then says what the user has dropped.
  uint32_t archived = 0;
  int64_t wall_ns = 0;   // since 1970, by the leader's clock, which may jump
  uint64_t age_ns = 0;   // of the log: the sum of the times in which leaders have marked it
  uint64_t trimmed = 0;  // a position
};
static_assert(sizeof(TimeMark) == 32);
static_assert(offsetof(TimeMark, wall_ns) == 8);

inline std::optional<TimeMark> time_mark_of(const EntryHeader& header,
                                            std::span<const std::byte> payload) {
  TimeMark mark;
  if (header.kind != static_cast<uint8_t>(Kind::noop) || payload.size() < sizeof mark)
    return std::nullopt;
  std::memcpy(&mark, payload.data(), sizeof mark);
  return mark.magic == kTimeMarkMagic ? std::optional(mark) : std::nullopt;
}

}  // namespace caisson::log
