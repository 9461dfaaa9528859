// SPDX-License-Identifier: BSD-3-Clause
#include "core/archive/holes.hpp"

#include <algorithm>
#include <utility>

namespace caisson::archive {

namespace {

// The place after the first entry of `bytes` that has a sound header, and may follow `last`.
std::optional<log::Cursor> after_next_header(const log::Stretch& bytes, const log::Cursor& last) {
  for (Offset at = bytes.first; at + log::kHeaderBytes <= bytes.end();
       at = at + log::kEntryAlignBytes) {
    const log::EntryHeader header = log::load_header(bytes.at(at));
    if (header.offset_line == log::offset_line(at) && header.position > last.position.value &&
        header.term >= last.term.value && log::header_sound(header)) {
      return log::Cursor{Position{header.position}, at + log::entry_bytes(header.payload_bytes),
                         Term{header.term}, header.chain};
    }
  }
  return std::nullopt;
}

void join(Segment& segment, const Segment& run) {
  auto points = std::make_shared<Points>(*segment.points);
  points->push_back({StoredCursor::of(run.summary.before), 0});
  points->insert(points->end(), run.points->begin(), run.points->end());
  Summary& summary = segment.summary;
  summary.last = segment.end = run.end;
  if (run.summary.mark.position != Position{}) summary.mark = run.summary.mark;
  summary.wall_max_ns = std::max(summary.wall_max_ns, run.summary.wall_max_ns);
  summary.data_entries += run.summary.data_entries;
  summary.state_entries += run.summary.state_entries;
  summary.points = static_cast<uint32_t>(points->size());
  segment.points = std::move(points);
  segment.damaged = true;
}

}  // namespace

Result<Segment> read_past_holes(const File& file, Segment segment, Position wanted) {
  if (segment.finished) return segment;
  const auto file_bytes = file.bytes();
  if (!file_bytes) return tl::unexpected(file_bytes.error());
  const auto within = [&](Offset at) { return segment.summary.place_of(at) <= *file_bytes; };
  std::vector<std::byte> buffer;
  std::optional<Outline> run;  // after the last hole
  for (Offset at = segment.end.end; segment.end.position < wanted && within(at);) {
    const uint64_t place = segment.summary.place_of(at);
    buffer.resize(std::min(kStretchBytesMax, *file_bytes - place));
    if (auto read = file.read(place, buffer); !read) return tl::unexpected(read.error());
    // The file of a running node may have grown since it was examined.
    if (!run && !segment.damaged && at == segment.end.end &&
        log::step(log::Stretch{at, buffer}, segment.end).reason == log::Break::none)
      break;
    if (run) {
      const bool goes_on = run->take({at, buffer}) == Outline::Stop::dry && run->last().end != at;
      at = run->last().end;
      if (!goes_on) join(segment, std::exchange(run, std::nullopt)->segment());
    } else if (const auto next = after_next_header({at, buffer}, segment.end)) {
      at = run.emplace(*next).last().end;
    } else {
      at = at + kStretchBytesMax;
    }
  }
  return segment;
}

}  // namespace caisson::archive
