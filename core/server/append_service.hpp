// SPDX-License-Identifier: BSD-3-Clause
// The appends of all clients of a node. They go into a lane with the identities that the clients
// chose (R30), and their outcomes go back. This is a task of the crew, and waits for no outcome.
// With sockets, or if the poller lends its turn, one thread takes an append from its connection to
// the log.
//
// The clients of a log share one lane, so that a thousand of them cost the poller as little as one.
// A client that appends at Durability::all gets its own, because such an append waits as long as a
// voter is down, and a lane makes room in order. The clients that use names share a second lane,
// because new names may have to wait while other appends need not.
#pragma once

#include <atomic>
#include <deque>
#include <list>
#include <map>
#include <tuple>
#include <unordered_map>

#include "core/engine/appends/lane.hpp"
#include "core/server/node_caller.hpp"

namespace caisson::server {

// The most ring bytes of a client's atomic batch.
uint64_t batch_bytes_max(const engine::LogImpl& log);

class AppendService {
 public:
  explicit AppendService(engine::EngineImpl& engine) : engine_(engine) {}

  // `held_bytes` are released to the caller once the request is in a lane.
  void take(const std::shared_ptr<NodeCaller>& caller, uint64_t id, protocol::Append request,
            size_t held_bytes);
  // The connection has ended. Appends that are in a lane go on.
  void forget(const NodeCaller& caller);
  // The connections that have used them end, so their appends need no answers.
  void forget_closed_logs();
  // A poller may have outcomes. Any thread.
  void on_news();
  // Any thread. After it, this object no longer touches the engine.
  void stop();

 private:
  struct Feed {
    engine::LogImpl* log = nullptr;
    const NodeCaller* owner = nullptr;  // null: shared
    std::shared_ptr<engine::Lane> lane;
    std::vector<uint64_t> touched{};       // serials with outcomes to send
    Durability weakest = Durability::all;  // of the next ones
    int64_t unserved = 0;                  // entries of which the poller has not been told
    bool busy = false;                     // it is in busy_
    bool full = false;  // in this round; later requests must not overtake one that is too large now
  };
  struct Arriving {  // a request that its lane has not taken as a whole yet
    uint64_t id = 0;
    engine::LogImpl* log = nullptr;
    protocol::Append request;
    size_t held_bytes = 0;
    uint64_t deadline_ns = engine::kNever;
    uint64_t serial = 0;  // of its Pending, once it has one
    size_t next = 0;      // entry
    size_t at = 0;        // of that entry in `request.packed`
  };
  struct Sender {
    std::shared_ptr<NodeCaller> caller;
    std::deque<Arriving> arriving;
    uint64_t pending = 0;
    bool apart = false;  // it has lanes of its own
    bool names = false;  // it has sent a named request
  };
  struct Pending {
    Sender* sender = nullptr;
    uint64_t id = 0;
    protocol::AppendResult result;  // with the outcomes that are not sent yet
    uint64_t first_sequence = 0;
    std::vector<bool> told;  // by entry. A second outcome, after `indefinite`, is not reported.
    size_t untold = 0;
    bool atomic = false;
    uint64_t due_ns = 0;  // of the outcomes that are not sent yet
  };

  Feed& feed_of(const Sender& sender, engine::LogImpl& log);
  bool push(Sender& sender);
  bool push_entries(Feed& feed, Arriving& arriving);
  bool push_waiting();
  bool collect(Feed& feed);
  void answer(uint64_t serial, const engine::LogImpl& log);
  static void announce(Feed& feed);
  uint64_t turn();  // returns the pause after it
  static void retire(const Feed& feed);

  engine::EngineImpl& engine_;
  std::atomic<bool> awaits_news_{false};
  std::mutex mutex_;  // guards the rest
  bool stopped_ = false;
  // By log, owner, and whether it is the shared one for names.
  std::map<std::tuple<const engine::LogImpl*, const NodeCaller*, bool>, Feed> feeds_;
  std::vector<Feed*> busy_;  // those with appends under way
  std::unordered_map<const NodeCaller*, Sender> senders_;
  std::list<Sender*> waiting_;  // those with arriving requests, in the order of their turns
  std::unordered_map<uint64_t, Pending> pending_;  // by serial
  uint64_t serial_ = 0;
  uint64_t worked_ns_ = 0;
  Crew::Task task_{engine_.crew(), Crew::Kind::quick, [this](SocketEvents) { return turn(); }};
};

}  // namespace caisson::server
