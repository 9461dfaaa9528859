// SPDX-License-Identifier: BSD-3-Clause
#include "core/archive/segment_reader.hpp"

#include <algorithm>
#include <cstring>

namespace caisson::archive {

namespace {

// So much stays in the processor's cache between the read and its checksums.
constexpr uint64_t kReadBytes = uint64_t{256} << 10;

Result<Label> label_at(const File& file, uint64_t at_bytes) {
  LabelLayout layout{};
  return file.read(at_bytes, std::as_writable_bytes(std::span(&layout, 1))).and_then([&] {
    return decode_label(layout);
  });
}

Result<Examined> scan(const File& file, const Label& first, uint64_t file_bytes) {
  Outline outline(first.summary.before);
  std::vector<std::byte> buffer;
  for (bool moved = true; moved;) {
    const Offset from = outline.last().end;
    const uint64_t at_bytes = outline.summary().place_of(from);
    buffer.resize(std::min(kStretchBytesMax, file_bytes - at_bytes));
    if (auto read = file.read(at_bytes, buffer); !read) return tl::unexpected(read.error());
    moved = outline.take({from, buffer}) == Outline::Stop::dry && outline.last().end != from;
  }
  return Examined{first.log, outline.segment(), file_bytes};
}

}  // namespace

Result<Examined> examine(const File& file) {
  const auto bytes = file.bytes();
  if (!bytes) return tl::unexpected(bytes.error());
  const auto first = label_at(file, 0);
  if (!first && first.error().code == Code::wrong_version) return tl::unexpected(first.error());
  const auto last = *bytes >= 2 * kLabelBytes ? label_at(file, *bytes - kLabelBytes) : first;
  // A payload may look like a label, but its author does not know the chain value (P14).
  const bool finished = last && last->finishes && last->summary.finished_bytes() == *bytes &&
                        (!first || first->summary.before == last->summary.before);
  if (finished) {
    const Segment segment{last->summary, last->summary.last, nullptr, true, !first};
    return Examined{last->log, segment, *bytes};
  }
  if (!first) return tl::unexpected(first.error());
  return scan(file, *first, *bytes);
}

Result<std::shared_ptr<const Points>> points_of(const File& file, const Segment& segment) {
  if (segment.points != nullptr) return segment.points;
  const Summary& summary = segment.summary;
  auto points = std::make_shared<Points>(summary.points);
  auto read =
      file.read(summary.place_of(summary.last.end), std::as_writable_bytes(std::span(*points)));
  if (!read) return tl::unexpected(read.error());
  if (crc_of(*points) != summary.points_crc) return fail(Code::damaged, "its index is corrupt");
  return points;
}

SegmentReader::SegmentReader(std::unique_ptr<File> file, Segment segment)
    : file_(std::move(file)),
      segment_(std::move(segment)),
      cursor_(segment_.summary.before),
      read_{cursor_.end, {}} {}

Code SegmentReader::seek(Position p) {
  log::Cursor from = segment_.summary.before;
  // Without a sound index, the way is only longer.
  const auto points = p > from.position ? points_of(*file_, segment_).value_or(nullptr) : nullptr;
  for (const Point& point : points != nullptr ? std::span(*points) : std::span<const Point>()) {
    if (point.after.position > p.value) break;
    if (point.after.end > from.end.value && point.after.end <= segment_.end.end.value)
      from = point.after.cursor();
  }
  cursor_ = from;
  read_ = {from.end, {}};
  for (log::EntryView passed; cursor_.position < p;) {
    if (next(passed) != Code::ok) return Code::damaged;
  }
  return Code::ok;
}

// Adds to the part of the next entry that was read already.
Code SegmentReader::fill() {
  const Offset from = read_.end();
  const uint64_t kept = from - cursor_.end;
  const uint64_t bytes = std::min({kReadBytes, kStretchBytesMax - kept, segment_.end.end - from});
  if (bytes == 0) return Code::damaged;
  // Pages of the buffer take memory only once a large entry needs them.
  if (buffer_ == nullptr) buffer_ = std::make_unique_for_overwrite<Buffer>();
  if (kept != 0) std::memmove(buffer_->data(), read_.at(cursor_.end), kept);
  const std::span all = std::span(*buffer_).first(kept + bytes);
  read_ = {cursor_.end, all.first(kept)};
  if (!file_->read(segment_.summary.place_of(from), all.subspan(kept))) return Code::damaged;
  read_.memory = all;
  return Code::ok;
}

Code SegmentReader::next(log::EntryView& out) {
  if (cursor_.position >= segment_.end.position)
    return cursor_ == segment_.end ? Code::not_yet : Code::damaged;
  for (;;) {
    const log::Step found = log::step(read_, cursor_);
    if (found.reason == log::Break::none) [[likely]] {
      out = {found.header,
             {read_.at(cursor_.end + log::kHeaderBytes), found.header.payload_bytes},
             found.next};
      cursor_ = found.next;
      return Code::ok;
    }
    if (found.reason != log::Break::window || fill() != Code::ok) return Code::damaged;
  }
}

}  // namespace caisson::archive
