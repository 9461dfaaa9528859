// SPDX-License-Identifier: BSD-3-Clause
// The requests of one client of a mirror. They arrive on the links thread, and the thread of the
// MirrorServer answers them.
#pragma once

#include <deque>
#include <list>

#include "core/client/client_protocol.hpp"
#include "core/mirror/mirror_server.hpp"

namespace caisson::engine {

class MirrorSession final : public ClientHandler {
 public:
  MirrorSession(MirrorServer& server, std::string name, std::shared_ptr<ClientChannel> channel)
      : server_(server), name_(std::move(name)), channel_(std::move(channel)) {}

  // ---- Links thread ----
  void on_frame(std::string frame) override;
  void on_closed(const Error& why) override;

  // ---- Server thread ----
  // Returns the time of the next turn, unless there are news before.
  uint64_t turn(uint64_t now_ns);
  bool over() const { return over_.load(); }

 private:
  struct Reading {
    uint64_t request;
    const MirroredLog* log;
    client::Read asked;
    EntrySource source;
    uint64_t deadline_ns;
    bool continues = false;  // the log holds the entry that the reader has seen
    bool sent = false;
  };
  struct Wait {
    uint64_t request;
    const MirroredLog* log;
    Position position;
    uint64_t deadline_ns;
  };
  enum class Page : uint8_t { none, sent, last };

  bool congested() const;
  void reply(uint64_t id, client::ReplyBody body) const;
  void refuse(uint64_t id, const Error& why) const;
  Result<void> may_read(const MirroredLog& log) const;
  // Null: the request is refused, and has its answer.
  template <class Matches>
  const MirroredLog* find(uint64_t id, const Matches& matches) const;
  const MirroredLog* find_for_waiting(uint64_t id, uint64_t log) const;

  void handle(uint64_t id, const client::OpenLog& request, uint64_t now_ns);
  void handle(uint64_t id, const client::Read& request, uint64_t now_ns);
  void handle(uint64_t id, const client::WaitFor& request, uint64_t now_ns);
  void handle(uint64_t id, const client::Tail& request, uint64_t now_ns);
  void handle(uint64_t id, const client::Status& request, uint64_t now_ns);
  void handle(uint64_t id, const client::Cancel& request, uint64_t now_ns);
  template <class Other>
  void handle(uint64_t id, const Other& request, uint64_t now_ns);
  Page advance(Reading& reading, uint64_t now_ns) const;
  bool answer(const Wait& wait, uint64_t now_ns) const;

  MirrorServer& server_;
  const std::string name_;
  const std::shared_ptr<ClientChannel> channel_;
  std::atomic<bool> over_{false};
  std::mutex mutex_;               // guards the next two
  std::deque<std::string> inbox_;  // frames
  size_t inbox_bytes_ = 0;
  std::list<Reading> readings_;
  std::list<Wait> waits_;
};

}  // namespace caisson::engine
