// SPDX-License-Identifier: BSD-3-Clause
#include "core/archive/segment_format.hpp"

#include <algorithm>
#include <charconv>

#include "base/text.hpp"

namespace caisson::archive {

namespace {

constexpr std::string_view kSegmentEnding = ".segment";
constexpr size_t kNameDigits = 20;

uint32_t checksum_of(const LabelLayout& layout) {
  return log::crc32c(log::kCrcSeed, &layout, offsetof(LabelLayout, checksum));
}

bool possible(const LabelLayout& label) {
  const StoredCursor& before = label.before;
  const StoredCursor& last = label.last;
  return label.finishes <= 1 && label.points <= kPointsMax && before.end <= last.end &&
         last.end <= log::kNumberMax && (before.end | last.end) % log::kEntryAlignBytes == 0 &&
         before.position <= last.position && last.position <= log::kNumberMax &&
         last.position - before.position <= (last.end - before.end) / log::kHeaderBytes &&
         label.mark_position <= last.position;
}

}  // namespace

LabelLayout encode(const Label& label) {
  const Summary& summary = label.summary;
  LabelLayout out{};
  out.magic = kSegmentMagic;
  out.format = kSegmentFormat;
  out.finishes = label.finishes ? 1 : 0;
  std::ranges::copy(label.log.cluster, out.cluster);
  out.log = label.log.log;
  out.before = StoredCursor::of(summary.before);
  out.last = StoredCursor::of(summary.last);
  out.mark_position = summary.mark.position.value;
  out.mark_end = summary.mark.end.value;
  out.mark = summary.mark.mark;
  out.wall_max_ns = summary.wall_max_ns;
  out.data_entries = summary.data_entries;
  out.state_entries = summary.state_entries;
  out.points = summary.points;
  out.points_crc = summary.points_crc;
  out.checksum = checksum_of(out);
  return out;
}

Result<Label> decode_label(const LabelLayout& layout) {
  if (layout.magic != kSegmentMagic || layout.checksum != checksum_of(layout))
    return fail(Code::damaged, "its label is corrupt");
  if (layout.format > kSegmentFormat)
    return fail(Code::wrong_version, "it has a newer format: use a newer caisson");
  if (layout.format == 0 || !possible(layout)) return fail(Code::damaged, "its label is corrupt");
  Label label;
  std::ranges::copy(layout.cluster, label.log.cluster.begin());
  label.log.log = layout.log;
  label.summary = {layout.before.cursor(),
                   layout.last.cursor(),
                   {Position{layout.mark_position}, Offset{layout.mark_end}, layout.mark},
                   layout.wall_max_ns,
                   layout.data_entries,
                   layout.state_entries,
                   layout.points,
                   layout.points_crc};
  label.finishes = layout.finishes != 0;
  return label;
}

uint32_t crc_of(std::span<const Point> points) {
  return log::crc32c(log::kCrcSeed, points.data(), points.size_bytes());
}

std::string segment_name(Position before) {
  return formatted("{:0{}}{}", before + 1, kNameDigits, kSegmentEnding);
}

std::optional<Position> position_before(std::string_view name) {
  if (name.size() != kNameDigits + kSegmentEnding.size() || !name.ends_with(kSegmentEnding))
    return std::nullopt;
  uint64_t first = 0;
  const char* const end = name.data() + kNameDigits;
  if (std::from_chars(name.data(), end, first).ptr != end || first == 0) return std::nullopt;
  return Position{first - 1};
}

}  // namespace caisson::archive
