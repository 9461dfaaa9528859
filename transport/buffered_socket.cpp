// SPDX-License-Identifier: BSD-3-Clause
#include "transport/buffered_socket.hpp"

#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/socket.h>

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <system_error>

namespace caisson::transport {

namespace {

constexpr size_t kReceiveBytesMin = size_t{4} << 10;

}  // namespace

BufferedSocket::BufferedSocket(std::unique_ptr<OpenSocket> socket, Limits limits)
    : socket_(std::move(socket)),
      output_bytes_max_(limits.output_bytes),
      output_(std::move(socket_->output)),
      records_(kReceiveBytesMin) {
  // Bytes arrive without these options, too.
  const int on = 1;
  (void)::setsockopt(fd(), IPPROTO_TCP, TCP_NODELAY, &on, sizeof on);
  (void)::setsockopt(fd(), IPPROTO_TCP, TCP_NOTSENT_LOWAT, &limits.unsent_bytes, sizeof(int));
  if (!limits.grows) {
    records_.resize(kReceiveBytesMax);
    input_.reserve(2 * kReceiveBytesMax);
    output_.reserve(4 * kReceiveBytesMax);
  }
  const auto early = std::as_bytes(std::span(socket_->input));
  std::ranges::copy(early, room_for(early.size()).begin());
  end_ = early.size();
}

BufferedSocket::~BufferedSocket() {
  if (cipher() != nullptr) cipher()->end(output_);
  ended_.reset();  // TLS tells the other end why, if the connection still works
  flush();
  // A child of fork() may still have the descriptor, and the other end has to see the end.
  ::shutdown(fd(), SHUT_RDWR);
}

void BufferedSocket::end(const std::string& why) {
  if (!ended_) ended_ = Error{Code::closed, why};
}

void BufferedSocket::end_by_errno() {
  if (const int error = errno; error != EAGAIN && error != EINTR)
    end("it has hung up (" + std::generic_category().message(error) + ")");
}

pollfd BufferedSocket::awaited(bool input) const {
  const auto events =
      static_cast<short>((input ? POLLIN : 0) | (has_output() && !ended_ ? POLLOUT : 0));
  return {events != 0 ? fd() : -1, events, 0};
}

void BufferedSocket::note(SocketEvents events) {
  readable_ = readable_ || (events.input & SocketEvents::bit_of(fd())) != 0;
  hung_up_ = hung_up_ || (events.ended & SocketEvents::bit_of(fd())) != 0;
}

void BufferedSocket::put(std::span<const std::byte> bytes) {
  if (ended_) return;
  if (cipher() == nullptr) {
    output_.append(reinterpret_cast<const char*>(bytes.data()), bytes.size());
  } else if (!cipher()->encrypt(bytes, output_)) {
    end("TLS has failed");
  }
  if (output_.size() - sent_ > output_bytes_max_) end("it reads nothing");
}

void BufferedSocket::flush() {
  if (output_.empty() || ended_) return;
  const ssize_t sent =
      ::send(fd(), &output_[sent_], output_.size() - sent_, MSG_DONTWAIT | MSG_NOSIGNAL);
  if (sent < 0) return end_by_errno();
  sent_ += static_cast<size_t>(sent);
  if (sent_ < output_.size() - sent_) return;  // too much to move
  dropped_bytes_ += sent_;
  output_.erase(0, std::exchange(sent_, 0));
}

std::span<std::byte> BufferedSocket::room_for(size_t bytes) {
  if (begin_ != 0 && (begin_ == end_ || input_.size() - end_ < bytes)) {
    std::memmove(input_.data(), input_.data() + begin_, end_ - begin_);
    end_ -= std::exchange(begin_, 0);
  }
  if (input_.size() - end_ < bytes) input_.resize(end_ + bytes);
  return std::span(input_).subspan(end_);
}

bool BufferedSocket::read() {
  // The kernel would still deliver the bytes that came before the shutdown.
  if (socket_->leash != nullptr && socket_->leash->pulled()) end("its access was withdrawn");
  if (ended_) return false;
  const std::span into = cipher() == nullptr ? room_for(records_.size()) : std::span(records_);
  const ssize_t got = ::recv(fd(), into.data(), records_.size(), MSG_DONTWAIT);
  hung_up_ = hung_up_ && got > 0;
  readable_ = got == std::ssize(records_) || hung_up_;
  if (got == 0) end("it has hung up");
  if (got < 0) end_by_errno();
  if (got <= 0) return false;
  const auto bytes = static_cast<size_t>(got);
  if (cipher() == nullptr) {
    end_ += bytes;
  } else {
    std::span room = room_for(bytes + 2 * Cipher::kRecordBytesMax);
    if (!cipher()->decrypt(into.first(bytes), room, output_)) end("TLS has failed");
    end_ = input_.size() - room.size();
  }
  if (bytes == records_.size()) records_.resize(std::min(4 * bytes, kReceiveBytesMax));
  return true;
}

}  // namespace caisson::transport
