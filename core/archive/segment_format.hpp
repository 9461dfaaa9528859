// SPDX-License-Identifier: BSD-3-Clause
// The layout of a segment of an archive (R53); explained in docs/internals/format.md.
//
//   label | entries, as in the ring | index of points | label
//
// An unfinished segment ends after its entries, or within them.
#pragma once

#include <cstddef>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "core/log/time_marks.hpp"

namespace caisson::archive {

inline constexpr uint32_t kSegmentMagic = 0x47455343;  // "CSEG"
inline constexpr uint16_t kSegmentFormat = 1;
inline constexpr uint32_t kPointsMax = 1U << 20;  // that a decoder takes
// A writer flushes before more than this is unflushed.
inline constexpr uint64_t kUnflushedBytesMax = uint64_t{12} << 20;

struct StoredCursor {
  uint64_t position;
  uint64_t end;
  uint64_t term;
  uint32_t chain;
  uint32_t is_mark;  // only in a Point; 1: the entry is a time mark

  static StoredCursor of(const log::Cursor& cursor) {
    return {cursor.position.value, cursor.end.value, cursor.term.value, cursor.chain, 0};
  }
  log::Cursor cursor() const { return {Position{position}, Offset{end}, Term{term}, chain}; }
};
static_assert(sizeof(StoredCursor) == 32);

// A place where a reader can begin.
struct Point {
  StoredCursor after;
  int64_t wall_ns;  // of a time mark
};
static_assert(sizeof(Point) == 40);

struct LabelLayout {
  uint32_t magic;
  uint16_t format;
  uint16_t finishes;  // 0: the label at the start, which describes no entry; 1: the one at the end
  uint8_t cluster[16];
  uint64_t log;
  StoredCursor before;
  StoredCursor last;
  uint64_t mark_position;
  uint64_t mark_end;
  log::TimeMark mark;
  int64_t wall_max_ns;
  uint64_t data_entries;
  uint64_t state_entries;
  uint32_t points;
  uint32_t points_crc;
  uint8_t reserved[12];
  uint32_t checksum;  // CRC32C of all bytes before it
};
static_assert(sizeof(LabelLayout) == 192);
static_assert(offsetof(LabelLayout, before) == 32);
static_assert(offsetof(LabelLayout, mark) == 112);
static_assert(offsetof(LabelLayout, points) == 168);
inline constexpr uint64_t kLabelBytes = sizeof(LabelLayout);

// Describes the entries of a segment.
struct Summary {
  log::Cursor before;  // its first entry
  log::Cursor last;
  log::PlacedMark mark{};           // the last one
  int64_t wall_max_ns = INT64_MIN;  // of all marks
  uint64_t data_entries = 0;
  uint64_t state_entries = 0;  // those of them that look like a recipe's, or like RocksDB's
  uint32_t points = 0;
  uint32_t points_crc = 0;  // only of a finished segment

  // Where the byte at this offset of the log lies in the file.
  uint64_t place_of(Offset at) const { return kLabelBytes + (at - before.end); }
  uint64_t finished_bytes() const {
    return place_of(last.end) + uint64_t{points} * sizeof(Point) + kLabelBytes;
  }
};

struct Label {
  LogIdentity log;
  Summary summary;
  bool finishes = false;
};

LabelLayout encode(const Label& label);
// damaged: these bytes are no label · wrong_version.
Result<Label> decode_label(const LabelLayout& layout);
uint32_t crc_of(std::span<const Point> points);

// "00000000000000000001.segment" for the segment after position 0.
std::string segment_name(Position before);
// The reverse. Nothing: the file is no segment.
std::optional<Position> position_before(std::string_view name);
// These follow the name of a segment: while it is being fetched, and if it does not fit the log.
inline constexpr std::string_view kFetchedEnding = ".part";
inline constexpr std::string_view kAsideEnding = ".aside";

}  // namespace caisson::archive
