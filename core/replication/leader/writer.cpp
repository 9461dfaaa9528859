// SPDX-License-Identifier: BSD-3-Clause
#include "core/replication/leader/writer.hpp"

#include <algorithm>
#include <array>
#include <cstring>

#include "base/invariant.hpp"

namespace caisson::replication {

Writer::Writer(Context& context, Term term, Followers& followers, CommitCounter& counter,
               RingRoom& room, const AppendQueue& queue, uint64_t& claims)
    : c_(context),
      term_(term),
      followers_(followers),
      counter_(counter),
      room_(room),
      queue_(queue),
      fanned_end_(context.state.tail().end),
      claims_(claims) {}

inline log::EntryHeader Writer::next_header(log::Kind kind, const EntryIdentity& identity,
                                            size_t payload_bytes, bool batch_end) const {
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
  header.client = identity.client;
  header.sequence = identity.sequence;
  header.incarnation = identity.incarnation;
  return header;
}

inline void Writer::join(const log::EntryHeader& header, uint32_t payload_crc) {
  const Offset end = c_.state.tail().end + log::entry_bytes(header.payload_bytes);
  c_.state.extend(header, {Position{header.position}, end, term_, header.chain}, payload_crc);
}

void Writer::write(log::Kind kind, const EntryIdentity& identity, Payload payload, bool batch_end) {
  CAISSON_INVARIANT(!claim_open(),
                    "no entry is written to bytes that are lent to an application (P1)");
  CAISSON_INVARIANT(kind == log::Kind::term_start || counter_.serving(),
                    "a leader appends only after its term-start entry has committed (P8)");
  CAISSON_INVARIANT(kind != log::Kind::data || identity.client == 0 ||
                        c_.state.streams().is_next(identity) || identity.sequence == 1,
                    "a retry is never appended again (P20)");
  log::EntryHeader header = next_header(kind, identity, payload.size(), batch_end);
  if (payload.size() > kStagedPayloadMax) {
    fan_staging();
    return finish(header, stream_out(fanned_end_ + log::kHeaderBytes, payload));
  }
  std::byte* const at = staging_ + staged_;
  const uint32_t crc = log::copy_payload(at, payload);
  log::store_words(at, log::header_words(header, c_.state.tail().chain, crc));
  staged_ += log::entry_bytes(payload.size());
  // Staged entries go to the rings in three cases: enough are staged, or the last one is the
  // engine's own, whose payload LogState reads from the ring, or no other append waits. In the last
  // case, the stores drain during the bookkeeping.
  if (staged_ >= kFanBytes || kind != log::Kind::data || (queue_.waiting() == 0 && batch_end)) {
    fan_staging();
  }
  join(header, crc);
}

Code Writer::write_own(log::Kind kind, Payloads parts) {
  end_run();
  // The bytes after the tail are lent to an application, or belong to the rest of a batch.
  if (claim_open() || c_.state.tail() != c_.state.batch_tail()) return Code::again;
  uint64_t bytes = 0;
  for (const Payload part : parts) bytes += log::entry_bytes(part.size());
  if (!room_.fits(c_.state.tail().end + bytes, 0)) return Code::again;
  for (size_t i = 0; i < parts.size(); ++i) write(kind, {}, parts[i], i + 1 == parts.size());
  flush();
  return Code::ok;
}

// ---- Payloads that are not staged ----
// They go to the rings before their header. That is allowed, because no byte of an entry counts
// before fanned_end_ has passed it.

// Writes a payload from the caller's memory to the rings, and returns its checksum.
uint32_t Writer::stream_out(Offset at, Payload payload) {
  CAISSON_INVARIANT(at + payload.size() <= c_.state.window_end(),
                    "a large entry takes only free room of the ring");
  CAISSON_INVARIANT(staged_ == 0, "bytes reach the rings in the order of the log (P9)");
  // The checksum of a piece is computed while the one before drains.
  constexpr size_t kPieceBytes = 1024;
  const ReplicaSet in_step = followers_.in_step();
  uint32_t crc = log::kCrcSeed;
  while (payload.size() >= kCacheLineBytes) {
    const size_t whole = payload.size() / kCacheLineBytes * kCacheLineBytes;
    const size_t n = std::min(whole, kPieceBytes);
    crc = log::crc32c(crc, payload.data(), n);
    c_.endpoint.fan_out(in_step, at, payload.data(), n);
    payload = payload.subspan(n);
    at = at + n;
  }
  if (!payload.empty()) {
    alignas(kCacheLineBytes) std::byte line[kCacheLineBytes] = {};
    std::memcpy(line, payload.data(), payload.size());
    crc = log::crc32c(crc, line, payload.size());
    c_.endpoint.fan_out(in_step, at, line, sizeof line);
  }
  return crc;
}

// Writes the header of an entry whose payload has been placed already.
void Writer::finish(log::EntryHeader& header, uint32_t payload_crc) {
  const log::Cursor& tail = c_.state.tail();
  log::finish_header(header, tail.chain, payload_crc);
  c_.endpoint.fan_out(followers_.in_step(), tail.end, &header, sizeof header);
  fanned_end_ = tail.end + log::entry_bytes(header.payload_bytes);
  join(header, payload_crc);
}

void Writer::write_large_in_run(Payload payload, bool batch_end) {
  CAISSON_INVARIANT(run_left_ != 0, "a run has only entries that can be rolled back (P25)");
  fan_staging();
  const Offset at = fanned_end_;
  const uint32_t crc = stream_out(at + log::kHeaderBytes, payload);
  log::RunWriter run(c_.state, view_, run_next_);
  run.write_header(staging_, payload.size(), crc, batch_end);
  run.finish(batch_end);
  --run_left_;
  ++run_next_.sequence;
  c_.endpoint.fan_out(followers_.in_step(), at, staging_, log::kHeaderBytes);
  fanned_end_ = at + log::entry_bytes(payload.size());
}

// ---- Claims ----

Result<Claim> Writer::open_claim(uint32_t payload_bytes, uint64_t now_ns) {
  CAISSON_INVARIANT(!claim_open(), "one claim is open at a time (P1)");
  CAISSON_INVARIANT(c_.state.tail().end + log::entry_bytes(payload_bytes) <= c_.state.window_end(),
                    "only free room of the ring is lent");
  fan_staging();
  std::byte* const payload =
      c_.endpoint.claim(fanned_end_ + log::kHeaderBytes, log::padded(payload_bytes));
  if (payload == nullptr) return fail(Code::io, "claim: no mapping of the ring to lend");
  claim_ = {payload, payload_bytes, ++claims_};
  claim_deadline_ns_ = now_ns + c_.options.claim_timeout_ns;
  return claim_;
}

void Writer::write_claimed(const EntryIdentity& identity, uint64_t payload_bytes) {
  CAISSON_INVARIANT(claim_open() && payload_bytes <= claim_.payload_bytes,
                    "a claimed entry has only bytes that are still lent (P1)");
  CAISSON_INVARIANT(fanned_end_ == c_.state.tail().end,
                    "a claimed entry follows the tail directly");
  claim_ = {};
  const Offset at = fanned_end_ + log::kHeaderBytes;
  const uint64_t padded = log::padded(payload_bytes);
  if (padded > payload_bytes) {
    constexpr std::array<std::byte, kCacheLineBytes> kZero{};
    c_.region.store_ring(at + payload_bytes, kZero.data(), padded - payload_bytes);
  }
  const uint32_t crc = log::crc32c(log::kCrcSeed, c_.state.ring().at(at), payload_bytes);
  if (padded > 0) c_.endpoint.fan_out_own(followers_.in_step(), at, padded);
  log::EntryHeader header = next_header(log::Kind::data, identity, payload_bytes, true);
  finish(header, crc);
}

// The application may still store to the lent address, where the next entry will lie.
void Writer::withdraw_claim() {
  c_.endpoint.revoke_claims();
  claim_ = {};
}

bool Writer::expire_claim(uint64_t now_ns) {
  if (!claim_open() || now_ns < claim_deadline_ns_) return false;
  withdraw_claim();
  return true;
}

}  // namespace caisson::replication
