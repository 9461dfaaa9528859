// SPDX-License-Identifier: BSD-3-Clause
// One TCP connection that carries frames of the message fabric (docs/format.md). No call waits.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "transport/message/carrier.hpp"
#include "transport/open_socket.hpp"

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
  ~FrameSocket();
  FrameSocket(const FrameSocket&) = delete;
  FrameSocket& operator=(const FrameSocket&) = delete;

  int fd() const { return socket_->fd; }
  // The connection has ended, or has carried something wrong. It takes and gives no more frames.
  bool over() const { return over_; }

  // As in Carrier. Null: the connection is over.
  std::byte* reserve(size_t frame_bytes);
  void flush();
  uint64_t taken_bytes() const { return taken_bytes_; }
  uint64_t left_bytes() const { return left_bytes_; }
  bool has_output() const { return !output_.empty(); }

  // Reads what has arrived. Frames of earlier calls of next() end here.
  void read();
  // The next frame that was read; empty: none.
  Bytes next();
  bool has_frame() const { return whole_frame().has_value(); }

 private:
  std::optional<Prefix> whole_frame() const;
  void seal();
  void send();
  size_t receive(std::span<std::byte> into);

  const std::unique_ptr<OpenSocket> socket_;
  const ReplicaId peer_;
  bool over_ = false;

  std::vector<std::byte> frames_;  // the first reserved_bytes_ are neither encrypted nor summed
  size_t reserved_bytes_ = 0;
  std::string output_;  // the kernel has taken the first sent_bytes_
  size_t sent_bytes_ = 0;
  uint64_t taken_bytes_ = 0;
  uint64_t left_bytes_ = 0;
  // When the kernel has taken so much of output_, the frames up to the second number have left.
  std::vector<std::pair<size_t, uint64_t>> ends_;

  std::unique_ptr<std::byte[]> records_;  // received, and not decrypted
  std::unique_ptr<std::byte[]> input_;    // [begin_, end_) is read, and not handed out
  size_t begin_ = 0;
  size_t end_ = 0;
};

}  // namespace caisson::transport::tcp
