// SPDX-License-Identifier: BSD-3-Clause
#include "transport/tcp/frame_socket.hpp"

#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/socket.h>

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <utility>

#include "pmem/checksum.hpp"
#include "transport/message/frame_format.hpp"

namespace caisson::transport::tcp {

namespace {

constexpr size_t kReceiveBytes = size_t{256} << 10;
// Room for an incomplete frame, one call of recv(), and the records that a cipher holds back.
constexpr size_t kInputBytes =
    sizeof(Prefix) + message::kFrameBytesMax + kReceiveBytes + 2 * Cipher::kRecordBytesMax;
// The kernel takes no more unsent bytes, so that an answer never waits behind a long queue.
constexpr int kUnsentBytesMax = 128 << 10;
// Each log has one write waiting at most. A peer that leaves more unread loses its connection.
constexpr size_t kOutputBytesMax = size_t{32} << 20;

uint32_t crc_of(Bytes frame) {
  return pmem::checksum(pmem::kChecksumSeed, frame.data(), frame.size());
}

}  // namespace

FrameSocket::FrameSocket(std::unique_ptr<OpenSocket> socket, ReplicaId peer)
    : socket_(std::move(socket)),
      peer_(peer),
      over_(socket_->input.size() > kReceiveBytes),
      frames_(2 * message::kFrameBytesMax),
      output_(std::move(socket_->output)),
      records_(socket_->cipher ? std::make_unique_for_overwrite<std::byte[]>(kReceiveBytes)
                               : nullptr),
      input_(std::make_unique_for_overwrite<std::byte[]>(kInputBytes)) {
  output_.reserve(frames_.size());
  ends_.reserve(16);
  // Frames arrive without these options, too.
  const int on = 1;
  (void)::setsockopt(fd(), IPPROTO_TCP, TCP_NODELAY, &on, sizeof on);
  (void)::setsockopt(fd(), IPPROTO_TCP, TCP_NOTSENT_LOWAT, &kUnsentBytesMax, sizeof(int));
  if (over_) return;
  end_ = socket_->input.size();
  std::memcpy(input_.get(), socket_->input.data(), end_);
}

FrameSocket::~FrameSocket() {
  if (socket_->cipher != nullptr) socket_->cipher->end(output_);
  if (has_output()) send();
  // A child of fork() may still have the descriptor, and the peer has to see the end all the same.
  ::shutdown(fd(), SHUT_RDWR);
}

// ---- Output ----

std::byte* FrameSocket::reserve(size_t frame_bytes) {
  const size_t bytes = sizeof(Prefix) + frame_bytes;
  if (reserved_bytes_ + bytes > frames_.size()) flush();
  if (over_) return nullptr;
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
  if (socket_->cipher != nullptr) {
    over_ = !socket_->cipher->encrypt(frames, output_);
  } else {
    for (auto rest = frames; !rest.empty();) {
      auto prefix = message::load<Prefix>(rest);
      prefix.crc = crc_of(rest.subspan(sizeof prefix, prefix.frame_bytes));
      std::memcpy(rest.data(), &prefix, sizeof prefix);
      rest = rest.subspan(sizeof prefix + prefix.frame_bytes);
    }
    output_.append(reinterpret_cast<const char*>(frames.data()), frames.size());
  }
  ends_.emplace_back(output_.size(), taken_bytes_);
}

void FrameSocket::send() {
  const ssize_t sent = ::send(fd(), &output_[sent_bytes_], output_.size() - sent_bytes_,
                              MSG_DONTWAIT | MSG_NOSIGNAL);
  over_ = (sent < 0 && errno != EAGAIN && errno != EINTR) || output_.size() > kOutputBytesMax;
  if (sent <= 0) return;
  sent_bytes_ += static_cast<size_t>(sent);
  const auto waiting =
      std::ranges::find_if(ends_, [&](const auto& end) { return end.first > sent_bytes_; });
  if (waiting != ends_.begin()) left_bytes_ = std::prev(waiting)->second;
  ends_.erase(ends_.begin(), waiting);
  if (sent_bytes_ < output_.size() - sent_bytes_) return;  // too much to move
  for (auto& end : ends_) end.first -= sent_bytes_;
  output_.erase(0, std::exchange(sent_bytes_, 0));
}

void FrameSocket::flush() {
  if (!over_ && reserved_bytes_ != 0) seal();
  if (!over_ && has_output()) send();
}

// ---- Input ----

size_t FrameSocket::receive(std::span<std::byte> into) {
  const ssize_t got = ::recv(fd(), into.data(), into.size(), MSG_DONTWAIT);
  over_ = got == 0 || (got < 0 && errno != EAGAIN && errno != EINTR);
  return got > 0 ? static_cast<size_t>(got) : 0;
}

void FrameSocket::read() {
  if (over_ || has_frame()) return;
  std::memmove(input_.get(), &input_[begin_], end_ - begin_);
  end_ -= std::exchange(begin_, 0);
  std::span room(&input_[end_], kInputBytes - end_);
  if (socket_->cipher == nullptr) {
    end_ += receive(room.first(kReceiveBytes));
    return;
  }
  const size_t got = receive({records_.get(), kReceiveBytes});
  if (got != 0) over_ = !socket_->cipher->decrypt({records_.get(), got}, room, output_);
  end_ = kInputBytes - room.size();
}

// A length beyond the limit counts as a whole frame, so that next() refuses it at once.
std::optional<Prefix> FrameSocket::whole_frame() const {
  if (over_ || end_ - begin_ < sizeof(Prefix)) return std::nullopt;
  const auto prefix = message::load<Prefix>({&input_[begin_], sizeof(Prefix)});
  const bool whole = end_ - begin_ - sizeof prefix >= prefix.frame_bytes;
  if (!whole && prefix.frame_bytes <= message::kFrameBytesMax) return std::nullopt;
  return prefix;
}

Bytes FrameSocket::next() {
  const auto prefix = whole_frame();
  if (!prefix) return {};
  over_ = prefix->frame_bytes < message::kOverheadBytes ||
          prefix->frame_bytes > message::kFrameBytesMax;
  if (over_) return {};
  const Bytes frame(&input_[begin_ + sizeof(Prefix)], prefix->frame_bytes);
  begin_ += sizeof(Prefix) + frame.size();
  // Only the connection proves who has sent a frame.
  over_ = message::load<message::Header>(frame).from != peer_.value ||
          (socket_->cipher == nullptr && prefix->crc != crc_of(frame));
  return over_ ? Bytes{} : frame;
}

}  // namespace caisson::transport::tcp
