// SPDX-License-Identifier: BSD-3-Clause
// A log of another process; see caisson/client.hpp. Any thread.
#pragma once

#include "core/client/handles.hpp"
#include "core/client/leader_link.hpp"

namespace caisson::engine {

namespace protocol = client::protocol;

class RemoteLog final : public AnyLog {
 public:
  // An empty name stands for the nodes themselves. With `only`, all calls go to that replica.
  RemoteLog(client::ClientContext& context, std::string name, ReplicaId only = {})
      : context_(context), name_(std::move(name)), only_(only) {}

  const std::string& name() const { return name_; }
  ReplicaId only() const { return only_; }
  client::ClientContext& context() const { return context_; }
  client::KnownLeader& known_leader() { return known_leader_; }
  // A link that no call uses now, or a new one.
  std::unique_ptr<client::LeaderLink> take_link();
  // The name no longer stands for this log. Closes the idle links.
  void let_go();

  // Waits until a node has accepted this client for this log.
  Result<void> reach();

  struct Delivery {
    ReplicaId node;  // that has got the request last
    bool sent_again = false;
    bool refused = false;  // the error is that node's answer
  };
  // Sends a request, again after each change of the node, and returns its only reply. `Failed`
  // becomes an Error. If the request has a timeout, it is set to the time left until `deadline_ns`.
  template <class Answer>
  Result<Answer> call(protocol::RequestBody request, client::Needs needs, uint64_t deadline_ns,
                      Delivery* delivery = nullptr) {
    auto reply = call_any(std::move(request), needs, deadline_ns, delivery);
    if (!reply) return tl::unexpected(reply.error());
    if (auto* const answer = std::get_if<Answer>(&*reply)) return std::move(*answer);
    return fail(Code::invalid, "a node gave an answer of another kind: is it caisson?");
  }
  uint64_t usual_deadline_ns() const;
  Result<monitoring::NodeStatus> node_status();  // of any node that answers
  std::string explain(Code code) const;          // see Log

  Result<std::unique_ptr<AnyAppender>> appender(const AppenderOptions& options) override;
  Result<std::unique_ptr<AnyHold>> hold(Position from, const HoldOptions& options) override;
  // remote_streams.cpp
  Result<std::unique_ptr<AnySubscription>> subscribe(Position from,
                                                     const SubscribeOptions& options) override;
  Result<std::unique_ptr<EventSource>> events() override;

  Code read(Position position, std::vector<std::byte>& out, Token* token) override;
  Code read_at_least(Position position, const ReadOptions& options, std::vector<std::byte>& out,
                     Token* token) override;
  Result<Position> read_point(ReadPath path, uint64_t timeout_ns) override;
  Result<Position> position_at(int64_t wall_ns) override {
    return position_at(wall_ns, usual_deadline_ns());
  }
  Result<Position> position_at(int64_t wall_ns, uint64_t deadline_ns, bool ends_span = false);
  Code wait_for(Position position, uint64_t timeout_ns) override;
  Result<Token> await_near(Position position, uint64_t timeout_ns) override;

  Position tail() override { return last_overview().marks.committed; }
  Marks marks() override { return last_overview().marks; }
  Leadership leadership() override { return last_overview().leadership; }
  Members members() override { return last_overview().members; }
  std::vector<StandbyLag> standbys() override { return last_overview().standbys; }
  Result<LogOverview> overview() override;
  Result<monitoring::LogStatus> status() override;
  Result<std::string> status_json() override;

  Code trim(Position position, TrimHolder& holder) override;
  Result<Position> trimmable() override;
  Code change_members(const MemberChange& change, uint64_t timeout_ns) override;
  Code hand_over(ReplicaId to, uint64_t timeout_ns) override;
  Code mark_applied(Position /*position*/) override { return Code::unsupported; }
  // orphan_source.cpp
  Result<Orphans> orphans(OrphanPayloads payloads) override;
  Code discard_orphans(uint64_t id) override;

 private:
  Result<protocol::ReplyBody> call_any(protocol::RequestBody request, client::Needs needs,
                                       uint64_t deadline_ns, Delivery* delivery);
  Result<protocol::ReplyBody> exchange(protocol::RequestBody request, client::Needs needs,
                                       uint64_t deadline_ns, Delivery& delivery);
  void give_back(std::unique_ptr<client::LeaderLink> link);
  Code noted(const Error& error) const;  // keeps it for explain()
  LogOverview last_overview();           // the last answer, without a leader, if none comes

  client::ClientContext& context_;
  const std::string name_;
  const ReplicaId only_;
  client::KnownLeader known_leader_;
  std::mutex mutex_;  // guards the rest
  std::vector<std::unique_ptr<client::LeaderLink>> idle_;
  LogOverview described_;
  Term described_term_;  // the highest one in any description
};

}  // namespace caisson::engine
