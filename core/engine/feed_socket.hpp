// SPDX-License-Identifier: BSD-3-Clause
// One connection between a mirror and its source, after its handshake. No call waits.
#pragma once

#include <poll.h>

#include <memory>
#include <optional>
#include <vector>

#include "core/feed/feed_format.hpp"
#include "transport/open_socket.hpp"

namespace caisson::engine {

class FeedSocket {
 public:
  explicit FeedSocket(std::unique_ptr<transport::OpenSocket> socket);
  ~FeedSocket();
  FeedSocket(const FeedSocket&) = delete;
  FeedSocket& operator=(const FeedSocket&) = delete;

  pollfd awaited(bool input) const;
  // Why the connection has ended. Frames that came before may still be there.
  const std::optional<Error>& ended() const { return ended_; }

  void send(feed::Bytes frame);
  void flush();
  bool has_output() const { return !output_.empty(); }

  bool read();  // true: bytes have arrived
  // The first whole frame. It stays the first one until pop(), and is valid until read().
  std::optional<feed::Frame> peek();
  void pop(const feed::Frame& frame) { begin_ += frame.bytes(); }

 private:
  std::span<std::byte> room_for(size_t bytes);
  void end(const std::string& why);

  const std::unique_ptr<transport::OpenSocket> socket_;
  std::optional<Error> ended_;
  std::string output_;  // the kernel has taken the first sent_ bytes
  size_t sent_ = 0;
  std::vector<std::byte> records_;  // received, and not decrypted
  std::vector<std::byte> input_;    // [begin_, end_) is read, and not taken
  size_t begin_ = 0;
  size_t end_ = 0;
};

}  // namespace caisson::engine
