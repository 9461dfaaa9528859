// SPDX-License-Identifier: BSD-3-Clause
// Writes consecutive entries of one client, and adds them to the log. Meanwhile it holds the ends
// of the log and of the client's stream in registers, so that an entry costs little more than its
// checksums. LogState::take_on() is the counterpart that reads such a run.
#pragma once

#include <algorithm>
#include <cstring>
#include <span>

#include "base/invariant.hpp"
#include "core/log/log_state.hpp"

namespace caisson::log {

// Copies a payload behind the header at `entry`, pads it with zeros, and returns its checksum.
inline uint32_t copy_payload(std::byte* entry, std::span<const std::byte> payload) {
  if (payload.size() % kEntryAlignBytes != 0) {
    std::memset(entry + entry_bytes(payload.size()) - kEntryAlignBytes, 0, kEntryAlignBytes);
  }
  return copy_crc32c(kCrcSeed, entry + kHeaderBytes, payload.data(), payload.size());
}

class RunWriter {
 public:
  // The log ends with an entry of the leader's own term, and `next` continues the client's stream.
  RunWriter(LogState& state, uint32_t view, const EntryIdentity& next)
      : state_(state),
        stream_(state.streams_.begin_series()),
        next_(next),
        kind_word_(uint64_t{static_cast<uint8_t>(Kind::data)} | uint64_t{kEntryFormat} << 16 |
                   uint64_t{view} << 32),
        committed_(state.committed().value),
        term_(state.tail_.term.value),
        position_(state.tail_.position.value),
        end_(state.tail_.end.value),
        chain_(state.tail_.chain) {
    const bool known = stream_.turn_to(next.client, next.incarnation);
    CAISSON_INVARIANT(known, "a run continues the latest incarnation of a known stream (P20)");
  }

  // Writes the next entry to `to`, which has room for entry_bytes(payload.size()), a multiple
  // of 64.
  void write(std::byte* to, std::span<const std::byte> payload, bool batch_end) {
    write_header(to, payload.size(), copy_payload(to, payload), batch_end);
  }

  // Writes only the header of the next entry.
  [[gnu::always_inline]] void write_header(std::byte* to, uint64_t payload_bytes,
                                           uint32_t payload_crc, bool batch_end) {
    ++position_;
    const uint64_t lag = std::min<uint64_t>(position_ - committed_, kCommitLagUnknown);
    HeaderWords words{0,
                      position_,
                      term_,
                      uint64_t{offset_line(Offset{end_})} | payload_bytes << 32,
                      kind_word_ | (batch_end ? uint64_t{kFlagBatchEnd} << 8 : 0),
                      next_.client,
                      next_.sequence,
                      uint64_t{next_.incarnation} | lag << 32};
    const uint32_t hash = header_hash(words);
    chain_ = chain_next(chain_, hash, payload_crc);
    words[0] = uint64_t{crc32c_u32(hash, chain_)} | uint64_t{chain_} << 32;
    store_words(to, words);
    stream_.add(next_.sequence, position_, payload_crc);
    if (position_ % LogState::kIndexStride == 0) state_.remember(Position{position_}, Offset{end_});
    end_ += entry_bytes(payload_bytes);
    ++next_.sequence;
  }

  // The entries written so far are now part of the log.
  void finish(bool batch_end) {
    stream_.finish();
    const Cursor tail{Position{position_}, Offset{end_}, Term{term_}, chain_};
    LogState::move(state_.tail_, tail);
    if (batch_end) LogState::move(state_.batch_tail_, tail);
  }

 private:
  LogState& state_;
  StreamTable::Series stream_;
  EntryIdentity next_;
  const uint64_t kind_word_;
  const uint64_t committed_;
  const uint64_t term_;
  uint64_t position_;
  uint64_t end_;
  uint32_t chain_;
};

}  // namespace caisson::log
