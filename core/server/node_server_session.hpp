// SPDX-License-Identifier: BSD-3-Clause
// The requests of one client. They arrive on the links thread, which passes appends to the
// AppendService. The thread of the server handles all others.
#pragma once

#include <atomic>
#include <cstdint>
#include <deque>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <vector>

#include "core/client/client_protocol.hpp"
#include "core/engine/continuity.hpp"
#include "core/engine/engine_impl.hpp"
#include "core/links/links.hpp"
#include "core/server/append_service.hpp"
#include "core/threads/waiting.hpp"

namespace caisson::engine {

// Wakes the server's thread. It outlives the server, because a link may ring it last.
class ServerBell {
 public:
  void ring() {
    rung_.store(true);
    place_.wake();
  }
  // True if it was rung since the last look.
  bool take() { return rung_.load() && rung_.exchange(false); }
  // Waits until it is rung, or the time is up.
  void wait(uint64_t ns) {
    place_.sleep(ns, [this] { return !rung_.load(); });
    (void)take();
  }

  // A poller that wakes has to ring.
  std::atomic<bool> for_pollers{false};

 private:
  ParkingPlace place_;
  std::atomic<bool> rung_{false};
};

class ServerSession final : public ClientHandler {
 public:
  ServerSession(EngineImpl& engine, std::shared_ptr<ServerBell> bell,
                std::shared_ptr<AppendService> appends, std::shared_ptr<Caller> caller);

  // ---- Links thread ----
  void on_frame(std::string frame) override;
  void on_slow_frame() override;
  void on_closed(const Error& why) override;

  // ---- Server thread ----
  bool turn();           // true: there was work
  bool waiting() const;  // true: the thread has to look for answers, which do not wake it
  // While no poller has news, no turn is needed before this time.
  uint64_t due_ns(uint64_t now_ns) const;
  bool over() const { return over_; }
  void end();  // hangs up

 private:
  static constexpr uint32_t kOutstandingMax = 4096;
  static constexpr size_t kRequestsMax = 1024;  // reads, waits and openings under way
  static constexpr uint64_t kReaderTtlNs = 10'000'000'000;
  static constexpr uint64_t kReaderTtlMaxNs = 12'000'000'000;

  struct Arrived {
    client::Request request;
    size_t held_bytes = 0;
  };
  struct Watch {
    uint64_t request = 0;
    const LogImpl* log = nullptr;
    uint64_t next = 0;  // in its ConditionJournal
  };
  struct Opening {
    uint64_t request = 0;
    client::OpenStream asked;
    bool taking = false;  // only takes apologies
    LogImpl* log = nullptr;
    struct Outcome {
      std::atomic<bool> done{false};
      Code code = Code::again;
      replication::OpenedStream opened;
    };
    std::shared_ptr<Outcome> outcome;
  };
  struct TailWait {  // a Tail request that needs a proof
    uint64_t request = 0;
    LogImpl* log = nullptr;
    struct Outcome {
      std::atomic<bool> done{false};
      replication::ReadPoint point;
    };
    std::shared_ptr<Outcome> outcome;
  };
  // While a client takes the replies to a Read, its seat keeps the entries that it has yet to read
  // from being trimmed.
  struct SeatReturner {
    ReaderHolds* holds;
    void operator()(ReaderHolds::Seat* seat) const { holds->give_back(*seat); }
  };
  struct Reading {
    Position next() const { return source.passed() + 1; }
    uint64_t request = 0;
    LogImpl* log = nullptr;
    client::Read asked;
    EntrySource source;
    Continuity continuity;
    uint64_t deadline_ns = kNever;
    std::unique_ptr<ReaderHolds::Seat, SeatReturner> seat{};
    bool sent = false;
    bool done = false;
  };
  struct Wait {
    uint64_t request = 0;
    LogImpl* log = nullptr;
    Position position;
    uint64_t deadline_ns = kNever;
  };

  // node_server_session.cpp
  bool take_requests();
  client::LogOpened describe(const LogImpl& log) const;
  bool check_watches();
  void handle(uint64_t id, const client::OpenLog& request);
  void handle(uint64_t id, const client::OpenStream& request);
  void handle(uint64_t id, const client::TakeApologies& request);
  void ask_stream(uint64_t id, const client::OpenStream& request, Position taken_through,
                  LogImpl& log);
  void handle(uint64_t id, const client::Read& request);
  void handle(uint64_t id, const client::Trim& request);
  void handle(uint64_t id, const client::WaitFor& request);
  void handle(uint64_t id, const client::Tail& request);
  void handle(uint64_t id, const client::ChangeMembers& request);
  void handle(uint64_t id, const client::HandOver& request);
  void handle(uint64_t id, const client::OrphansOf& request);
  void handle(uint64_t id, const client::DiscardOrphans& request);
  void answer_done(uint64_t id, const LogImpl& log, uint64_t log_id, Code code,
                   bool settled = false);
  void handle(uint64_t id, const client::Status& request);
  void handle(uint64_t id, const client::Cancel& request);
  bool crowded(uint64_t request);
  bool check_openings();
  bool check_waits();
  bool try_trim(const Wait& trim);

  // node_server_reads.cpp
  void make_sure(uint64_t id, const client::Tail& request, LogImpl& log);
  bool check_tails();
  void find_time(uint64_t id, int64_t wall_ns, bool ends_span, const LogImpl& log);
  static uint64_t hold_ns(const Reading& reading);
  void hold(Reading& reading);
  bool advance(Reading& reading);
  Code gather(Reading& reading, client::Entries& entries);

  EngineImpl& engine_;
  const std::shared_ptr<ServerBell> bell_;
  const std::shared_ptr<AppendService> appends_;
  const std::shared_ptr<Caller> caller_;

  bool deaf_ =
      false;  // the client sent bytes that are no request; the links thread ignores the rest
  mutable std::mutex mutex_;
  std::deque<Arrived> inbox_;  // guarded by mutex_
  std::atomic<bool> hung_up_{false};
  std::atomic<bool> heard_{false};  // a request has come since the server thread last looked

  // The server thread's.
  bool over_ = false;
  bool congested_ = false;  // at the start of the last turn
  std::vector<Watch> watches_;
  std::vector<Opening> openings_;
  std::vector<Reading> readings_;
  std::vector<Wait> waits_;
  std::vector<Wait> trims_;  // each waits for a checkpoint
  std::vector<TailWait> tails_;
};

}  // namespace caisson::engine
