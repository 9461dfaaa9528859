// SPDX-License-Identifier: BSD-3-Clause
#include "transport/tcp/frame_socket.hpp"

#include <algorithm>
#include <cstring>
#include <utility>

#include "base/invariant.hpp"
#include "pmem/checksum.hpp"
#include "transport/message/frame_format.hpp"

namespace caisson::transport::tcp {

namespace {

// The kernel takes no more unsent bytes, so that an answer never waits behind a long queue.
constexpr int kUnsentBytesMax = 128 << 10;
// Each log has few writes waiting. A peer that leaves more unread loses its connection.
constexpr size_t kOutputBytesMax = size_t{32} << 20;

uint32_t crc_of(Bytes frame) {
  return pmem::checksum(pmem::kChecksumSeed, frame.data(), frame.size());
}

}  // namespace

FrameSocket::FrameSocket(std::unique_ptr<OpenSocket> socket, ReplicaId peer)
    : socket_(std::move(socket), {kUnsentBytesMax, kOutputBytesMax, false}),
      peer_(peer),
      frames_(2 * message::kFrameBytesMax) {
  ends_.reserve(64);
}

// ---- Output ----

std::byte* FrameSocket::reserve(size_t frame_bytes) {
  const size_t bytes = sizeof(Prefix) + frame_bytes;
  if (reserved_bytes_ + bytes > frames_.size()) seal();
  if (over()) return nullptr;
  CAISSON_INVARIANT(reserved_bytes_ + bytes <= frames_.size(),
                    "a frame fits into the buffer of its socket");
  const Prefix prefix{static_cast<uint32_t>(frame_bytes), 0};
  std::byte* const at = &frames_[reserved_bytes_];
  std::memcpy(at, &prefix, sizeof prefix);
  reserved_bytes_ += bytes;
  taken_bytes_ += bytes;
  return at + sizeof prefix;
}

// Moves the reserved frames to the output.
void FrameSocket::seal() {
  const auto frames = std::span(frames_).first(std::exchange(reserved_bytes_, 0));
  if (socket_.cipher() == nullptr) {
    for (auto rest = frames; !rest.empty();) {
      auto prefix = message::load<Prefix>(rest);
      prefix.crc = crc_of(rest.subspan(sizeof prefix, prefix.frame_bytes));
      std::memcpy(rest.data(), &prefix, sizeof prefix);
      rest = rest.subspan(sizeof prefix + prefix.frame_bytes);
    }
  }
  socket_.put(frames);
  ends_.emplace_back(socket_.put_bytes(), taken_bytes_);
}

void FrameSocket::flush() {
  if (reserved_bytes_ != 0) seal();
  if (!socket_.has_output()) return;
  socket_.flush();
  const auto waiting = std::ranges::find_if(
      ends_, [&](const auto& end) { return end.first > socket_.sent_bytes(); });
  if (waiting != ends_.begin()) left_bytes_ = std::prev(waiting)->second;
  ends_.erase(ends_.begin(), waiting);
}

// ---- Input ----

void FrameSocket::read() {
  if (!has_frame()) socket_.read();
}

// A length beyond the limit counts as a whole frame, so that next() refuses it at once.
std::optional<Prefix> FrameSocket::whole_frame() const {
  const Bytes input = socket_.input();
  if (over() || input.size() < sizeof(Prefix)) return std::nullopt;
  const auto prefix = message::load<Prefix>(input);
  const bool whole = input.size() - sizeof prefix >= prefix.frame_bytes;
  if (!whole && prefix.frame_bytes <= message::kFrameBytesMax) return std::nullopt;
  return prefix;
}

Bytes FrameSocket::next() {
  const auto prefix = whole_frame();
  if (!prefix) return {};
  if (prefix->frame_bytes < message::kOverheadBytes ||
      prefix->frame_bytes > message::kFrameBytesMax) {
    socket_.end("a frame has a wrong length");
    return {};
  }
  const Bytes frame = socket_.input().subspan(sizeof(Prefix), prefix->frame_bytes);
  socket_.consume(sizeof(Prefix) + frame.size());
  // Only the connection proves who has sent a frame.
  if (message::load<message::Header>(frame).from != peer_.value)
    socket_.end("a frame names another sender");
  if (socket_.cipher() == nullptr && prefix->crc != crc_of(frame))
    socket_.end("a frame is corrupt");
  return over() ? Bytes{} : frame;
}

}  // namespace caisson::transport::tcp
