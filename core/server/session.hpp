// SPDX-License-Identifier: BSD-3-Clause
// The requests of one client of a node or of a mirror. They arrive by the task of its connection,
// and the Server answers them. This class has the reads and waits, which both serve alike.
#pragma once

#include <deque>
#include <optional>

#include "core/engine/readers/continuity.hpp"
#include "core/server/caller.hpp"
#include "core/server/server.hpp"

namespace caisson::server {

class Session : public links::ClientHandler {
 public:
  // ---- The connection ----
  void on_frame(std::string_view frame) override;
  void on_slow_frame() override;
  void on_drained() override { server_->ring(); }
  void on_closed(const Error& why) override;

  // ---- The server ----
  bool turn();           // true: there was work
  bool waiting() const;  // true: the server has to look for answers
  // While no log has news, no turn is needed before this time.
  uint64_t due_ns(uint64_t now_ns) const;
  bool over() const { return over_; }
  void end();  // hangs up

 protected:
  Session(std::shared_ptr<Server> server, std::shared_ptr<Caller> caller);

  // True: the request is refused, because too many are under way.
  bool crowded(uint64_t request);
  static uint64_t deadline_after_us(uint64_t timeout_us);

  // On the task of the connection. True: the request does not go to the server.
  virtual bool take_at_once(protocol::Request& /*request*/, size_t /*held_bytes*/) { return false; }
  // Null: the request is refused, and has its answer.
  virtual engine::ReadableLog* find_readable(uint64_t request, uint64_t log, Right right) const = 0;
  // A right may end while a read waits.
  virtual Result<void> may_read(const engine::ReadableLog& /*log*/) const { return {}; }
  virtual bool outdated() { return false; }  // true: the connection has to end
  // The requests that this class does not answer, and each Cancel.
  virtual void handle_other(const protocol::Request& request) = 0;
  virtual bool check_others() { return false; }  // true: one has got its answer
  struct Others {
    size_t count = 0;
    bool looked_for = false;  // an answer may come without news
  };
  virtual Others others() const { return {}; }

 private:
  struct Arrived {
    protocol::Request request;
    size_t held_bytes = 0;
  };
  // While a client takes the replies to a Read, its seat keeps the entries that it has yet to read
  // from being trimmed.
  struct SeatReturner {
    engine::ReaderHolds* holds;
    void operator()(engine::ReaderHolds::Seat* seat) const { holds->give_back(*seat); }
  };
  struct Reading {
    Position next() const { return source.passed() + 1; }
    bool archived() const {
      return log->archived(continuity.decided() ? next() : continuity.seen().position);
    }
    uint64_t request = 0;
    engine::ReadableLog* log = nullptr;
    protocol::Read asked;
    engine::EntrySource source;
    engine::Continuity continuity;
    uint64_t deadline_ns = kNoDeadline;
    std::unique_ptr<engine::ReaderHolds::Seat, SeatReturner> seat{};
    bool sent = false;
    bool done = false;
  };
  struct Wait {
    uint64_t request = 0;
    engine::ReadableLog* log = nullptr;
    Position position;
    uint64_t deadline_ns = kNoDeadline;
  };

  struct Search {  // for a time
    uint64_t request = 0;
    engine::ReadableLog* log = nullptr;
    protocol::Tail asked;
    Term term;
  };

  bool take_requests();
  void dispatch(const protocol::Request& request);
  bool check_waits();

  // session_reads.cpp
  void begin_reading(uint64_t id, const protocol::Read& request);
  bool read_rings();
  void leave_for_archives();
  void read_archives();
  static uint64_t hold_ns(const Reading& reading);
  void hold(Reading& reading) const;
  bool advance(Reading& reading) const;
  void refuse(Reading& reading, Code code) const;

  const std::shared_ptr<Server> server_;
  const std::shared_ptr<Caller> client_;
  bool deaf_ = false;  // the client has sent bytes that are no request, so the rest is ignored
  mutable std::mutex mutex_;
  std::deque<Arrived> inbox_;  // guarded by mutex_
  std::atomic<bool> hung_up_{false};
  std::atomic<bool> heard_{false};  // a request has come since the server last looked
  bool over_ = false;

  // The rest is the server's, or that of old_reads_ while `away_`. A read of an archive may wait
  // for a disk, and must not delay other clients.
  std::atomic<bool> away_{false};
  bool congested_ = false;  // at the start of the last turn
  std::vector<Reading> readings_;
  std::vector<Wait> waits_;
  std::vector<Search> searches_;
  uint64_t archives_due_ns_ = 0;
  std::optional<Crew::Task> old_reads_;
};

}  // namespace caisson::server
