// SPDX-License-Identifier: BSD-3-Clause
// One TCP connection that carries frames of the message fabric (docs/internals/format.md). No call
// waits.
#pragma once

#include <memory>
#include <optional>
#include <vector>

#include "transport/buffered_socket.hpp"
#include "transport/message/carrier.hpp"

namespace caisson::transport::tcp {

using message::Bytes;

// Comes before each frame.
struct Prefix {
  uint32_t frame_bytes;
  uint32_t crc;  // CRC32C of the frame, because TCP's checksum is weak; 0 inside TLS
};
static_assert(sizeof(Prefix) == 8);

class FrameSocket {
 public:
  FrameSocket(std::unique_ptr<OpenSocket> socket, ReplicaId peer);

  BufferedSocket& socket() { return socket_; }
  // The connection has ended, or has carried something wrong. It takes and gives no more frames.
  bool over() const { return socket_.ended().has_value(); }

  // As in Carrier. Null: the connection is over.
  std::byte* reserve(size_t frame_bytes);
  void flush();
  uint64_t taken_bytes() const { return taken_bytes_; }
  uint64_t left_bytes() const { return left_bytes_; }

  // Reads what has arrived. Frames of earlier calls of next() end here.
  void read();
  // The next frame that was read; empty: none.
  Bytes next();
  bool has_frame() const { return whole_frame().has_value(); }

 private:
  std::optional<Prefix> whole_frame() const;
  void seal();

  BufferedSocket socket_;
  const ReplicaId peer_;

  std::vector<std::byte> frames_;  // the first reserved_bytes_ are neither encrypted nor summed
  size_t reserved_bytes_ = 0;
  uint64_t taken_bytes_ = 0;
  uint64_t left_bytes_ = 0;
  // When the kernel has taken so many bytes, the frames up to the second number have left.
  std::vector<std::pair<size_t, uint64_t>> ends_;
};

}  // namespace caisson::transport::tcp
