// SPDX-License-Identifier: BSD-3-Clause
#include "core/archive/keeper.hpp"

#include <algorithm>

#include "base/text.hpp"
#include "core/log/ring_copy.hpp"

namespace caisson::archive {

namespace {

// While entries keep coming, a flush waits for so many times `flush_after_ns`.
constexpr uint64_t kBusyFlushFactor = 10;

}  // namespace

// Finds the entry after which to go on. The archive may end before the ring begins, after the
// ring's commit mark, or in entries that a recovery has dropped from the log.
Result<void> Keeper::align(const log::LogState& log) {
  // Readers need the anchor also while the disk takes no writes.
  const Result<void> tidied = shelf_.tidy(log.trimmed());
  const log::Cursor first = log.published_trim();
  const Position own = shelf_.all().empty() ? Position{} : shelf_.all().back().end.position;
  const Position both = std::max(first.position, std::min(own, log.committed()));
  if (tidied && both < own && compared_ == both) return {};
  log::EntryView entry{{}, {}, first};
  if (both > first.position && log.read(both, entry) != Code::ok) return {};  // at the next call
  log::Cursor anchor = entry.cursor;
  bool ahead = both < own;
  if (own > first.position) {
    const auto archived = cursor_at(shelf_.folder(), shelf_.all(), both);
    // Segments after a gap cannot be compared before the log reaches them. They are of another
    // history if their term is an older one, and they must not make a ring wait that fills up.
    const bool stale = ahead && (shelf_.all().back().end.term < anchor.term ||
                                 anchor.end - first.end >= log.ring().bytes() / 2);
    if (!archived && archived.error().code == Code::not_found && !stale) {
      anchor = first;
    } else if (archived != anchor) {
      if (auto moved = shelf_.set_aside_after(first.position); !moved) return moved;
      anchor = first;
      ahead = false;
    }
  }
  shelf_.anchor_at(anchor);
  if (!tidied) return tidied;
  durable_ = anchor.position;
  compared_ = ahead ? std::optional(both) : std::nullopt;
  if (!ahead) tail_ = anchor;
  return {};
}

void Keeper::publish(Segment segment) {
  segment.serial = serial_;
  serial_ = shelf_.put_last(std::move(segment));
}

Result<void> Keeper::flush(bool finishes) {
  auto segment = finishes ? writer_->finish()
                          : writer_->flush().map([&] { return writer_->outline().segment(); });
  if (!segment) return tl::unexpected(segment.error());
  durable_ = segment->end.position;
  publish(*segment);
  flushed_ = std::move(*segment);
  if (finishes) writer_.reset();
  return {};
}

// The entries since the last flush are still in the ring, and are copied again.
void Keeper::abandon() {
  tail_.reset();
  const auto writer = std::move(writer_);
  if (writer == nullptr || shelf_.find(serial_) == nullptr) return;
  if (flushed_) return publish(*flushed_);
  shelf_.forget_last(writer->outline().summary().before);
}

Result<uint64_t> Keeper::copy(const log::LogState& log, uint64_t now_ns) {
  const log::Cursor from = *tail_;
  const Offset end = log.committed_end();
  if (end <= from.end) return 0;
  const uint64_t bytes = std::min({end - from.end, kStretchBytesMax, log.ring().bytes()});
  if (auto room = shelf_.expect_room(bytes); !room) return tl::unexpected(room.error());
  // The writer verifies the copy, so the ring may be corrupt without harm to the archive.
  buffer_.resize(bytes);
  if (!log::copy_committed(log, from.end, buffer_)) return 0;
  if (writer_ == nullptr) {
    auto made = SegmentWriter::create(shelf_.folder(), shelf_.log(), from, cuts_);
    if (!made) return tl::unexpected(made.error());
    writer_ = std::move(*made);
    serial_ = 0;
    flushed_.reset();
  }
  if (!unflushed()) unflushed_since_ns_ = now_ns;
  copied_ns_ = now_ns;
  const Position marked = writer_->outline().summary().mark.position;
  const auto stop = writer_->append({from.end, buffer_});
  if (!stop) return tl::unexpected(stop.error());
  tail_ = writer_->last();
  if (*tail_ == from && from.position >= log.trimmed()) {
    return fail(Code::damaged, formatted("entry {} is corrupt in the ring", from.position + 1));
  }
  if (*stop == Outline::Stop::cut) return flush(true).map([&] { return tail_->end - from.end; });
  // Readers by time need each mark at once. All other readers still find these entries in the ring.
  if (writer_->outline().summary().mark.position != marked) publish(writer_->outline().segment());
  return tail_->end - from.end;
}

Result<uint64_t> Keeper::poll(const log::LogState& log, uint64_t now_ns) {
  const bool writes = writer_ != nullptr && log.committed_end() > writer_->last().end;
  if (writes && shelf_.folder().keeps_entries() && writer_->is_cut_short()) {
    if (flushed_) shelf_.note_damage(serial_, true);
    abandon();
  }
  if (writer_ != nullptr && serial_ != 0) {
    const Segment* const own = shelf_.find(serial_);
    if (own == nullptr || own->damaged) abandon();
  }
  if (tail_ && tail_->position < log.trimmed()) {  // the replica has got a new base
    if (unflushed()) (void)flush(false);           // else these entries are fetched, too
    abandon();
  }
  Result<uint64_t> copied = 0;
  if (!tail_) copied = align(log).map([] { return uint64_t{0}; });
  if (tail_) copied = copy(log, now_ns);
  const bool due =
      unflushed() && (writer_->unflushed_bytes() >= log.ring().bytes() / 8 ||
                      now_ns - copied_ns_ >= flush_after_ns_ ||
                      now_ns - unflushed_since_ns_ >= kBusyFlushFactor * flush_after_ns_);
  if (copied && due) copied = flush(false).and_then([&] { return copied; });
  if (!copied) abandon();
  return copied;
}

}  // namespace caisson::archive
