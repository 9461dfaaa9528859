// SPDX-License-Identifier: BSD-3-Clause
// A log of another process. It has the calls of LogImpl that the public Log needs; see
// caisson/client.hpp. Any thread.
#pragma once

#include "core/client/handles.hpp"
#include "core/client/leader_link.hpp"

namespace caisson::engine {

class RemoteLog {
 public:
  // An empty name stands for the nodes themselves.
  RemoteLog(ClientContext& context, std::string name) : context_(context), name_(std::move(name)) {}

  const std::string& name() const { return name_; }
  ClientContext& context() const { return context_; }
  KnownLeader& known_leader() { return known_leader_; }
  // A link that no call uses now, or a new one.
  std::unique_ptr<LeaderLink> take_link();

  // Waits until a node has accepted this client for this log.
  Result<void> reach();
  // Sends a request, again after each change of the node, and returns its only reply. `Failed`
  // becomes an Error. If the request has a timeout, it is set to the time left until `deadline_ns`.
  template <class Answer>
  Result<Answer> call(client::RequestBody request, Needs needs, uint64_t deadline_ns,
                      bool* sent_again = nullptr) {
    auto reply = call_any(std::move(request), needs, deadline_ns, sent_again);
    if (!reply) return tl::unexpected(reply.error());
    if (auto* const answer = std::get_if<Answer>(&*reply)) return std::move(*answer);
    return fail(Code::invalid, "a node gave an answer of another kind: is it caisson?");
  }
  uint64_t usual_deadline_ns() const;
  // ok: the log has committed this entry · fenced: it holds another one there, or none.
  Code confirm(Token entry, uint64_t deadline_ns);

  Code read(Position position, std::vector<std::byte>& out, Token* token);
  Code read_at_least(Position position, const ReadOptions& options, std::vector<std::byte>& out,
                     Token* token);
  Result<Position> read_point_and_wait(ReadPath path, uint64_t timeout_ns);
  Result<Position> position_at_and_wait(int64_t wall_ns);
  Code wait_for(Position position, uint64_t timeout_ns);
  Position tail() { return describe().committed; }
  Marks marks();
  Leadership leadership();
  Members members() { return describe().details.members; }
  std::vector<StandbyLag> standbys() { return describe().details.standbys; }
  Code trim(Position position, TrimHolder& holder);
  Position trimmable();
  Code change_members_and_wait(const MemberChange& change, uint64_t timeout_ns);
  Code hand_over_and_wait(ReplicaId to, uint64_t timeout_ns);
  Result<monitoring::NodeStatus> node_status();  // of any node that answers
  Result<monitoring::LogStatus> status();
  std::string status_json();
  // remote_streams.cpp
  Result<std::unique_ptr<AnySubscription>> subscribe(Position from,
                                                     const SubscribeOptions& options);
  Result<std::unique_ptr<EventSource>> events();

 private:
  Result<client::ReplyBody> call_any(client::RequestBody request, Needs needs, uint64_t deadline_ns,
                                     bool* sent_again);
  void give_back(std::unique_ptr<LeaderLink> link);
  client::LogOpened describe();

  ClientContext& context_;
  const std::string name_;
  KnownLeader known_leader_;
  std::mutex mutex_;  // guards the rest
  std::vector<std::unique_ptr<LeaderLink>> idle_;
  client::LogOpened described_;
  Term described_term_;  // the highest one in any description
};

}  // namespace caisson::engine
