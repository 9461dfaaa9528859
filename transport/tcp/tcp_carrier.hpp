// SPDX-License-Identifier: BSD-3-Clause
// The ordered carrier over TCP. It has one connection to each destination, for both directions.
// Another thread dials and accepts the connections, and hands them over after their handshake.
#pragma once

#include <poll.h>

#include <atomic>
#include <functional>
#include <memory>
#include <mutex>
#include <vector>

#include "transport/message/carrier.hpp"
#include "transport/tcp/frame_socket.hpp"

namespace caisson::transport::tcp {

class TcpCarrier final : public message::Carrier {
 public:
  // Asks for one connection to a destination. The answer comes by deliver(), however late.
  using Dial = std::function<void(message::Destination)>;
  // Of two nodes, the one with the lower id dials.
  TcpCarrier(ReplicaId self, uint64_t address, Dial dial)
      : self_(self), address_(address), dial_(std::move(dial)) {}

  // [any thread] A new connection replaces the old one, which may be half open. The caller then
  // wakes the poller.
  void deliver(message::Destination from, std::unique_ptr<OpenSocket> socket);

  uint64_t address() const override { return address_; }
  size_t frame_bytes_max() const override;
  std::byte* reserve(message::Destination to, size_t frame_bytes) override;
  void flush() override;
  // Looks only at the sockets that note() or await_sockets() have found ready.
  size_t receive(std::span<Bytes, message::kBurstFrames> out) override;
  bool ordered() const override { return true; }
  void connect(message::Destination to) override;
  message::Stream stream(message::Destination to) const override;
  uint64_t changes() const override { return changes_; }

  // Before the first connection: its sockets are news for `task`, which passes its events to
  // note().
  void join(const Crew::Task& task) { task_ = &task; }
  void note(SocketEvents events);
  // receive() has work that no further event will report.
  bool has_news() const;

  // There is a connection to that node on which the kernel is not repeating bytes.
  bool reaches_machine(ReplicaId node) const;
  // Ends the connections to a node, so that new ones are made.
  void hang_up(ReplicaId node);
  // Ends the connections to all other nodes than these, and dials them no more.
  void keep_only(ReplicaSet nodes);
  // Ends all connections for good.
  void close();

  // For a poller outside of a crew. Waits for `ns` at most, until a socket of these carriers is
  // ready, or `bell` is readable. `bell` -1: there is none. True: the bell has rung. `scratch`
  // keeps its memory between calls.
  static bool await_sockets(std::span<TcpCarrier* const> carriers, int bell, uint64_t ns,
                            std::vector<pollfd>& scratch);

 private:
  struct Way {
    message::Destination to;
    std::unique_ptr<FrameSocket> socket;  // null: it is being dialled, by either side
    uint64_t number = 0;
  };
  Way* find(message::Destination to);
  void lose(Way& way);
  void renew_connections();

  const ReplicaId self_;
  const uint64_t address_;
  const Dial dial_;
  std::vector<Way> ways_;
  const Crew::Task* task_ = nullptr;
  uint64_t changes_ = 0;
  size_t first_ = 0;  // the way that is read first, so that all get their turn

  std::atomic<bool> any_delivered_{false};
  std::mutex mutex_;
  std::vector<std::pair<message::Destination, std::unique_ptr<OpenSocket>>> delivered_;
};

}  // namespace caisson::transport::tcp
