// SPDX-License-Identifier: BSD-3-Clause
#include "tools/shared/node_link.hpp"

#include <algorithm>
#include <thread>

#include "base/text.hpp"
#include "core/links/link_tls.hpp"
#include "tools/shared/waiting.hpp"

namespace caisson::tools {

namespace {

using std::chrono::milliseconds;

// A node that neither answers nor hangs up must not hold up the search. It may be stopped, or its
// host may be gone. It may also be slow or far away, so each round in which a node is late doubles
// this time.
constexpr milliseconds kProbeTimeout{300};
constexpr milliseconds kSearchPause{1};
constexpr milliseconds kSearchPauseMax{100};

bool lasting(Code code) {
  return code == Code::denied || code == Code::not_found || code == Code::wrong_cluster ||
         code == Code::invalid;
}

}  // namespace

Result<void> check_client_files(const Cluster& cluster) {
  const auto context = engine::make_tls_context(cluster.client_tls());
  if (!context) return tl::unexpected(context.error());
  return {};
}

Result<std::unique_ptr<NodeLink>> NodeLink::connect(const Cluster& cluster, ReplicaId id,
                                                    milliseconds timeout, bool* no_clients,
                                                    Stay stay) {
  const auto replica = cluster.replica(id);
  if (!replica) return tl::unexpected(replica.error());
  engine::ClientConnectionOptions options;
  options.host = (*replica)->host;
  options.port = (*replica)->port;
  options.cluster = cluster.uuid;
  options.expected_node = id;
  options.tls = cluster.client_tls();
  options.name = cluster.client_name;
  options.beside_node = cluster.node.has_value();
  options.timeout = timeout;
  options.no_clients = no_clients;
  options.brief = stay == Stay::brief;
  auto connection = engine::ClientConnection::connect(options);
  if (!connection) return tl::unexpected(connection.error());
  return std::unique_ptr<NodeLink>(new NodeLink(id, std::move(*connection)));
}

uint64_t NodeLink::send(protocol::RequestBody&& body) {
  const uint64_t id = next_id_++;
  const Code code = connection_->send(protocol::encode(protocol::Request{id, std::move(body)}));
  return code == Code::ok ? id : 0;
}

Result<protocol::Reply> NodeLink::receive(std::chrono::microseconds timeout) {
  const auto frame = connection_->receive(timeout);
  if (!frame) return tl::unexpected(frame.error());
  return protocol::decode_reply(std::as_bytes(std::span(frame->data(), frame->size())));
}

Result<protocol::Reply> NodeLink::call_any(protocol::RequestBody body, milliseconds timeout,
                                           const std::function<bool()>& in_vain) {
  constexpr std::chrono::microseconds kSilenceStep{500'000};
  const auto deadline = Clock::now() + timeout;
  const uint64_t id = send(std::move(body));
  if (id == 0) return fail(Code::closed, who() + " has closed the connection");
  for (;;) {
    const auto left =
        std::chrono::duration_cast<std::chrono::microseconds>(deadline - Clock::now());
    if (left.count() <= 0) return fail(Code::timed_out, who() + " does not answer");
    auto reply = receive(in_vain ? std::min(left, kSilenceStep) : left);
    if (!reply && reply.error().code == Code::timed_out) {
      if (in_vain && !in_vain()) continue;
      return fail(Code::timed_out, who() + " does not answer");
    }
    if (!reply && reply.error().code == Code::again) continue;
    if (!reply) return reply;
    if (reply->id != id) continue;
    if (const auto* failed = std::get_if<protocol::Failed>(&reply->body)) {
      hint_ = failed->hint;
      return fail(failed->code, who() + ": " + failed->message);
    }
    return reply;
  }
}

Result<protocol::LogOpened> NodeLink::open_log(const std::string& name, milliseconds timeout) {
  auto opened = call<protocol::LogOpened>(protocol::OpenLog{name}, timeout);
  if (opened) log_ = opened->log;
  return opened;
}

NodeLinks::NodeLinks(const Cluster& cluster, std::string log_name, Stay stay)
    : cluster_(cluster), log_name_(std::move(log_name)), stay_(stay) {
  for (const ClusterReplica& replica : cluster.replicas)
    slots_.push_back({replica.id, nullptr, "", std::nullopt});
}

NodeLinks::Slot* NodeLinks::slot(ReplicaId id) {
  const auto found = std::find_if(slots_.begin(), slots_.end(),
                                  [id](const Slot& candidate) { return candidate.id == id; });
  return found == slots_.end() ? nullptr : &*found;
}

Result<NodeLink*> NodeLinks::node(ReplicaId id, milliseconds timeout) {
  Slot* const place = slot(id);
  if (place == nullptr) return tl::unexpected(cluster_.replica(id).error());
  if (!place->link) {
    auto link = NodeLink::connect(cluster_, id, timeout, nullptr, stay_);
    if (!link) {
      place->problem = link.error().message;
      return tl::unexpected(link.error());
    }
    place->link = std::move(*link);
    if (const auto opened = place->link->open_log(log_name_, timeout); !opened) {
      place->problem = opened.error().message;
      place->link.reset();
      return tl::unexpected(opened.error());
    }
  }
  place->problem.clear();
  return place->link.get();
}

void NodeLinks::drop(ReplicaId id) {
  if (Slot* const place = slot(id)) place->link.reset();
}

void NodeLinks::warm_up() {
  for (const Slot& place : slots_) (void)node(place.id, kProbeTimeout);
}

// Returns the link if this node says that it leads. Otherwise remembers the leader that it names.
NodeLink* NodeLinks::try_leader(Slot& place, milliseconds patience) {
  place.refusal.reset();
  const auto link = node(place.id, patience);
  if (!link) {
    place.late = link.error().code == Code::timed_out;
    if (lasting(link.error().code)) place.refusal = link.error();
    return nullptr;
  }
  const auto opened = (*link)->open_log(log_name_, patience);
  place.late = !opened && opened.error().code == Code::timed_out;
  if (!opened) {
    place.problem = opened.error().message;
    place.link.reset();
    return nullptr;
  }
  if (opened->leader == place.id) return *link;
  committed_ = std::max({committed_, opened->committed, kCommittedAtFounding});
  place.problem = opened->leader.value == 0
                      ? formatted("replica {} knows no leader", place.id)
                      : formatted("replica {} follows replica {}", place.id, opened->leader);
  if (opened->leader.value != 0) suggested_ = opened->leader;
  return nullptr;
}

Error NodeLinks::unreachable() const {
  std::string text = "log '" + log_name_ + "' has no leader that can be reached";
  for (const Slot& place : slots_) {
    if (!place.problem.empty()) text += "\n  " + place.problem;
  }
  const bool one_missing = std::ranges::any_of(slots_, [](const Slot& one) { return !one.link; });
  if (one_missing && committed_ == kCommittedAtFounding) text += formatted("\n{}", kFoundingRule);
  return Error{Code::no_quorum, text};
}

// The next node to ask is the leader that the last node named. No node is asked twice in a round,
// because removed replicas name past leaders, and the search could go round in circles.
NodeLinks::Slot* NodeLinks::next_to_ask(ReplicaSet asked) {
  if (Slot* const named = slot(suggested_); named != nullptr && !asked.has(named->id)) return named;
  const auto found = std::find_if(slots_.begin(), slots_.end(),
                                  [asked](const Slot& place) { return !asked.has(place.id); });
  return found == slots_.end() ? nullptr : &*found;
}

Result<NodeLink*> NodeLinks::leader(Clock::time_point deadline) {
  const auto started = Clock::now();
  for (milliseconds patience = kProbeTimeout;;) {
    ReplicaSet asked;
    while (Slot* const place = next_to_ask(asked)) {
      asked.add(place->id);
      if (NodeLink* const link = try_leader(*place, patience)) return link;
    }
    if (refused_by_all()) return tl::unexpected(*slots_.front().refusal);
    if (Clock::now() >= deadline) return tl::unexpected(unreachable());
    if (std::ranges::any_of(slots_, &Slot::late)) {
      const auto share =
          std::chrono::duration_cast<milliseconds>(deadline - Clock::now()) / std::ssize(slots_);
      patience = std::clamp(std::min(2 * patience, share), kProbeTimeout, kCallTimeout);
    }
    std::this_thread::sleep_for(next_pause(Clock::now() - started, kSearchPause, kSearchPauseMax));
  }
}

// The search ends early only if all nodes refuse, because a single refusal may come from a foreign
// program that has taken a dead node's port.
bool NodeLinks::refused_by_all() const {
  return std::all_of(slots_.begin(), slots_.end(),
                     [](const Slot& place) { return place.refusal.has_value(); });
}

bool NodeLinks::superseded(ReplicaId leader, Term term) {
  for (Slot& place : slots_) {
    if (place.id == leader) continue;
    const auto link = node(place.id, kProbeTimeout);
    if (!link) continue;
    const auto opened = (*link)->open_log(log_name_, kProbeTimeout);
    if (!opened) {
      place.link.reset();
      continue;
    }
    if (opened->leader.value == 0 || opened->leader == leader || opened->term <= term) continue;
    suggested_ = opened->leader;
    return true;
  }
  return false;
}

}  // namespace caisson::tools
