// SPDX-License-Identifier: BSD-3-Clause
#include "transport/message/send_cursor.hpp"

#include "base/invariant.hpp"

namespace caisson::transport::message {

namespace {

// A thread that was woken for its completion has appended again within this time.
constexpr uint64_t kCommitAloneAfterNs = 200'000;
// Small writes to a far peer gather for this part of a round trip. A system call for each append
// would delay the near peers more than that delays the far one.
constexpr uint64_t kGatherPartsOfARoundTrip = 10;
constexpr uint64_t kWaitingFramesMax = 4;

}  // namespace

void SendCursor::send_commit_after(uint64_t at_ns) {
  commit_at_ns_ = std::min(commit_at_ns_, at_ns + kCommitAloneAfterNs);
}

uint64_t SendCursor::due_ns() const {
  if (end_ - cut_ >= connection_.piece_bytes()) return 0;
  return std::max(gathers_until_ns_, cut_ == end_ ? commit_at_ns_ : 0);
}

bool SendCursor::has_room() const {
  const Stream stream = connection_.stream();
  const bool crowded =
      stream.taken_bytes - stream.left_bytes >= kWaitingFramesMax * connection_.piece_bytes();
  return stream.number != 0 && !broken() && (!crowded || stream.left_bytes >= used_.taken_bytes);
}

SendFlow::Write* SendCursor::next(uint64_t now_ns) {
  if (now_ns < due_ns() || !has_room()) return nullptr;
  asked_ns_ = now_ns;
  const bool with_commit = commit_at_ns_ != kNoTime;
  const size_t room = connection_.piece_bytes() - (with_commit ? kCacheLineBytes : 0);
  write_ = {.sequence = sequence_,
            .at = cut_,
            .bytes = static_cast<uint32_t>(std::min<uint64_t>(end_ - cut_, room)),
            .with_commit = with_commit};
  return &write_;
}

void SendCursor::sent(Write& write, uint64_t /*number*/) {
  CAISSON_INVARIANT(write.at == cut_, "each write begins where the one before has ended (P9)");
  CAISSON_INVARIANT(write.bytes <= end_ - cut_, "only bytes that were handed over are sent");
  used_ = connection_.stream();
  cut_ = cut_ + write.bytes;
  ++sequence_;
  commit_at_ns_ = kNoTime;
  if (connection_.far())
    gathers_until_ns_ = asked_ns_ + connection_.round_trip_ns() / kGatherPartsOfARoundTrip;
}

void SendCursor::on_answer(const Header& answer, const Arrivals* /*later*/, uint64_t /*now_ns*/) {
  CAISSON_INVARIANT(persisted_ <= cut_, "only bytes that were sent count as persisted (P9)");
  persisted_ = std::clamp(Offset{answer.at}, persisted_, cut_);
}

}  // namespace caisson::transport::message
