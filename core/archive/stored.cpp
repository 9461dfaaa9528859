// SPDX-License-Identifier: BSD-3-Clause
#include "core/archive/stored.hpp"

#include <algorithm>

#include "base/text.hpp"
#include "core/archive/segment_reader.hpp"

namespace caisson::archive {

namespace {

tl::unexpected<Error> corrupt_after(const Folder& folder, const Segment& segment, Position p) {
  return fail(Code::damaged,
              formatted("{}/{} is corrupt after entry {}", folder.path(), segment.name(), p));
}

}  // namespace

Result<StoredArchive> StoredArchive::open(const std::string& path, const LogIdentity& log,
                                          const log::Cursor& end) {
  StoredArchive stored;
  stored.folder_ = folder_at(path);
  stored.log_ = log;
  const auto inventory = take_inventory(*stored.folder_, log);
  if (!inventory) return tl::unexpected(inventory.error());
  for (const Segment& segment : inventory->segments) {
    if (segment.summary.mark.position != Position{}) stored.latest_mark_ = segment.summary.mark;
  }
  const Segments proven = trace(*stored.folder_, inventory->segments, end).proven;
  stored.before_ = end;
  auto first = proven.end();
  for (; first != proven.begin() && (first - 1)->end == stored.before_; --first)
    stored.before_ = (first - 1)->summary.before;
  stored.segments_.assign(first, proven.end());
  return stored;
}

void StoredArchive::leave_out_through(Position p) {
  const auto kept = std::ranges::upper_bound(segments_, p, {},
                                             [](const Segment& each) { return each.end.position; });
  if (kept != segments_.begin()) before_ = (kept - 1)->end;
  segments_.erase(segments_.begin(), kept);
}

uint64_t StoredArchive::bytes() const {
  return segments_.empty() ? 0 : segments_.back().end.end - before_.end;
}

Term StoredArchive::term_at(Position p) const {
  if (p <= before_.position) return p == before_.position ? before_.term : Term{};
  for (const Segment& segment : segments_) {
    if (segment.end.position < p) continue;
    auto file = folder_->open(segment.name(), Folder::Use::read);
    if (!file) break;
    SegmentReader reader(std::move(*file), segment);
    for (log::EntryView entry; reader.next(entry) == Code::ok;) {
      if (entry.cursor.position == p) return entry.cursor.term;
    }
    break;
  }
  return {};
}

Result<void> StoredArchive::for_each(const Visit& visit) const {
  for (const Segment& segment : segments_) {
    auto file = folder_->open(segment.name(), Folder::Use::read);
    if (!file) return tl::unexpected(file.error());
    SegmentReader reader(std::move(*file), segment);
    log::EntryView entry;
    Code code = Code::ok;
    while ((code = reader.next(entry)) == Code::ok) visit(entry.header, entry.payload);
    if (code != Code::not_yet) return corrupt_after(*folder_, segment, reader.cursor().position);
  }
  return {};
}

Result<void> StoredArchive::copy(const Segment& segment, Folder& to) const {
  const auto file = folder_->open(segment.name(), Folder::Use::read);
  if (!file) return tl::unexpected(file.error());
  const auto made = SegmentWriter::create(to, log_, segment.summary.before);
  if (!made) return tl::unexpected(made.error());
  SegmentWriter& writer = **made;
  for (std::vector<std::byte> buffer; writer.last() != segment.end;) {
    const Offset from = writer.last().end;
    buffer.resize(std::min(kStretchBytesMax, segment.end.end - from));
    const auto stop = (*file)->read(segment.summary.place_of(from), buffer).and_then([&] {
      return writer.append({from, buffer});
    });
    if (!stop) return tl::unexpected(stop.error());
    if (writer.last().end == from) return corrupt_after(*folder_, segment, writer.last().position);
  }
  return writer.finish().map([](const Segment& /*finished*/) {});
}

Result<void> Packer::write_pending() {
  for (std::span<const std::byte> left = pending_; !left.empty();) {
    if (writer_ == nullptr) {
      auto made = SegmentWriter::create(folder_, log_, last_, cuts_);
      if (!made) return tl::unexpected(made.error());
      writer_ = std::move(*made);
    }
    const auto stop = writer_->append({last_.end, left});
    if (!stop) return tl::unexpected(stop.error());
    if (writer_->last() == last_)
      return fail(Code::internal, "an entry does not continue the chain");
    left = left.subspan(writer_->last().end - last_.end);
    last_ = writer_->last();
    if (*stop != Outline::Stop::cut) continue;
    if (auto finished = std::exchange(writer_, nullptr)->finish(); !finished)
      return tl::unexpected(finished.error());
  }
  pending_.clear();
  return {};
}

void Packer::add(std::span<const std::byte> entry) {
  if (outcome_ && pending_.size() + entry.size() > kStretchBytesMax) outcome_ = write_pending();
  if (outcome_) pending_.insert(pending_.end(), entry.begin(), entry.end());
}

Result<void> Packer::finish() {
  if (outcome_) outcome_ = write_pending();
  if (!outcome_ || writer_ == nullptr) return outcome_;
  return writer_->finish().map([](const Segment& /*finished*/) {});
}

}  // namespace caisson::archive
