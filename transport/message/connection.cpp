// SPDX-License-Identifier: BSD-3-Clause
#include "transport/message/connection.hpp"

#include "base/invariant.hpp"

namespace caisson::transport::message {

namespace {

// The longest pause between unanswered introductions, in round trips.
constexpr uint64_t kIntroductionPauseMax = 16;

}  // namespace

Result<void> Connection::open(uint32_t channel, uint64_t ring_bytes) {
  Platform& platform = dispatcher_.platform();
  if (!platform.draw(ours_.secret) ||
      !platform.draw(std::as_writable_bytes(std::span(&ours_.instance, 1)))) {
    return fail(Code::io, "the kernel gives no random bytes for keys: allow getrandom(2)");
  }
  ours_.instance |= 1;
  ours_.channel = channel;
  ours_.ring_bytes = ring_bytes;
  ours_.address = dispatcher_.carrier().address();
  ours_.frame_bytes_max = static_cast<uint32_t>(dispatcher_.carrier().frame_bytes_max());
  if (ours_.encrypts != 0) plain_.resize(ours_.frame_bytes_max);
  return {};
}

std::vector<std::byte> Connection::introduction(uint64_t now_ns) {
  if (!owes_answer_ && (confirmed_ || now_ns < introduce_at_ns_)) return {};
  owes_answer_ = false;
  pause_ns_ = std::clamp(2 * pause_ns_, round_trip_ns_, kIntroductionPauseMax * round_trip_ns_);
  introduce_at_ns_ = now_ns + pause_ns_;
  ours_.your_instance = theirs_.instance;
  ours_.your_round = theirs_.round;
  ours_.wants_answer = confirmed_ ? 0 : 1;
  return encode(ours_);
}

Code Connection::meet(Bytes introduction) {
  const auto said = decode_introduction(introduction);
  if (!said || said->ring_bytes != ours_.ring_bytes) return Code::invalid;
  if (said->instance != theirs_.instance) {
    const auto key = self_ < peer_ ? derive_key(ours_.secret, said->secret)
                                   : derive_key(said->secret, ours_.secret);
    if (!key || !key_.set_key(*key)) return Code::io;
    theirs_ = *said;
    piece_bytes_ = piece_bytes_of(std::min(ours_.frame_bytes_max, said->frame_bytes_max));
    ++ours_.round;
    confirmed_ = false;
    introduce_at_ns_ = pause_ns_ = 0;
    dispatcher_.carrier().connect({peer_, theirs_.address});
  }
  theirs_.round = std::max(theirs_.round, said->round);
  confirmed_ |= said->your_instance == ours_.instance && said->your_round == ours_.round;
  owes_answer_ |= said->wants_answer != 0;
  return Code::ok;
}

uint64_t Connection::send(Authenticator& key, Header header, Bytes part, Bytes rest) {
  if (theirs_.instance == 0) return 0;
  const bool encrypted = encrypts(header.kind);
  // A late introduction may have brought back a process of an older release that has ended. Only a
  // living one confirms this round, so a host that replays its questions gets no clear text.
  if (ours_.encrypts != 0 && carries_ring_bytes(header.kind) && !encrypted && !confirmed_) return 0;
  const size_t bytes = kOverheadBytes + part.size() + rest.size();
  CAISSON_INVARIANT(bytes <= ours_.frame_bytes_max, "a frame fits into its carrier");
  std::byte* const frame = dispatcher_.carrier().reserve({peer_, theirs_.address}, bytes);
  if (frame == nullptr) return 0;
  number_ = std::max(number_ + 1, dispatcher_.now_ns());
  header.from = self_.value;
  header.channel = theirs_.channel;
  header.number = number_;
  std::memcpy(frame, &header, sizeof header);
  std::byte* const behind_part = std::ranges::copy(part, frame + sizeof header).out;
  if (!encrypted) std::ranges::copy(rest, behind_part);
  if (ordered_) {
    const OrderedTag tag{ours_.instance, theirs_.instance};
    std::memcpy(frame + bytes - sizeof tag, &tag, sizeof tag);
  } else {
    key.sign({frame, bytes}, encrypted ? rest : Bytes{});
  }
  return number_;
}

// An ordered carrier has proven the node. But the frame may be meant for an earlier process, which
// used the same channel number for another log.
bool Connection::genuine(Authenticator& key, const Frame& frame) {
  if (encrypts(frame.header.kind)) {
    return frame.rest.size() <= plain_.size() &&
           key.genuine(frame.whole, std::span(plain_).first(frame.rest.size()));
  }
  if (!ordered_) return key.genuine(frame.whole);
  const auto tag = load<OrderedTag>(frame.whole.last(kTagBytes));
  return tag.from_instance == theirs_.instance && tag.to_instance == ours_.instance;
}

}  // namespace caisson::transport::message
