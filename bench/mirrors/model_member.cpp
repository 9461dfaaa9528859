// SPDX-License-Identifier: BSD-3-Clause
#include "bench/mirrors/model_member.hpp"

#include <algorithm>
#include <cstring>

#include "core/feed/copies.hpp"

namespace caisson::bench {

ModelMember::ModelMember(std::unique_ptr<mirror::MemoryRing> ring, uint64_t ring_bytes)
    : ring_(std::move(ring)), state_(kModelLog, log::Ring(ring_->data(), ring_bytes), 1, 1) {}

void ModelMember::append(Term term, std::span<const std::byte> payload, bool ends_batch) {
  const log::Cursor tail = state_.tail();
  const Offset end = tail.end + log::entry_bytes(payload.size());
  while (end > state_.window_end()) state_.trim(state_.cursor_at(state_.trimmed() + 1).value());
  log::EntryHeader header{};
  header.position = tail.position.value + 1;
  header.term = term.value;
  header.offset_line = log::offset_line(tail.end);
  header.payload_bytes = static_cast<uint32_t>(payload.size());
  header.kind = static_cast<uint8_t>(log::Kind::data);
  header.flags = ends_batch ? log::kFlagBatchEnd : 0;
  header.format = log::kEntryFormat;
  const uint32_t payload_crc = log::crc32c(log::kCrcSeed, payload.data(), payload.size());
  const uint32_t chain = log::finish_header(header, tail.chain, payload_crc);
  std::byte* const to = ring_->data() + tail.end.value % state_.ring().bytes();
  std::memcpy(to, &header, sizeof header);
  std::ranges::copy(payload, to + sizeof header);
  state_.extend(header, {Position{header.position}, end, term, chain}, payload_crc);
}

void ModelMember::commit() { state_.commit(state_.batch_tail().position, state_.batch_tail().end); }

void ModelMember::drop_uncommitted() { state_.truncate(feed::newest_of(state_)); }

void ModelMember::tell(bool leads, bool knows_leader) {
  leads_ = leads;
  knows_leader_ = knows_leader;
}

feed::News ModelMember::news() const {
  return {knows_leader_ ? 1U : 0U, ReplicaId{knows_leader_ ? uint8_t{1} : uint8_t{0}},
          state_.committed(), state_.committed_end(), std::vector<std::string>{"*"}};
}

}  // namespace caisson::bench
