// SPDX-License-Identifier: BSD-3-Clause
#include "core/engine/feed_socket.hpp"

#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/socket.h>

#include <cerrno>
#include <cstring>
#include <system_error>
#include <utility>

namespace caisson::engine {

namespace {

// The buffer begins small, because a source has many connections that only bring reports.
constexpr size_t kFeedReceiveBytesMin = size_t{4} << 10;
constexpr size_t kFeedReceiveBytesMax = size_t{128} << 10;
// The ring is the queue. The kernel takes no more unsent bytes, so that news do not wait for long.
constexpr int kFeedUnsentBytesMax = 64 << 10;
// Only a source that reads no reports for minutes comes so far.
constexpr size_t kFeedOutputBytesMax = size_t{16} << 20;

}  // namespace

FeedSocket::FeedSocket(std::unique_ptr<transport::OpenSocket> socket)
    : socket_(std::move(socket)),
      output_(std::move(socket_->output)),
      records_(kFeedReceiveBytesMin) {
  // Frames arrive without this option, too.
  (void)::setsockopt(socket_->fd, IPPROTO_TCP, TCP_NOTSENT_LOWAT, &kFeedUnsentBytesMax,
                     sizeof(int));
  std::ranges::copy(feed::bytes_in(socket_->input), room_for(socket_->input.size()).begin());
  end_ = socket_->input.size();
}

FeedSocket::~FeedSocket() {
  if (socket_->cipher != nullptr && !ended_) socket_->cipher->end(output_);
  flush();
  // A child of fork() may still have the descriptor, and the other end has to see the end.
  ::shutdown(socket_->fd, SHUT_RDWR);
}

pollfd FeedSocket::awaited(bool input) const {
  const auto events = static_cast<short>((input ? POLLIN : 0) | (has_output() ? POLLOUT : 0));
  return {events != 0 ? socket_->fd : -1, events, 0};
}

void FeedSocket::end(const std::string& why) {
  if (!ended_) ended_ = Error{Code::closed, why};
  output_.clear();
}

void FeedSocket::send(feed::Bytes frame) {
  if (ended_) return;
  if (socket_->cipher == nullptr) {
    output_.append(reinterpret_cast<const char*>(frame.data()), frame.size());
  } else if (!socket_->cipher->encrypt(frame, output_)) {
    return end("TLS has failed");
  }
  if (output_.size() > kFeedOutputBytesMax) return end("it reads nothing");
  flush();
}

void FeedSocket::flush() {
  if (output_.empty() || ended_) return;
  const ssize_t sent =
      ::send(socket_->fd, &output_[sent_], output_.size() - sent_, MSG_DONTWAIT | MSG_NOSIGNAL);
  if (sent < 0 && errno != EAGAIN && errno != EINTR)
    return end("it has hung up (" + std::generic_category().message(errno) + ")");
  if (sent > 0) sent_ += static_cast<size_t>(sent);
  if (sent_ != output_.size()) return;
  output_.clear();
  sent_ = 0;
}

std::span<std::byte> FeedSocket::room_for(size_t bytes) {
  if (begin_ != 0 && (begin_ == end_ || input_.size() - end_ < bytes)) {
    std::memmove(input_.data(), input_.data() + begin_, end_ - begin_);
    end_ -= std::exchange(begin_, 0);
  }
  if (input_.size() - end_ < bytes) input_.resize(end_ + bytes);
  return std::span(input_).subspan(end_);
}

bool FeedSocket::read() {
  if (ended_) return false;
  const bool plain = socket_->cipher == nullptr;
  const std::span into = plain ? room_for(records_.size()) : std::span(records_);
  const ssize_t got = ::recv(socket_->fd, into.data(), into.size(), MSG_DONTWAIT);
  if (got == 0) end("it has hung up");
  if (got < 0 && errno != EAGAIN && errno != EINTR)
    end("it has hung up (" + std::generic_category().message(errno) + ")");
  if (got <= 0) return false;
  const auto bytes = static_cast<size_t>(got);
  if (plain) {
    end_ += bytes;
  } else {
    std::span room = room_for(bytes + 2 * transport::Cipher::kRecordBytesMax);
    if (!socket_->cipher->decrypt(into.first(bytes), room, output_)) end("TLS has failed");
    end_ = input_.size() - room.size();
  }
  if (bytes >= records_.size()) records_.resize(kFeedReceiveBytesMax);
  return true;
}

std::optional<feed::Frame> FeedSocket::peek() {
  const auto frame = feed::frame_at(std::span(input_).subspan(begin_, end_ - begin_));
  if (frame) return *frame;
  if (frame.error().code != Code::not_yet) end(frame.error().message);
  return std::nullopt;
}

}  // namespace caisson::engine
