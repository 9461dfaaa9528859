// SPDX-License-Identifier: BSD-3-Clause
#include "base/clock.hpp"
#include "base/text.hpp"
#include "core/client/leader_link_impl.hpp"
#include "core/links/links.hpp"

namespace caisson::client {

namespace {

constexpr uint64_t kBelievedNs = 500'000'000;  // see recheck()

}  // namespace

bool passes_with_the_lead(Code code) {
  return code == Code::not_leader || code == Code::fenced || code == Code::closed ||
         code == Code::indefinite || code == Code::not_appended;
}

LeaderLink::LeaderLink(ClientContext& context, std::string log, KnownLeader& known, ReplicaId only)
    : impl_(std::make_unique<Impl>(context, std::move(log), known, only)) {}
LeaderLink::~LeaderLink() = default;

void LeaderLink::run(uint64_t deadline_ns) { impl_->run(deadline_ns); }

uint64_t LeaderLink::connection(Needs needs) const {
  if (impl_->current == nullptr) return 0;
  if (impl_->leads(*impl_->current)) return impl_->connections;
  const bool searched =
      impl_->search_ns != 0 && monotonic_ns() >= impl_->search_ns + Impl::kSearchNs;
  const bool any_will_do = needs == Needs::any_node || impl_->context.of_mirrors();
  return any_will_do && searched ? impl_->connections : 0;
}

ReplicaId LeaderLink::node() const { return impl_->current->known.id; }
const protocol::LogOpened& LeaderLink::opened() const { return *impl_->current->said; }

uint64_t LeaderLink::send(protocol::RequestBody body) {
  std::visit(
      [&](auto& request) {
        if constexpr (requires { request.log; }) request.log = opened().log;
      },
      body);
  Impl::send(*impl_->current, ++impl_->last_id, std::move(body));
  return impl_->last_id;
}

std::optional<protocol::Reply> LeaderLink::receive() {
  impl_->read_on();
  if (impl_->replies.empty()) return std::nullopt;
  std::optional reply = std::move(impl_->replies.front());
  impl_->replies.pop_front();
  return reply;
}

void LeaderLink::begin_waiting() {
  for (const auto& node : impl_->nodes) node->turned_away = false;
  if (impl_->current == nullptr || impl_->current->asked_ns != 0) return;
  const uint64_t now_ns = monotonic_ns();
  // The outcome of an append would be in doubt if it were sent on a connection that has ended.
  if (now_ns > std::exchange(impl_->current->heard_ns, now_ns) + kBelievedNs) impl_->exchange(0);
}

void LeaderLink::note_progress() { impl_->unserved_ns = 0; }

void LeaderLink::recheck() {
  Impl::Node* const node = impl_->current.get();
  if (node != nullptr && node->asked_ns == 0 && monotonic_ns() >= node->said_ns + kBelievedNs)
    impl_->ask_connected(*node);
}

// A node takes a Cancel of an unknown request, and does not answer it.
void LeaderLink::show_life() {
  if (impl_->current == nullptr) return;
  send(protocol::Cancel{});
  impl_->exchange(0);
}

void LeaderLink::cancel(uint64_t id) {
  if (impl_->current != nullptr) Impl::send(*impl_->current, id, protocol::Cancel{});
}

void LeaderLink::give_up(const Error& why) {
  impl_->replies.clear();
  if (const auto node = impl_->current)
    impl_->lose(*node, {why.code, node->who() + ": " + why.message});
}

void LeaderLink::hang_up() {
  if (const auto node = std::exchange(impl_->current, nullptr)) {
    Impl::hang_up(*node);
    impl_->page.ended();
  }
  for (const auto& node : impl_->nodes) {
    if (node->spare) Impl::hang_up(*node);
  }
}

Result<int> LeaderLink::descriptor() {
  if (impl_->readiness == nullptr) {
    auto made = Readiness::make();
    if (!made) return tl::unexpected(made.error());
    impl_->readiness = std::move(*made);
  }
  want(Wanted::now);
  return impl_->readiness->descriptor();
}

void LeaderLink::want(Wanted wanted) {
  Readiness* const readiness = impl_->readiness.get();
  if (readiness == nullptr) [[likely]]
    return;
  if (impl_->current == nullptr) {
    readiness->watch(0, -1);
  } else {
    readiness->watch(impl_->connections, impl_->current->stream->socket().native_handle());
  }
  readiness->wake_at(wanted == Wanted::now           ? 0
                     : wanted == Wanted::for_replies ? impl_->next_run_ns()
                                                     : kNoDeadline);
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
  const protocol::LogOpened* newest = nullptr;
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
                                 : links::explain(asio::error::timed_out, nullptr, node.who());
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

}  // namespace caisson::client
