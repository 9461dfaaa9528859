// SPDX-License-Identifier: BSD-3-Clause
// A client's connection that follows the leader of one log. It finds the leader, notices when that
// node dies, falls silent or loses the lead, and finds the next one. Nothing runs in the
// background. One thread at a time.
#pragma once

#include "core/client/client_context.hpp"

namespace caisson::client {

// The latest leader that any connection to a log has met. Any thread.
class KnownLeader {
 public:
  void note(Term term) {
    uint64_t known = term_.load();
    while (known < term.value && !term_.compare_exchange_weak(known, term.value)) {
    }
  }
  Term term() const { return Term{term_.load()}; }
  ReplicaId id() const { return ReplicaId{static_cast<uint8_t>(term_.load())}; }  // see Term
  // As a node has named them last; empty: not known.
  void note(ReplicaSet voters) { voters_.store(voters.bits); }
  ReplicaSet voters() const { return {voters_.load()}; }
  // A name may pass to another log, so all connections keep to the id that the first one has used.
  void keep_to(uint64_t log) {
    uint64_t none = 0;
    log_.compare_exchange_strong(none, log);
  }
  bool is_other(uint64_t log) const { return log_.load() != 0 && log_.load() != log; }
  void note_replaced() { replaced_.store(true); }
  bool replaced() const { return replaced_.load(); }

 private:
  std::atomic<uint64_t> term_{0};
  std::atomic<uint64_t> log_{0};
  std::atomic<bool> replaced_{false};
  std::atomic<uint64_t> voters_{0};
};

enum class Needs : uint8_t {
  leader,
  any_node,  // a follower will do if no leader is found at once
};

// Position 1, the first view of a log, is committed from the beginning. Only a leader can have
// committed a later position.
inline constexpr Position kCommittedAtFounding{1};
inline constexpr const char* kFoundingRule =
    "The first leader of a log needs all founding replicas at once; later ones do not.";

class LeaderLink {
 public:
  // Without the name of a log, the link takes the first node that accepts this client. With `only`,
  // it takes that replica, as if it led.
  LeaderLink(ClientContext& context, std::string log, KnownLeader& known, ReplicaId only = {});
  ~LeaderLink();
  LeaderLink(const LeaderLink&) = delete;
  LeaderLink& operator=(const LeaderLink&) = delete;

  // Sends, receives and searches. Returns when something has happened, or by the deadline.
  void run(uint64_t deadline_ns);

  // Not 0: requests can be sent. The number changes with the connection. Requests that were sent
  // under an earlier one get no more replies.
  uint64_t connection(Needs needs) const;
  // These three need a connection.
  ReplicaId node() const;
  const protocol::LogOpened& opened() const;
  uint64_t send(protocol::RequestBody body);  // returns the id of the request
  void cancel(uint64_t id);                   // the caller waits for that request no more

  std::optional<protocol::Reply> receive();
  // Restarts the count of the node's silence, because the caller has expected no reply until now.
  void begin_waiting();
  // Asks the node whether it still leads, unless it has said so lately. A deposed leader still
  // answers reads.
  void recheck();
  // Tells the node that this client is at work, so that the node keeps its entries. The replies of
  // the node may be waiting meanwhile, so its silence is not judged.
  void show_life();
  // Ends the connection, because its node cannot serve the caller.
  void give_up(const Error& why);
  void hang_up();  // the caller needs no node any more

  // True if waiting is of no use: the client is closed, or the nodes refuse it.
  bool hopeless(Needs needs) const;
  // True if the link is for one replica, and its last attempt to connect has failed.
  bool turned_away() const;
  // True if a node is connected, and has not fallen silent. It may be a follower.
  bool answered() const;
  // True if that node also leads, and hears enough voters to commit.
  bool served() const;
  // True while a reply arrives slowly: bytes have come lately, and they complete no frame.
  bool receives() const;
  // How long this link has run since it was served last. Pauses between calls count only in part,
  // because they say nothing about the nodes.
  uint64_t unserved_ns() const;
  // Restarts that count, because the last answers of the other nodes may be older than this news.
  void note_progress();
  // The reason for not being served, with the answer of each node.
  Error failure() const;

  // For an event loop. After each call of its application, the owner says when run() is needed.
  enum class Wanted : uint8_t { now, for_replies, not_at_all };
  Result<int> descriptor();
  void want(Wanted wanted);

 private:
  class Impl;
  const std::unique_ptr<Impl> impl_;
};

// True if another node, or the same one later, may give a better answer than this.
bool passes_with_the_lead(Code code);

}  // namespace caisson::client
