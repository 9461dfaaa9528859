// SPDX-License-Identifier: BSD-3-Clause
// A process at the other end of a connection on loopback, without any code of the log. It flushes
// all whole messages that have arrived at once, and answers each of them with one byte.
#pragma once

#include <optional>
#include <span>

#include "bench/baselines/bare_file.hpp"
#include "bench/baselines/bare_tls.hpp"
#include "bench/baselines/loopback_socket.hpp"

namespace caisson::bench {

class BarePeer {
 public:
  BarePeer() = default;
  ~BarePeer() { (void)finish(); }
  BarePeer(const BarePeer&) = delete;
  BarePeer& operator=(const BarePeer&) = delete;

  // `tls` null: plain. `message_bytes` 0: it never answers. `file` null: it flushes nothing.
  Result<void> start(const links::TlsContext& tls, uint64_t message_bytes, BareFile* file);
  int fd() const { return socket_.fd(); }
  Result<void> send(std::span<const char> message);
  // Blocks until there is an answer.
  Result<void> take_answers();
  uint64_t answered() const { return answered_; }
  // Waits until the process has dealt with all bytes.
  void drain() const;
  Result<void> finish();

 private:
  const LoopbackSocket socket_;
  std::optional<BareTls> tls_;
  pid_t process_ = 0;
  uint64_t answered_ = 0;
};

}  // namespace caisson::bench
