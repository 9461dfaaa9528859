// SPDX-License-Identifier: BSD-3-Clause
// One connection after its handshake, with its cipher and its buffers: that of a peer, of a client
// or of a mirror. Its owner knows the frames. No call waits. One thread at a time.
#pragma once

#include <poll.h>

#include <optional>
#include <vector>

#include "base/crew.hpp"
#include "base/invariant.hpp"
#include "transport/open_socket.hpp"

namespace caisson::transport {

class BufferedSocket {
 public:
  static constexpr size_t kReceiveBytesMax = size_t{256} << 10;  // in one read()
  struct Limits {
    int unsent_bytes;     // the kernel takes no more, so that news do not wait for long; 0: any
    size_t output_bytes;  // another end that leaves more unread loses its connection
    bool grows = true;    // the buffers begin small; false: they have their usual size at once
  };

  BufferedSocket(std::unique_ptr<OpenSocket> socket, Limits limits);
  ~BufferedSocket();
  BufferedSocket(const BufferedSocket&) = delete;
  BufferedSocket& operator=(const BufferedSocket&) = delete;

  int fd() const { return socket_->fd; }
  Cipher* cipher() const { return socket_->cipher.get(); }
  // Why the connection has ended. The bytes that came before are still there.
  const std::optional<Error>& ended() const { return ended_; }
  void end(const std::string& why);

  // ---- Waiting: by poll(2), or as a task of a crew ----
  pollfd awaited(bool input) const;
  void note(short events) { readable_ = readable_ || (events & ~POLLOUT) != 0; }
  void note(SocketEvents events);
  bool readable() const { return readable_ && !ended_; }

  // ---- Output ----
  void put(std::span<const std::byte> bytes);
  void flush();
  bool has_output() const { return !output_.empty(); }
  // Of all bytes on the wire: those that the kernel has taken, and those with the waiting ones.
  uint64_t sent_bytes() const { return dropped_bytes_ + sent_; }
  uint64_t put_bytes() const { return dropped_bytes_ + output_.size(); }

  // ---- Input ----
  // True: bytes have arrived. The result of input() is valid until the next call.
  bool read();
  std::span<const std::byte> input() const { return {input_.data() + begin_, end_ - begin_}; }
  void consume(size_t bytes) {
    CAISSON_INVARIANT(bytes <= end_ - begin_, "only bytes that have arrived are consumed");
    begin_ += bytes;
  }

 private:
  std::span<std::byte> room_for(size_t bytes);
  void end_by_errno();

  const std::unique_ptr<OpenSocket> socket_;
  const size_t output_bytes_max_;
  std::optional<Error> ended_;
  bool readable_ = true;
  bool hung_up_ = false;  // perhaps; no further event would report the end behind the last bytes
  std::string output_;    // the kernel has taken the first sent_ bytes
  size_t sent_ = 0;
  uint64_t dropped_bytes_ = 0;      // from the front of output_
  std::vector<std::byte> records_;  // received, and not decrypted
  std::vector<std::byte> input_;    // [begin_, end_) is read, and not consumed
  size_t begin_ = 0;
  size_t end_ = 0;
};

}  // namespace caisson::transport
