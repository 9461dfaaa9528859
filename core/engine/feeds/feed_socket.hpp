// SPDX-License-Identifier: BSD-3-Clause
// One connection between a mirror and its source, after its handshake. No call waits.
#pragma once

#include "core/feed/feed_format.hpp"
#include "transport/buffered_socket.hpp"

namespace caisson::engine {

class FeedSocket : public transport::BufferedSocket {
 public:
  // The ring is the queue. Only a source that reads no reports for minutes reaches the limit.
  explicit FeedSocket(std::unique_ptr<transport::OpenSocket> socket)
      : BufferedSocket(std::move(socket), {64 << 10, size_t{16} << 20}) {}

  void send(feed::Bytes frame) {
    put(frame);
    flush();
  }
  // The first whole frame. It stays the first one until pop(), and is valid until read().
  std::optional<feed::Frame> peek() {
    const auto frame = feed::frame_at(input());
    if (frame) return *frame;
    if (frame.error().code != Code::not_yet) end(frame.error().message);
    return std::nullopt;
  }
  void pop(const feed::Frame& frame) { consume(frame.bytes()); }
};

}  // namespace caisson::engine
