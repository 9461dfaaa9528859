// SPDX-License-Identifier: BSD-3-Clause
// The connection of a client after its handshake. It is a task of the crew, so clients use several
// cores, and none delays a control link. It outlives the links as a channel that is closed.
#pragma once

#include <atomic>
#include <optional>

#include "core/links/frame_queue.hpp"
#include "core/links/links.hpp"
#include "transport/buffered_socket.hpp"

namespace caisson::links {

// The limit against which the connection of a client counts. An ordinary connection that has sent
// nothing in its first second is a spare, which its client keeps for a failover. Spares use the
// ordinary seats that are free, and lose them to new connections.
enum class Seat : uint8_t { ordinary, of_command, of_node, spare, none };

class ClientSession final : public ClientChannel,
                            public std::enable_shared_from_this<ClientSession> {
 public:
  ClientSession(Links::Impl& links, std::string name, config::Holder holder, Seat seat,
                bool of_node);

  Code send(std::string frame) override;
  size_t queued_bytes() const override { return queue_.bytes(); }
  bool of_node() const override { return of_node_; }
  config::Holder holder() const override { return holder_; }
  void pause_reading(bool paused) override;
  void close() override { close_because("closed by this node"); }
  void close_because(const char* why);

  // ---- Links thread ----
  // `socket` is null if the connection has ended already.
  void start(std::shared_ptr<ClientHandler> handler, std::unique_ptr<transport::OpenSocket> socket);
  // The handler gets no call after this one.
  void stop();
  Seat seat() const { return seat_; }
  void set_seat(Seat seat) { seat_ = seat; }

 private:
  enum class Use : uint8_t { none_yet, spare, used };

  void ring();
  uint64_t run(SocketEvents events);
  bool paused() const { return paused_.load() || queue_.waits_for_drain(); }
  void send_queued();
  Result<void> deliver();
  Result<void> note_use();
  void note_bytes();
  void end(const Error& why);

  Links::Impl& links_;
  const std::string name_;
  const config::Holder holder_;
  const bool of_node_;
  Seat seat_;
  FrameQueue queue_;
  std::atomic<Use> use_{Use::none_yet};
  std::atomic<bool> started_{false};
  std::atomic<bool> paused_{false};
  std::atomic<const char*> closed_because_{nullptr};

  // The task's.
  std::unique_ptr<transport::BufferedSocket> socket_;
  std::shared_ptr<ClientHandler> handler_;
  uint64_t hung_up_ = 0;     // SocketEvents::ended, which may come before start() has ended
  std::string frames_;       // taken from the queue, and not yet with the kernel
  uint64_t slow_at_ns_ = 0;  // when the incomplete frame counts as slow; 0: there is none
  Crew::Task task_;
};

}  // namespace caisson::links
