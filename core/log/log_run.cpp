// SPDX-License-Identifier: BSD-3-Clause
// Adds the entries after the tail to the log. Most of them are runs of entries of one term. Such a
// run is verified with the cursor in registers, and without waiting for the length of one entry to
// find the next.
#include <algorithm>
#include <utility>

#include "core/log/log_state.hpp"

namespace caisson::log {

namespace {

// The length comes from a header that is not verified yet. Longer payloads are left to step(),
// which verifies the header first.
constexpr uint64_t kPayloadMax = 64 << 10;

uint64_t word(const std::byte* at, size_t index) {
  uint64_t value;
  std::memcpy(&value, at + 8 * index, sizeof value);
  return value;
}

uint64_t hash_of(const std::byte* header) {
  uint64_t crc = kCrcSeed;
#pragma GCC unroll 7
  for (size_t i = 1; i < kHeaderBytes / 8; ++i) crc = crc32c_step(crc, word(header, i));
  return crc;
}

uint64_t crc_of(const std::byte* at, size_t n) {
  if (n >= kCrcBulkBytes) return crc_of_payload(at, n);
  // Small entries come faster than the processor's own prefetching follows a writer's stores.
  prefetch_ahead_of(at, 2 * kCacheLineBytes);
  uint64_t crc = kCrcSeed;
  for (; n >= 32; n -= 32, at += 32) {
    crc = crc32c_step(crc32c_step(crc, word(at, 0)), word(at, 1));
    crc = crc32c_step(crc32c_step(crc, word(at, 2)), word(at, 3));
  }
  return n == 0 ? crc : crc32c(static_cast<uint32_t>(crc), at, n);
}

// The fifth word of a header has kind, flags, format and view. kPlain is its value in an entry of a
// client, if view and batch-end flag are masked out.
constexpr uint64_t kBatchEnd = uint64_t{kFlagBatchEnd} << 8;
constexpr uint64_t kPlainMask = 0xffffffff & ~kBatchEnd;
constexpr uint64_t kPlain = uint64_t{static_cast<uint8_t>(Kind::data)} | uint64_t{kEntryFormat}
                                                                             << 16;

}  // namespace

// Adds a run of entries of one term. Stops before the first entry that does not belong to it.
uint32_t LogState::take_on_run(uint32_t entries_max, Offset enough, Position& hinted) {
  if (terms_.empty()) return 0;
  const Ring ring = ring_;
  const uint64_t window_end = std::min(this->window_end(), enough).value;
  const uint64_t term = tail_.term.value;
  const uint64_t first = tail_.position.value + 1;
  uint64_t position = first;
  uint64_t end = tail_.end.value;
  uint64_t chain = tail_.chain;
  uint64_t bytes = 0;        // of the previous entry; most entries have the same length …
  uint64_t length_word = 0;  // … and its payload length, at the place that it has in a header
  uint64_t last_start = 0;   // the latest offset at which `bytes` fit; 0: `bytes` is not set yet
  uint64_t commit_lag = kCommitLagUnknown;
  bool ends_batch = false;  // the previous entry of this run does
  StreamTable::Series stream = streams_.begin_series();
  for (; position - first < entries_max; ++position) {
    const std::byte* const entry = ring.at(Offset{end});
    if (end > last_start || word(entry, 3) != (length_word | offset_line(Offset{end}))) {
      if (end + kHeaderBytes > window_end) break;
      const uint64_t length = word(entry, 3) >> 32;
      if (static_cast<uint32_t>(word(entry, 3)) != offset_line(Offset{end}) ||
          length > kPayloadMax || end + entry_bytes(length) > window_end) {
        break;
      }
      bytes = entry_bytes(length);
      length_word = length << 32;
      last_start = window_end - bytes;
      // Without this statement, the compiler would compute both values from the header of every
      // entry. With it, the processor predicts that the length stays the same, and goes on to the
      // next entry without waiting for the header.
      __asm__("" : "+r"(bytes), "+r"(length_word));
    }
    const uint64_t hash = hash_of(entry);
    const uint64_t payload_crc = crc_of(entry + kHeaderBytes, length_word >> 32);
    const uint64_t next_chain = crc32c_step(chain, hash | payload_crc << 32);
    const uint64_t checks =
        _mm_crc32_u32(static_cast<uint32_t>(hash), static_cast<uint32_t>(next_chain));
    const uint64_t wrong = (word(entry, 0) ^ (checks | next_chain << 32)) |
                           (word(entry, 1) ^ position) | (word(entry, 2) ^ term) |
                           ((word(entry, 4) & kPlainMask) ^ kPlain);
    if (wrong != 0) break;
    if (!stream.take(word(entry, 5), static_cast<uint32_t>(word(entry, 7)), word(entry, 6),
                     position, static_cast<uint32_t>(payload_crc))) {
      break;
    }
    if (position % kIndexStride == 0) remember(Position{position}, Offset{end});
    commit_lag = word(entry, 7) >> 32;
    const bool ended = std::exchange(ends_batch, (word(entry, 4) & kBatchEnd) != 0);
    if (!ends_batch && ended) [[unlikely]]
      batch_tail_ = {Position{position - 1}, Offset{end}, Term{term}, static_cast<uint32_t>(chain)};
    chain = next_chain;
    end += bytes;
  }
  stream.finish();
  const uint64_t last = position - 1;
  tail_ = {Position{last}, Offset{end}, Term{term}, static_cast<uint32_t>(chain)};
  if (ends_batch) move(batch_tail_, tail_);
  // Within a term, the commit mark never goes back, so the last entry has the highest.
  if (commit_lag < std::min<uint64_t>(last + 1, kCommitLagUnknown)) {
    hinted = std::max(hinted, Position{last - commit_lag});
  }
  return static_cast<uint32_t>(position - first);
}

Scan LogState::take_on(uint32_t entries_max, Term term_max, Offset enough) {
  Scan result;
  while (result.entries < entries_max) {
    result.entries += take_on_run(entries_max - result.entries, enough, result.hinted);
    if (result.entries == entries_max || tail_.end >= enough) break;
    const Step next = step(ring_, tail_, window_end());
    result.reason = next.reason;
    if (next.reason != Break::none || Term{next.header.term} > term_max) break;
    result.hinted = std::max(result.hinted, commit_hint(next.header));
    extend(next.header, next.next, next.payload_crc);
    ++result.entries;
  }
  return result;
}

}  // namespace caisson::log
