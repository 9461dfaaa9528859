// SPDX-License-Identifier: BSD-3-Clause
#include "transport/message/send_cursor.hpp"

namespace caisson::transport::message {

namespace {

// A thread that was woken for its completion has appended again within this time.
constexpr uint64_t kCommitAloneAfterNs = 200'000;
// Small writes to a far peer gather for this part of a round trip. A system call for each append
// would delay the near peers more than that delays the far one.
constexpr uint64_t kGatherPartsOfARoundTrip = 10;

}  // namespace

void SendCursor::send_commit_after(uint64_t at_ns) {
  commit_at_ns_ = std::min(commit_at_ns_, at_ns + kCommitAloneAfterNs);
}

SendFlow::Write* SendCursor::next(uint64_t now_ns) {
  if (cut_ == end_ && now_ns < commit_at_ns_) return nullptr;
  if (now_ns < gathers_until_ns_ && end_ - cut_ < connection_.piece_bytes()) return nullptr;
  asked_ns_ = now_ns;
  const Stream stream = connection_.stream();
  if (stream.number == 0 || broken() || stream.left_bytes < used_.taken_bytes) return nullptr;
  const bool with_commit = commit_at_ns_ != kNoTime;
  const size_t room = connection_.piece_bytes() - (with_commit ? kCacheLineBytes : 0);
  write_ = {.sequence = sequence_,
            .at = cut_,
            .bytes = static_cast<uint32_t>(std::min<uint64_t>(end_ - cut_, room)),
            .with_commit = with_commit};
  return &write_;
}

void SendCursor::sent(Write& write, uint64_t /*number*/) {
  used_ = connection_.stream();
  cut_ = cut_ + write.bytes;
  ++sequence_;
  commit_at_ns_ = kNoTime;
  if (connection_.far())
    gathers_until_ns_ = asked_ns_ + connection_.round_trip_ns() / kGatherPartsOfARoundTrip;
}

void SendCursor::on_answer(const Header& answer, const Arrivals* /*later*/, uint64_t /*now_ns*/) {
  persisted_ = std::clamp(Offset{answer.at}, persisted_, cut_);
}

}  // namespace caisson::transport::message
