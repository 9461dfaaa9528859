// SPDX-License-Identifier: BSD-3-Clause
// The codec of LogDetails and LeaderHint.
#include "core/client/client_protocol_pb.hpp"

namespace caisson::client::protocol {

void put_details(const LogDetails& details, pb::LogDetails& out) {
  out.set_batch_bytes_max(details.batch_bytes_max);
  const Marks& marks = details.marks;
  for (const Position mark : {marks.submitted, marks.replicated, marks.persisted, marks.committed,
                              marks.delivered, marks.applied, marks.trimmed})
    out.add_marks(mark.value);
  const Members& members = details.members;
  pb::Members& view = *out.mutable_members();
  view.set_view(members.view.value);
  view.set_position(members.position.value);
  view.set_committed(members.committed);
  view.set_voters(members.voters.bits);
  view.set_outgoing(members.outgoing.bits);
  view.set_learners(members.learners.bits);
  view.set_joining(members.joining.bits);
  view.set_leaving(members.leaving.bits);
  view.set_commit_quorum(members.commit_quorum);
  view.set_election_quorum(members.election_quorum);
  view.set_standbys(members.standbys.bits);
  view.set_away(members.away.bits);
  view.set_bound_bytes(members.standby_bounds.bytes);
  view.set_bound_entries(members.standby_bounds.entries);
  view.set_bound_ms(members.standby_bounds.ms);
  for (const StandbyLag& lag : details.standbys) {
    pb::StandbyLag& to = *out.add_standbys();
    to.set_replica(lag.replica.value);
    to.set_attached(lag.attached);
    to.set_held(lag.held.value);
    to.set_bytes(lag.bytes);
    to.set_entries(lag.entries);
    to.set_ms(lag.ms);
    to.set_at_bound(lag.at_bound);
  }
  for (const LeaderHint& node : details.nodes) put_hint(node, *out.add_nodes());
  pb::Condition& condition = *out.mutable_condition();
  condition.set_leader(details.condition.leader.value);
  condition.set_term(details.condition.term.value);
  condition.set_view(details.condition.view.value);
  condition.set_suspected(details.condition.suspected.bits);
  condition.set_slow(details.condition.slow.bits);
  condition.set_at_bound(details.condition.at_bound.bits);
}

Result<LogDetails> details_of(const pb::LogDetails& in) {
  const pb::Condition& condition = in.condition();
  const auto leader = replica_or_none(condition.leader());
  if (!leader || in.marks_size() < 7 || in.standbys_size() > kReplicaIdMax ||
      in.nodes_size() > kReplicaIdMax)
    return refuse("LogDetails is out of range");
  LogDetails out;
  out.batch_bytes_max = in.batch_bytes_max();
  const auto mark = [&](int i) { return Position{in.marks(i)}; };
  out.marks = {mark(0), mark(1), mark(2), mark(3), mark(4), mark(5), mark(6)};
  const pb::Members& view = in.members();
  out.members = {View{view.view()},    Position{view.position()},
                 view.committed(),     {view.voters()},
                 {view.outgoing()},    {view.learners()},
                 {view.joining()},     {view.leaving()},
                 view.commit_quorum(), view.election_quorum(),
                 {view.standbys()},    {view.bound_bytes(), view.bound_entries(), view.bound_ms()},
                 {view.away()}};
  for (const pb::StandbyLag& lag : in.standbys()) {
    const auto replica = replica_or_none(lag.replica());
    if (!replica) return refuse("StandbyLag.replica is no replica id");
    out.standbys.push_back({*replica, lag.attached(), Position{lag.held()}, lag.bytes(),
                            lag.entries(), lag.ms(), lag.at_bound()});
  }
  for (const pb::LeaderHint& each : in.nodes()) {
    const auto node = hint_of(each);
    if (!node) return tl::unexpected(node.error());
    out.nodes.push_back(*node);
  }
  out.condition = {*leader,
                   Term{condition.term()},
                   View{condition.view()},
                   {condition.suspected()},
                   {condition.slow()},
                   {condition.at_bound()}};
  return out;
}

void put_hint(const LeaderHint& hint, pb::LeaderHint& out) {
  out.set_leader(hint.leader.value);
  out.set_term(hint.term.value);
  out.set_host(hint.host.substr(0, kHostBytesMax));
  out.set_port(hint.port);
}

Result<LeaderHint> hint_of(const pb::LeaderHint& in) {
  const auto leader = replica_or_none(in.leader());
  if (!leader || in.port() > UINT16_MAX || in.host().size() > kHostBytesMax)
    return refuse("a leader hint is out of range");
  return LeaderHint{*leader, Term{in.term()}, in.host(), static_cast<uint16_t>(in.port())};
}

}  // namespace caisson::client::protocol
