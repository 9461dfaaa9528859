// SPDX-License-Identifier: BSD-3-Clause
#include "core/archive/segment_writer.hpp"

#include <algorithm>

#include "core/archive/segment_reader.hpp"

namespace caisson::archive {

namespace {

Result<void> write_label(File& file, uint64_t at_bytes, const Label& label) {
  const LabelLayout layout = encode(label);
  return file.write(at_bytes, std::as_bytes(std::span(&layout, 1)));
}

// The entries are flushed first, because the last label says that they need no verification at a
// start.
Result<Segment> write_end(File& file, const LogIdentity& log, Segment segment) {
  Summary& summary = segment.summary;
  const std::span points(*segment.points);
  summary.points_crc = crc_of(points);
  const uint64_t at_bytes = summary.place_of(summary.last.end);
  Result<void> done = file.flush();
  if (done) done = file.write(at_bytes, std::as_bytes(points));
  if (done) done = write_label(file, at_bytes + points.size_bytes(), {log, summary, true});
  if (done) done = file.flush();
  if (!done) return tl::unexpected(done.error());
  segment.finished = true;
  return segment;
}

// After a failed flush, the kernel shows bytes that are not on the disk, and will not write them.
// It may drop them at any time, so the very buffer that is written is verified.
Result<void> write_again(File& file, const Segment& segment) {
  const Offset end = segment.summary.last.end;
  log::Cursor from = segment.summary.before;
  for (const Point& point : *segment.points) {
    if (point.after.cursor().end + kUnflushedBytesMax <= end) from = point.after.cursor();
  }
  Outline outline(from);
  std::vector<std::byte> buffer;
  for (Offset at = from.end; at < end; at = at + buffer.size()) {
    buffer.resize(std::min(kStretchBytesMax, end - at));
    if (auto read = file.read(segment.summary.place_of(at), buffer); !read) return read;
    if (!segment.damaged) {
      (void)outline.take({at, buffer});
      if (outline.last().end == at) return fail(Code::damaged, "its last entries have changed");
      buffer.resize(outline.last().end - at);
    }
    if (auto written = file.write(segment.summary.place_of(at), buffer); !written) return written;
  }
  return {};
}

}  // namespace

Result<std::unique_ptr<SegmentWriter>> SegmentWriter::create(Folder& folder, const LogIdentity& log,
                                                             const log::Cursor& before,
                                                             std::optional<Cuts> cuts,
                                                             std::string_view ending) {
  auto file = folder.open(segment_name(before.position).append(ending), Folder::Use::create);
  if (!file) return tl::unexpected(file.error());
  Result<void> done = write_label(**file, 0, {log, {before, before}, false});
  if (done) done = (*file)->flush();
  if (done) done = folder.flush();
  if (!done) return tl::unexpected(done.error());
  return std::make_unique<SegmentWriter>(std::move(*file), log, Outline(before, cuts));
}

Result<Outline::Stop> SegmentWriter::append(const log::Stretch& stretch) {
  if (unflushed_bytes_ + stretch.bytes() > kUnflushedBytesMax) {
    if (auto flushed = flush(); !flushed) return tl::unexpected(flushed.error());
  }
  const Outline::Stop stop = outline_.take(stretch);
  const auto sound = stretch.memory.first(last().end - stretch.first);
  unflushed_bytes_ += sound.size();
  return file_->write(outline_.summary().place_of(stretch.first), sound).map([&] { return stop; });
}

Result<void> SegmentWriter::flush() {
  unflushed_bytes_ = 0;
  return file_->flush();
}

bool SegmentWriter::is_cut_short() const {
  return file_->bytes().value_or(UINT64_MAX) < outline_.summary().place_of(last().end);
}

Result<Segment> SegmentWriter::finish() { return write_end(*file_, log_, outline_.segment()); }

Result<Segment> finish_abandoned(File& file, const LogIdentity& log, Segment segment) {
  const uint64_t end_bytes = segment.summary.place_of(segment.summary.last.end);
  return file.shorten(end_bytes).and_then([&] { return write_again(file, segment); }).and_then([&] {
    return write_end(file, log, std::move(segment));
  });
}

}  // namespace caisson::archive
