// SPDX-License-Identifier: BSD-3-Clause
// The conclusions that a LeaderLink draws from the answers of the nodes.
#include "base/clock.hpp"
#include "base/text.hpp"
#include "core/client/leader_link_impl.hpp"

namespace caisson::engine {

namespace {

// True if the leader can commit without the voters that it suspects.
bool hears_a_quorum(const client::LogDetails& details) {
  const Members& members = details.members;
  const ReplicaSet heard = members.voters - details.condition.suspected;
  return heard == members.voters || static_cast<uint32_t>(heard.count()) >= members.commit_quorum;
}

}  // namespace

bool LeaderLink::Impl::refuses_for_good(Code code) {
  return code == Code::denied || code == Code::not_found || code == Code::wrong_cluster ||
         code == Code::wrong_version || code == Code::invalid || code == Code::too_large;
}

bool LeaderLink::Impl::served() const {
  return current != nullptr && !doubted() && leads(*current) &&
         (takes_any() || hears_a_quorum(current->said->details));
}

bool LeaderLink::answered() const { return impl_->current != nullptr && !impl_->doubted(); }
bool LeaderLink::served() const { return impl_->served(); }
bool LeaderLink::receives() const {
  return answered() && impl_->current->stream->within_frame() &&
         monotonic_ns() < impl_->current->heard_ns + Impl::kSilenceMaxNs;
}
uint64_t LeaderLink::unserved_ns() const { return impl_->served() ? 0 : impl_->unserved_ns; }

bool LeaderLink::turned_away() const {
  const auto failed = [&](const auto& node) { return !impl_->may_ask(*node) || node->turned_away; };
  return impl_->only != ReplicaId{} && !impl_->nodes.empty() && impl_->current == nullptr &&
         std::ranges::all_of(impl_->nodes, failed);
}

// A single refusal is not enough, because another program may have taken the port of a dead node.
// The refusal of the leader is believed, and so is that of a majority while the others are away.
bool LeaderLink::hopeless(Needs needs) const {
  const Impl& link = *impl_;
  if (link.context.closed()) return true;
  if (link.search_ns == 0 || (link.current != nullptr && link.leads(*link.current))) return false;
  size_t asked = 0, insisting = 0, unresolved = 0, undecided = 0;
  ReplicaSet refusing, denying;
  const client::LogOpened* newest = nullptr;
  for (const auto& node : link.nodes) {
    if (!link.may_ask(*node)) continue;
    ++asked;
    if (node->insists && node->unresolved) {
      ++unresolved;
    } else if (node->insists) {
      ++insisting;
      refusing.add(node->known.id);
      if (node->problem->code == Code::denied) denying.add(node->known.id);
    } else if (node->said) {
      if (newest == nullptr || node->said->term > newest->term) newest = &*node->said;
    } else if (!node->problem || node->refuses_ns != 0) {
      if (node->asked_ns == 0 || monotonic_ns() < node->asked_ns + Impl::kSilenceMaxNs) ++undecided;
    }
  }
  if (newest != nullptr)
    return needs == Needs::leader && newest->leader != ReplicaId{} && denying.has(newest->leader);
  if (undecided != 0) return false;
  if (asked != 0 && insisting + unresolved == asked) return true;
  const ReplicaSet voters = link.known.voters();
  return 2 * insisting > asked || 2 * (refusing & voters).count() > voters.count();
}

Error LeaderLink::failure() const {
  const Impl& link = *impl_;
  if (link.context.closed())
    return {Code::closed, "the client or its engine is closed: connect a new client"};
  if (link.served()) {
    return {link.only != ReplicaId{} ? Code::timed_out : Code::no_quorum,
            formatted("replica {} has not answered the request in time: see "
                      "caisson status",
                      node())};
  }
  Code refusal = Code::no_quorum;
  std::string lines;
  Position committed;  // the highest that a node names
  bool missing = false;
  for (const auto& each : link.nodes) {
    const Impl::Node& node = link.doubted() && each->place == link.current->place && !each->problem
                                 ? *link.current
                                 : *each;
    if (!link.may_ask(node) || !(node.tried || node.problem || &node == link.current.get()))
      continue;
    Error problem = node.problem ? *node.problem
                    : node.dial  ? node.dial->too_late()
                                 : explain(asio::error::timed_out, nullptr, node.who());
    if (link.only != ReplicaId{}) {
      if (problem.code == Code::closed) problem.code = Code::no_quorum;
      return problem;
    }
    if (&node == link.current.get() && !link.doubted() && link.leads(node)) {
      problem.message = formatted("replica {} at {} leads, but hears too few voters: start them",
                                  node.known.id, node.who());
    }
    if (Impl::refuses_for_good(problem.code) && refusal == Code::no_quorum) refusal = problem.code;
    if (node.said) committed = std::max({committed, node.said->committed, kCommittedAtFounding});
    missing |= !node.said;
    lines += "\n  " + problem.message;
  }
  if (missing && committed == kCommittedAtFounding && !link.log.empty())
    lines += formatted("\n{}", kFoundingRule);
  const bool accepted = committed != Position{};
  if (refusal != Code::no_quorum && (!accepted || hopeless(Needs::leader))) {
    return {refusal, (accepted ? "the leader of log '" + link.log + "' refuses this client"
                               : "no node accepts this client") +
                         lines};
  }
  if (link.context.of_mirrors() && !link.log.empty())
    return {Code::no_quorum,
            "log '" + link.log + "': no mirror answers that hears of a leader" + lines};
  return {Code::no_quorum,
          (link.log.empty() ? "no node answers"
                            : "log '" + link.log + "' has no leader that can be reached") +
              lines};
}

}  // namespace caisson::engine
