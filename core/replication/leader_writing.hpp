// SPDX-License-Identifier: BSD-3-Clause
// The steps of an append that the leader inlines into each of its paths.
#pragma once

#include "core/log/run_writer.hpp"
#include "core/replication/leader.hpp"

namespace caisson::replication {

inline SingleAppend Leader::append_of(const Submission& s, uint32_t index) {
  return {{s.identity.client, s.identity.incarnation, s.identity.sequence + index},
          s.payloads[index],
          s.level,
          s.tag + index,
          s.view};
}

inline log::EntryHeader Leader::next_header(log::Kind kind, size_t payload_bytes,
                                            bool batch_end) const {
  const log::Cursor& tail = c_.state.tail();
  const uint64_t position = tail.position.value + 1;
  const uint64_t lag = position - c_.state.committed().value;
  log::EntryHeader header{};
  header.position = position;
  header.term = term_.value;
  header.offset_line = log::offset_line(tail.end);
  header.payload_bytes = static_cast<uint32_t>(payload_bytes);
  header.kind = static_cast<uint8_t>(kind);
  header.flags = batch_end ? log::kFlagBatchEnd : uint8_t{0};
  header.format = log::kEntryFormat;
  header.view = view_;
  header.commit_lag =
      lag < log::kCommitLagUnknown ? static_cast<uint32_t>(lag) : log::kCommitLagUnknown;
  return header;
}

inline void Leader::join(const log::EntryHeader& header, uint32_t payload_crc) {
  const Offset end = c_.state.tail().end + log::entry_bytes(header.payload_bytes);
  c_.state.extend(header, {Position{header.position}, end, term_, header.chain}, payload_crc);
}

inline void Leader::write_entry(log::EntryHeader& header, std::span<const std::byte> payload) {
  if (payload.size() > kStagedPayloadMax) [[unlikely]]
    return write_large_entry(header, payload);
  const uint64_t bytes = log::entry_bytes(payload.size());
  std::byte* const at = staging_ + staged_;
  const uint32_t crc = log::copy_payload(at, payload);
  log::store_words(at, log::header_words(header, c_.state.tail().chain, crc));
  staged_ += bytes;
  // Staged entries go to the rings in three cases: enough are staged, or the last one is the
  // engine's own, whose payload LogState reads from the ring, or no other append waits. In the last
  // case, the stores drain during the bookkeeping.
  if (staged_ >= kFanBytes || header.kind != static_cast<uint8_t>(log::Kind::data) ||
      (queue_.waiting() == 0 && (header.flags & log::kFlagBatchEnd) != 0)) {
    fan_staging();
  }
  join(header, crc);
}

// True if so many more entries of `client` can still be rolled back. Otherwise they are not
// appended, because truncating the log must leave every stream as it was before (P25).
inline bool Leader::window_open(uint64_t client, uint32_t entries) const {
  return !c_.state.streams().window_full(client, c_.state.committed(), entries);
}

// Puts the last append into the queue, which resolves it when it reaches its durability level.
inline void Leader::enqueue(const SingleAppend& s) {
  const log::Cursor& tail = c_.state.tail();
  if (s.level == Durability::volatile_) [[unlikely]] {
    queue_.push_ready({s.tag, Code::ok, tail.position, term_});
  } else {
    queue_.push(s.level, s.tag, tail.position, tail.end);
  }
}

}  // namespace caisson::replication
