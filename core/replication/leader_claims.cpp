// SPDX-License-Identifier: BSD-3-Clause
// Entries whose payload the application writes into the leader's own ring.
#include <array>
#include <string>

#include "core/replication/leader.hpp"
#include "core/replication/leader_writing.hpp"

namespace caisson::replication {

Result<Claim> Leader::claim(uint32_t payload_bytes, uint64_t now_ns) {
  if (const Code code = admit(payload_bytes, 1); code != Code::ok) {
    return fail(code, std::string("claim: ") + std::string(caisson::name(code)));
  }
  fan_staging();
  const Offset at = c_.state.tail().end + log::kHeaderBytes;
  claim_.payload = c_.endpoint.claim(at, log::padded(payload_bytes));
  if (claim_.payload == nullptr) return fail(Code::io, "claim: no mapping of the ring to lend");
  claim_.payload_bytes = payload_bytes;
  ++claim_.number;
  claim_open_ = true;
  claim_deadline_ns_ = now_ns + c_.options.claim_timeout_ns;
  return claim_;
}

Code Leader::submit_claim(const Claim& claim, const Submission& submission) {
  const SingleAppend s = append_of(submission, 0);
  if (!active_ || !claim_open_ || claim.number != claim_.number) return Code::fenced;
  if (s.payload.size() > claim_.payload_bytes) return Code::too_large;
  if (!window_open(s.identity.client, 1)) return Code::again;
  // The standbys may have fallen behind while the claim was open.
  const Offset claimed_end = c_.state.tail().end + log::entry_bytes(s.payload.size());
  if (const Code code = ask_standbys(claimed_end, 1); code != Code::ok) return code;
  claim_open_ = false;
  const bool other_view = s.view.value != 0 && s.view.value != view_;
  if (other_view || (s.identity.client != 0 && !c_.state.streams().is_next(s.identity))) {
    c_.endpoint.revoke_claims();
    return other_view ? Code::wrong_view : Code::broken_stream;
  }
  const log::Cursor& tail = c_.state.tail();
  const Offset at = tail.end + log::kHeaderBytes;
  const uint64_t bytes = s.payload.size();
  const uint64_t padding = log::padded(bytes) - bytes;
  if (padding > 0) {
    constexpr std::array<std::byte, kCacheLineBytes> kZero{};
    c_.region.store_ring(at + bytes, kZero.data(), padding);
  }
  const uint32_t crc = log::crc32c(log::kCrcSeed, c_.state.ring().at(at), bytes);
  if (bytes > 0) c_.endpoint.fan_out_own(in_sync_, at, log::padded(bytes));
  log::EntryHeader header = next_header(log::Kind::data, bytes, s.batch_end);
  header.client = s.identity.client;
  header.sequence = s.identity.sequence;
  header.incarnation = s.identity.incarnation;
  finish(header, crc);
  enqueue(s);
  return Code::ok;
}

void Leader::abandon_claim(const Claim& claim) {
  if (!claim_open_ || claim.number != claim_.number) return;
  // The application may still store to the lent address, where the next entry will lie.
  c_.endpoint.revoke_claims();
  claim_open_ = false;
}

bool Leader::expire_claim(uint64_t now_ns) {
  if (!claim_open_ || now_ns < claim_deadline_ns_) return false;
  abandon_claim(claim_);
  return true;
}

}  // namespace caisson::replication
