// SPDX-License-Identifier: BSD-3-Clause
#include "core/feed/copies.hpp"

#include <algorithm>
#include <cstring>

#include "base/unheld_read.hpp"
#include "core/log/ring_copy.hpp"

namespace caisson::feed {

namespace {

// The room for a body of this size. The frame only grows.
std::byte* body_of(std::vector<std::byte>& frame, size_t bytes) {
  if (frame.size() < sizeof(Prefix) + bytes) frame.resize(sizeof(Prefix) + bytes);
  return frame.data() + sizeof(Prefix);
}

}  // namespace

log::Cursor newest_of(const log::LogState& state) {
  log::Cursor newest;
  const bool found = state.committed_cursor(state.committed(), newest) == Code::ok;
  return found ? newest : state.published_trim();
}

Copies::Copies(const Source& source, const log::Cursor& after, bool past)
    : source_(source), archive_(past ? source.archive() : nullptr), passed_(after) {}

Code Copies::judge() {
  const log::LogState& state = source_.state();
  // A new mirror gets no entry that the user has dropped.
  const bool is_new = passed_.position == Position{};
  if (is_new && source_.trimmed() != Position{}) return Code::trimmed;
  const log::Cursor newest = newest_of(state);
  if (passed_.position > newest.position)
    return passed_by(passed_.term, newest) ? Code::set_back : Code::not_yet;
  log::Cursor own;
  const Code code = state.committed_cursor(passed_.position, own);
  if (code == Code::ok) return own == passed_ ? Code::ok : Code::set_back;
  if (code != Code::trimmed) return code;
  // The next entry proves the history, too.
  std::vector<std::byte> frame;
  const log::Cursor after = passed_;
  const Code found = next(frame, log::kHeaderBytes);
  passed_ = after;
  return found;
}

log::Cursor Copies::oldest() {
  const log::LogState& state = source_.state();
  const Position trimmed = source_.trimmed();
  log::Cursor oldest;
  if (state.committed_cursor(trimmed, oldest) == Code::ok) return oldest;
  if (archive_ == nullptr) return state.published_trim();
  log::EntryView entry;
  if (archive_->find(trimmed) && archive::Reader(*archive_).read(trimmed, entry) == Code::ok)
    return entry.cursor;
  const auto first = archive_->find(trimmed + 1) ? trimmed + 1 : archive_->first_after(trimmed);
  const auto segment = first ? archive_->find(*first) : std::nullopt;
  return segment ? segment->summary.before : state.published_trim();
}

Code Copies::next(std::vector<std::byte>& frame, size_t wanted_bytes) {
  body_bytes_ = 0;
  const Code code = from_ring(frame, wanted_bytes);
  if (code == Code::ok) reader_.reset();  // an open file would keep its space after a trim
  if (code == Code::ok || code == Code::not_yet || archive_ == nullptr) return code;
  const Position next = passed_.position + 1;
  if (archive_->find(next)) return from_archive(frame, wanted_bytes);
  return next <= source_.trimmed() ? Code::trimmed : Code::damaged;
}

void Copies::pass_sound_entries(const std::vector<std::byte>& frame, size_t copied_bytes) {
  const log::Stretch copy{passed_.end, Bytes(frame).subspan(sizeof(Prefix), copied_bytes)};
  for (log::Step next = log::step(copy, passed_); next.reason == log::Break::none;
       next = log::step(copy, passed_)) {
    passed_ = next.next;
  }
  body_bytes_ = passed_.end - copy.first;
}

// An application may trim through its commit mark. So trimmed entries count as long as they are
// still in the ring.
Code Copies::from_ring(std::vector<std::byte>& frame, size_t wanted_bytes) {
  const log::LogState& state = source_.state();
  const log::Ring& ring = state.ring();
  const Offset from = passed_.end;
  const Offset end = state.committed_end();
  if (end <= from) return Code::not_yet;
  if (end - from > ring.bytes()) return Code::trimmed;
  [[maybe_unused]] const UnheldRead unheld;
  // The headers only say how much to copy.
  size_t bytes = 0;
  do {
    const size_t more = log::entry_bytes(log::load_header(ring.at(from + bytes)).payload_bytes);
    if (more > end - from - bytes || bytes + more > kBodyBytesMax) break;
    bytes += more;
  } while (bytes < wanted_bytes && bytes < end - from);
  if (!log::copy_committed(state, from, {body_of(frame, bytes), bytes})) return Code::trimmed;
  pass_sound_entries(frame, bytes);
  if (body_bytes_ != 0) return Code::ok;
  return passed_.position < state.trimmed() ? Code::trimmed : Code::damaged;
}

Code Copies::from_archive(std::vector<std::byte>& frame, size_t wanted_bytes) {
  if (!reader_) reader_.emplace(*archive_);
  size_t bytes = 0;
  log::EntryView entry;
  for (Position p = passed_.position + 1; bytes < wanted_bytes; p = p + 1) {
    if (reader_->read(p, entry) != Code::ok) break;
    const size_t more = log::entry_bytes(entry.payload.size());
    if (bytes + more > kBodyBytesMax) break;
    std::byte* const to = body_of(frame, bytes + more) + bytes;
    std::memcpy(to, &entry.header, log::kHeaderBytes);
    std::fill(std::ranges::copy(entry.payload, to + log::kHeaderBytes).out, to + more,
              std::byte{0});
    bytes += more;
  }
  if (bytes == 0) return Code::damaged;
  pass_sound_entries(frame, bytes);
  return body_bytes_ != 0 ? Code::ok : Code::set_back;
}

}  // namespace caisson::feed
