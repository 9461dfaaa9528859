// SPDX-License-Identifier: BSD-3-Clause
#include "core/archive/giver.hpp"

#include <algorithm>

#include "core/log/ring_copy.hpp"

namespace caisson::archive {

namespace {

// The asker makes one segment of it.
constexpr uint64_t kFromRingBytesMax = uint64_t{1} << 30;

// Says where the answer begins, and how long it is. False: it would lie outside of these entries.
bool place(const log::Cursor& before, Offset end, Piece& give, std::vector<std::byte>& bytes) {
  if (give.at == kFromTheStart) give.at = before.end;
  if (give.at < before.end || give.at >= end) return false;
  give.before = before;
  bytes.resize(std::min(kPieceBytesMax, end - give.at));
  return true;
}

bool from_segment(Folder& folder, const Segment& segment, Piece& give,
                  std::vector<std::byte>& bytes) {
  if (!place(segment.summary.before, segment.end.end, give, bytes)) return false;
  bytes.resize(read_bytes(folder, {segment}, give.at, bytes));
  return !bytes.empty();
}

bool from_ring(const log::LogState& log, Piece& give, std::vector<std::byte>& bytes) {
  const log::Cursor first = log.published_trim();
  const log::Cursor before = give.before.position > first.position ? give.before : first;
  log::EntryView last;
  if (log.read(give.through, last) != Code::ok || before.end < first.end ||
      !place(before, last.cursor.end, give, bytes) ||
      last.cursor.end - before.end > std::min(kFromRingBytesMax, log.ring().bytes())) {
    return false;
  }
  return log::copy_committed(log, give.at, bytes);
}

}  // namespace

std::string answer(const Piece& ask, const Catalog& catalog, const log::LogState& log) {
  std::vector<std::byte> bytes;
  Piece give = ask;
  // The asker may have begun with a copy whose segments end elsewhere.
  const auto segment = ask.at == kFromTheStart ? catalog.find(ask.through) : catalog.find(ask.at);
  const auto stored = [&](bool damaged) {
    return segment && segment->damaged == damaged &&
           from_segment(catalog.folder(), *segment, give = ask, bytes);
  };
  // The asker verifies each entry, so it can use the sound ones of a damaged segment.
  const bool found = stored(false) || from_ring(log, give = ask, bytes) || stored(true);
  give.kind = found ? Piece::Kind::give : Piece::Kind::lack;
  if (found) give.bytes = bytes;
  return encode(give);
}

}  // namespace caisson::archive
