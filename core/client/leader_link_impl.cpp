// SPDX-License-Identifier: BSD-3-Clause
#include "core/client/leader_link_impl.hpp"

#include <fcntl.h>
#include <linux/sockios.h>
#include <sys/ioctl.h>
#include <sys/resource.h>
#include <unistd.h>

#include "base/chance.hpp"
#include "base/clock.hpp"
#include "base/files.hpp"
#include "base/text.hpp"
#include "core/links/links.hpp"

namespace caisson::client {

namespace {

constexpr uint64_t kDialMaxNs = 60'000'000'000;  // as long as a node waits for a crowd
constexpr uint64_t kPatienceMaxNs = 120'000'000'000;
// The likely leader has this head start, so that a search mostly needs one handshake.
constexpr uint64_t kHeadStartNs = 250'000'000;
// After the loss of a leader, the head start lasts so long if the node's machine has taken the
// connection. All clients of that leader dial at once, and each further handshake delays them all.
constexpr uint64_t kCrowdHeadStartNs = 2'000'000'000;
constexpr uint64_t kRetryMaxNs = 200'000'000;
constexpr uint64_t kStandbysEveryNs = 6'000'000'000;
// The longest wait before a look at ClientContext::closed(), and at an interrupt.
constexpr uint64_t kLookNs = 50'000'000;
constexpr uint64_t kCountedPauseMaxNs = 500'000'000;  // see unserved_ns()
constexpr size_t kRepliesBytesMax = size_t{1} << 20;

// True if the other machine has not acknowledged all bytes that were sent.
bool is_unacknowledged(links::FrameStream& stream) {
  int queued = 0, unsent = 0;
  const int socket = stream.socket().native_handle();
  return ::ioctl(socket, SIOCOUTQ, &queued) != 0 || ::ioctl(socket, SIOCOUTQNSD, &unsent) != 0 ||
         queued > unsent;
}

void double_patience(uint64_t& ns) { ns = std::min(2 * ns, kPatienceMaxNs); }

// True if the leader can commit without the voters that it suspects.
bool hears_a_quorum(const protocol::LogDetails& details) {
  const Members& members = details.members;
  const ReplicaSet heard = members.voters - details.condition.suspected;
  return heard == members.voters || static_cast<uint32_t>(heard.count()) >= members.commit_quorum;
}

// A program that ends soon makes no spare. The dials of a crowd are spread at random over a time in
// which a node gets through a thousand handshakes with half of a core.
constexpr uint64_t kSpareAfterNs = 1'000'000'000;
constexpr uint64_t kSpareSpreadNs = 8'000'000'000;
// Each failure doubles both times, up to this count. A spare that has lasted resets the count.
constexpr uint32_t kSpareDoublingsMax = 3;
constexpr uint64_t kSpareLastedNs = 60'000'000'000;
// A dial moves only during calls, and a node waits 5 s for its two steps. So a link that has paused
// for longer than this begins its wait anew.
constexpr uint64_t kSparePauseMaxNs = 2'000'000'000;
// The pauses between two looks at the spares: while one is being dialled, and otherwise.
constexpr uint64_t kSpareDialLookNs = 1'000'000;
constexpr uint64_t kSpareLookNs = 100'000'000;

// Something that one thread of the process has at a time. It is free again after a while, also if
// its holder is gone, as in the child of a fork.
class Turn {
 public:
  bool take(uint64_t now_ns, uint64_t longest_ns) {
    uint64_t free_ns = free_ns_.load();
    return now_ns >= free_ns && free_ns_.compare_exchange_strong(free_ns, now_ns + longest_ns);
  }
  void give_back() { free_ns_.store(0); }

 private:
  std::atomic<uint64_t> free_ns_{0};
};

// OpenSSL 3.0 takes locks of the whole process in each step of a handshake. On busy cores, threads
// that meet there wait for seconds. So the steps take turns, and new dials leave time for them.
constinit Turn g_handshake_step;
constinit Turn g_new_spare;
constexpr uint64_t kStepMaxNs = 1'000'000'000;
constexpr uint64_t kNewSpareEveryNs = 20'000'000;

// Spares leave the upper half of the descriptors to the application. A new descriptor has the
// lowest free number, and to count the open ones would take long.
bool has_descriptors_to_spare(int open_descriptor) {
  const int lowest = Descriptor(::fcntl(open_descriptor, F_DUPFD_CLOEXEC, 0)).fd();
  if (lowest < 0) return false;
  rlimit limit{};
  return ::getrlimit(RLIMIT_NOFILE, &limit) == 0 &&
         static_cast<rlim_t>(lowest) < limit.rlim_cur / 2;
}

}  // namespace

LeaderLink::Impl::~Impl() {
  if (current != nullptr) hang_up(*current);
  for (const auto& node : nodes) hang_up(*node);
}

void LeaderLink::Impl::Node::on_stream_bytes() {
  heard_ns = monotonic_ns();
  if (link.current.get() == this) link.page.heard(heard_ns);
}

bool LeaderLink::Impl::refuses_for_good(Code code) {
  return code == Code::denied || code == Code::not_found || code == Code::wrong_cluster ||
         code == Code::wrong_version || code == Code::invalid || code == Code::too_large;
}

bool LeaderLink::Impl::served() const {
  return current != nullptr && !doubted() && leads(*current) &&
         (takes_any() || hears_a_quorum(current->said->details));
}

void LeaderLink::Impl::send(Node& node, uint64_t id, protocol::RequestBody body) {
  node.queue->push(protocol::encode(protocol::Request{id, std::move(body)}));
  node.stream->pump();
}

void LeaderLink::Impl::hang_up(Node& node) {
  if (node.dial) std::exchange(node.dial, nullptr)->cancel();
  if (node.stream) std::exchange(node.stream, nullptr)->close();
  node.said.reset();
  node.asked_ns = 0;
  node.spare = false;
}

// The node does not lead. The search goes on at the node that it names, or else at all others.
void LeaderLink::Impl::rest(Node& node, ReplicaId suggested) {
  node.due_ns = monotonic_ns() + node.pause_ns;
  node.pause_ns = std::min(2 * node.pause_ns, kRetryMaxNs);
  const auto under_way = [&](const auto& other) { return other->dial || other->stream; };
  if (suggested == ReplicaId{} && in_failover() && std::ranges::any_of(nodes, under_way)) return;
  for (const auto& other : nodes) {
    const bool is_second = doubted() && other->place == current->place;
    if (other.get() != &node && !other->tried && !is_second &&
        (suggested == ReplicaId{} || other->known.id == suggested))
      other->due_ns = 0;
  }
}

void LeaderLink::Impl::lose(Node& node, const Error& why) {
  if (node.spare) return lose_spare(node);
  if (node.no_clients) context.note_node_without_clients();
  node.problem = why;
  const uint64_t now_ns = monotonic_ns();
  node.unresolved = why.code == Code::not_found && !node.stream;
  // Once a name has worked, a missing one is no mistake in the client's file.
  if (node.unresolved && context.has_reached_a_node()) node.problem->code = Code::closed;
  node.refuses_ns = !refuses_for_good(node.problem->code) ? 0
                    : node.refuses_ns != 0                ? node.refuses_ns
                                                          : now_ns;
  node.insists = node.refuses_ns != 0 && now_ns >= node.refuses_ns + kSearchNs;
  node.turned_away = !node.said;
  if (node.refuses_ns != 0) node.pause_ns = kRetryMaxNs;
  hang_up(node);
  rest(node, {});
  due_ns_ = 0;
  // The other nodes of a search fail again and again, so only the first one is worth a line.
  if (current.get() == &node || (connections == 0 && node.place == 0)) page.failed(why.message);
  if (current.get() == &node) current = nullptr;  // the last step, because it may end `node`
}

void LeaderLink::Impl::publish(bool again) {
  page.heard(current->heard_ns);
  page.connected(current->who(), current->known.id, current->said->leader == current->known.id,
                 current->stream->socket().native_handle(), again);
}

void LeaderLink::Impl::adopt(Node& node) {
  if (current.get() == &node) return;
  if (current != nullptr) hang_up(*current);
  current = nodes[node.place];
  used_ = node.known.id;
  known.keep_to(node.said->log);
  replies.clear();
  replies_bytes = 0;
  node.heard_ns = monotonic_ns();
  publish(connections++ != 0);
}

// `node` leads. That may be true of the current one, too, because a leader may have two addresses.
bool LeaderLink::Impl::replaces_current(const Node& node) {
  if (current == nullptr || !leads(*current)) return true;
  if (!doubted() || current.get() == &node) return false;
  if (node.known.id != current->known.id) return true;
  if (monotonic_ns() < current->heard_ns + replace_ns_) return false;
  double_patience(replace_ns_);
  return true;
}

void LeaderLink::Impl::on_opened(Node& node, protocol::LogOpened opened) {
  if (known.is_other(opened.log)) {
    known.note_replaced();
    return lose(node,
                {Code::not_found,
                 formatted("{}: log '{}' was removed, and another one has its name: open it again",
                           node.who(), log)});
  }
  for (const protocol::LeaderHint& each : opened.details.nodes)
    context.learn({{each.host, each.port}, each.leader});
  list_nodes();
  node.refuses_ns = 0;
  node.insists = node.turned_away = false;
  const ReplicaId leader = opened.leader;
  node.said_ns = monotonic_ns();
  const uint64_t asked_ns = std::exchange(node.asked_ns, 0);
  const uint64_t took_ns = asked_ns != 0 ? node.said_ns - asked_ns : 0;
  node.said = std::move(opened);
  if (!log.empty()) known.note(node.said->details.members.voters);
  suspected_ = node.said->details.condition.suspected;
  named_ = leader;
  if (current.get() == &node && !doubted()) publish(false);
  if (leads(node)) {
    silence_ns_ = std::clamp(std::max(2 * took_ns, silence_ns_ / 2), kSilenceNs, kSilenceMaxNs);
    node.problem.reset();
    if (!takes_any()) known.note(node.said->term);
    if (replaces_current(node)) adopt(node);
    return rest(node, leader);
  }
  const bool follows = leader != ReplicaId{} && leader != node.known.id;
  node.problem = {Code::no_quorum,
                  formatted("replica {} at {} ", node.known.id, node.who()) +
                      (follows ? formatted("follows replica {}", leader) : "knows no leader")};
  if (context.of_mirrors())
    node.problem->message = "the mirror at " + node.who() + " hears of no leader: see its status";
  rest(node, follows ? leader : ReplicaId{});
}

void LeaderLink::Impl::on_frame(Node& node, const std::string& frame) {
  auto reply = protocol::decode_reply(std::as_bytes(std::span(frame)));
  if (!reply) return lose(node, {reply.error().code, node.who() + ": " + reply.error().message});
  if (reply->id > kOwnRequest) {
    if (current.get() != &node) return;
    if (!std::holds_alternative<protocol::Failed>(reply->body)) {
      node.pause_ns = kRetryMinNs;
      replace_ns_ = kReplaceNs;
    }
    replies.push_back(std::move(*reply));
    replies_bytes += frame.size();
    if (replies_bytes >= kRepliesBytesMax) node.stream->pause_reading(true);
  } else if (reply->id == kOwnRequest && log.empty()) {
    on_opened(node,
              {});  // no log has the name that was asked for, but the refusal is a sign of life
  } else if (auto* const opened = std::get_if<protocol::LogOpened>(&reply->body)) {
    on_opened(node, std::move(*opened));
  } else if (const auto* const failed = std::get_if<protocol::Failed>(&reply->body)) {
    // A node without this log names one that has it.
    if (!failed->hint.host.empty()) {
      context.learn({{failed->hint.host, failed->hint.port}, failed->hint.leader});
      list_nodes();
    }
    lose(node, {failed->code, node.who() + ": " + failed->message});
  }
}

void LeaderLink::Impl::ask_connected(Node& node) {
  if (node.asked_ns == 0) node.asked_ns = monotonic_ns();
  if (log.empty() && !node.said) return on_opened(node, {});
  send(node, kOwnRequest, protocol::OpenLog{log.empty() ? "?" : log});
}

void LeaderLink::Impl::ask(const std::shared_ptr<Node>& node) {
  node->tried = true;
  node->spare = false;
  if (node->stream) return ask_connected(*node);
  if (!node->dial) dial(node);
}

void LeaderLink::Impl::dial(const std::shared_ptr<Node>& node) {
  const auto credentials = context.credentials();
  if (!credentials) return lose(*node, credentials.error());
  links::DialOptions options;
  options.host = node->known.address.host;
  options.port = node->known.address.port;
  options.tls = credentials->tls;
  options.self = credentials->self;
  if (node->known.fixed || only != ReplicaId{}) options.expected_node = node->known.id;
  options.brief = context.brief();
  if (context.of_mirrors()) options.wanted = links::DialOptions::Wanted::mirror;
  options.no_clients = &node->no_clients;
  options.timeout = std::chrono::milliseconds(node->dial_ns / 1'000'000);
  node->asked_ns = monotonic_ns();
  auto begun =
      links::Dial::start(io, std::move(options), [this, node](Result<links::Dialled> dialled) {
        // A crowd would never get through if all its handshakes began anew after the same time.
        const bool late = !dialled && dialled.error().code == Code::timed_out && node->dial &&
                          node->dial->connected();
        node->dial_ns = late ? std::min(2 * node->dial_ns, kDialMaxNs) : kUnansweredNs;
        node->dial.reset();
        if (!dialled) return lose(*node, dialled.error());
        node->known.id = dialled->node;
        context.learn(node->known);
        node->heard_ns = monotonic_ns();
        // The dial of a spare stands still between the calls of the application.
        if (!node->spare) context.note_handshake(node->heard_ns - node->asked_ns, node->heard_ns);
        // The callers of send() bound what they send.
        node->queue =
            std::make_shared<links::FrameQueue>(SIZE_MAX, links::FrameQueue::Overflow::refuse);
        node->stream = dialled->stream;
        node->stream->open(node, node->queue, links::kFrameBytesMax);
        if (!node->stream) return;
        if (node->spare) {
          node->asked_ns = 0;
          return;
        }
        // An overloaded node must not get a second handshake because its first answer is late.
        node->patience_ns = std::max(node->patience_ns, 4 * (node->heard_ns - node->asked_ns));
        ask_connected(*node);
      });
  if (node->asked_ns != 0) node->dial = std::move(begun);  // else it has failed at once
}

void LeaderLink::Impl::list_nodes() {
  const auto all = context.nodes();
  for (size_t i = 0; i < all.size(); ++i) {
    if (i == nodes.size())
      nodes.emplace_back(std::make_shared<Node>(*this, i))->due_ns = search_ns + kHeadStartNs;
    if (!nodes[i]->stream) nodes[i]->known = all[i];
  }
}

// The leader, if this link has met none yet. Otherwise a voter, which leads or names the leader.
LeaderLink::Impl::Node* LeaderLink::Impl::likely_leader() const {
  const ReplicaSet successors = known.voters() - just(used_) - suspected_;
  const ReplicaId id = only != ReplicaId{}                        ? only
                       : connections == 0                         ? known.id()
                       : named_ != used_ && named_ != ReplicaId{} ? named_
                                                                  : successors.lowest();
  const auto likely = std::ranges::find_if(
      nodes, [&](const auto& node) { return id != ReplicaId{} && node->known.id == id; });
  if (likely != nodes.end()) return likely->get();
  return connections == 0 && !nodes.empty() ? nodes.front().get() : nullptr;
}

void LeaderLink::Impl::begin_search(uint64_t now_ns) {
  search_ns = now_ns;
  if (current != nullptr) current->stream->set_driven(false);
  list_nodes();
  Node* const likely = likely_leader();
  if (likely == nullptr) return;
  for (const auto& node : nodes) {
    const bool was_used = node->known.id == used_;
    if (connections != 0 && !was_used) node->due_ns = now_ns + kHeadStartNs;
  }
  likely->due_ns = 0;
}

void LeaderLink::Impl::search(uint64_t now_ns) {
  if (search_ns == 0) begin_search(now_ns);
  // Nodes that are slow to shake hands would be slower still if each client dialled all of them.
  const uint64_t head_start_ns =
      std::max(in_failover() ? kCrowdHeadStartNs : 0, 2 * context.recent_handshake_ns(now_ns));
  const bool head_start = std::ranges::any_of(nodes, [&](const auto& node) {
    return node->asked_ns != 0 && !node->said && node->known.id != used_ &&
           now_ns < node->asked_ns + head_start_ns &&
           (node->stream || (node->dial && node->dial->connected()));
  });
  Node* farthest = nullptr;
  for (const auto& node : std::vector(nodes)) {  // a copy, because an answer may add nodes
    if (!may_ask(*node)) continue;
    if (head_start && !node->stream && node->due_ns != 0) continue;
    if (node->stream && node->asked_ns != 0 &&
        now_ns > std::max(node->asked_ns, node->heard_ns) + node->patience_ns) {
      double_patience(node->patience_ns);
      lose(*node, links::explain(asio::error::timed_out, nullptr, node->who()));
    }
    if ((node->asked_ns == 0 || node->spare) && now_ns >= node->due_ns) ask(node);
    if (node->asked_ns == 0) due_ns_ = std::min(due_ns_, node->due_ns);
    if (node->said && (farthest == nullptr || node->said->committed > farthest->said->committed))
      farthest = node.get();
  }
  if (current == nullptr && farthest != nullptr && now_ns >= search_ns + kSearchNs)
    adopt(*farthest);
}

void LeaderLink::Impl::end_search() {
  search_ns = 0;
  for (const auto& node : nodes) {
    node->tried = false;
    if (node == current) continue;
    if (!node->spare) hang_up(*node);
    node->due_ns = node->refuses_ns = node->spare_due_ns = 0;
    node->insists = node->turned_away = false;
    node->pause_ns = kRetryMinNs;
    node->problem.reset();
  }
  // One connection is in use, so the io_context only has to release the others.
  const auto left = current;
  left->stream->set_driven(true);
  io.poll();
}

void LeaderLink::Impl::doubt() {
  if (doubted()) return;
  const auto& second = nodes[current->place] = std::make_shared<Node>(*this, current->place);
  second->known = current->known;
  // If its machine acknowledges the bytes, the node is likely to be busy, and a handshake would
  // make that worse. But a proxy that has lost the connection acknowledges them, too.
  if (!is_unacknowledged(*current->stream)) second->due_ns = current->heard_ns + 6 * silence_ns_;
  page.failed(formatted("replica {} at {} is silent, so all nodes are asked anew",
                        current->known.id, current->who()));
}

void LeaderLink::Impl::end_doubt() {
  if (!doubted()) return;
  hang_up(*std::exchange(nodes[current->place], current));
  publish(false);
}

// A standby that the leader does not hear may have taken over. Its higher term then ends this
// connection (R70). True while an answer is awaited.
bool LeaderLink::Impl::asks_standbys(uint64_t now_ns) {
  const protocol::LogDetails& details = current->said->details;
  const ReplicaSet unheard = details.members.standbys & details.condition.suspected;
  if (unheard.empty() || takes_any()) return false;
  const bool due = now_ns >= standbys_due_ns_;
  if (due) standbys_due_ns_ = now_ns + kStandbysEveryNs;
  bool awaited = false;
  for (const auto& node : std::vector(nodes)) {
    if (!unheard.has(node->known.id)) continue;
    if (due) ask(node);
    awaited = awaited || node->asked_ns != 0;
  }
  awaited = awaited && now_ns < standbys_due_ns_ - kStandbysEveryNs / 2;
  if (awaited && search_ns == 0) {
    search_ns = now_ns;
    current->stream->set_driven(false);
  }
  return awaited;
}

// A link that is in steady use connects to the other voters in advance. Otherwise all clients of a
// dead leader would shake hands at once, and each handshake costs both ends up to 4 ms.
bool LeaderLink::Impl::wants_spare(const Node& node) const {
  const ReplicaId id = node.known.id;
  if (id == ReplicaId{} || id == current->known.id || !known.voters().has(id)) return false;
  // A voter may have several addresses.
  return std::ranges::none_of(
      nodes, [&](const auto& each) { return each->spare && each->known.id == id; });
}

// The loss says nothing about the leader, so it leaves no trace for the verdicts of a search.
void LeaderLink::Impl::lose_spare(Node& node) {
  const bool lasted = node.stream && monotonic_ns() >= node.heard_ns + kSpareLastedNs;
  node.spare_failures = lasted ? 0 : std::min(node.spare_failures + 1, kSpareDoublingsMax);
  node.no_clients = false;
  hang_up(node);
}

// Precondition: the current node leads, and there is no search.
void LeaderLink::Impl::tend_spares(uint64_t now_ns) {
  // A handshake would hold up an inline poller.
  if (takes_any() || context.brief() || context.meanwhile()) {
    spares_due_ns_ = UINT64_MAX;
    return;
  }
  const bool paused =
      now_ns > std::exchange(spares_due_ns_, now_ns + kSpareLookNs) + kSparePauseMaxNs;
  std::shared_ptr<Node> due;
  for (const auto& node : nodes) {
    if (!wants_spare(*node)) continue;
    if (paused || node->spare_due_ns == 0) {
      node->spare_due_ns =
          now_ns + ((kSpareAfterNs + random_word() % kSpareSpreadNs) << node->spare_failures);
    }
    if (now_ns >= node->spare_due_ns) due = node;
  }
  const auto dials = [&] {
    return std::ranges::any_of(nodes, [](const auto& node) { return node->dial != nullptr; });
  };
  if (due == nullptr && !dials()) {
    io.poll();  // a spare may have ended
  } else if (g_handshake_step.take(now_ns, kStepMaxNs)) {
    if (due != nullptr && g_new_spare.take(now_ns, kNewSpareEveryNs)) {
      due->spare_due_ns = 0;
      due->spare = has_descriptors_to_spare(current->stream->socket().native_handle());
      if (due->spare) dial(due);
    }
    io.poll();
    g_handshake_step.give_back();
  }
  if (dials()) spares_due_ns_ = now_ns + kSpareDialLookNs;
}

void LeaderLink::Impl::tend(uint64_t now_ns) {
  due_ns_ = now_ns + kLookNs;
  const uint64_t before_ns = std::exchange(tended_ns_, std::max(now_ns, tended_ns_));
  const uint64_t passed_ns = before_ns != 0 ? tended_ns_ - before_ns : 0;
  unserved_ns = served() ? 0 : unserved_ns + std::min(passed_ns, kCountedPauseMaxNs);
  if (doubted() && now_ns < current->heard_ns + silence_ns_ && current->heard_ns > search_ns)
    end_doubt();
  if (doubted() && now_ns > current->heard_ns + std::max(kUnansweredNs, replace_ns_)) {
    double_patience(replace_ns_);
    const auto silent = current;
    lose(*silent, links::explain(asio::error::timed_out, nullptr, silent->who()));
  }
  if (current == nullptr || doubted() || !leads(*current)) return search(now_ns);
  if (now_ns >= current->heard_ns + silence_ns_) {
    if (current->asked_ns == 0) ask_connected(*current);
    if (now_ns >= current->asked_ns + silence_ns_) {
      doubt();
      return search(now_ns);
    }
  }
  // Only a new answer can say that the missing voters are back.
  if (!served() && current->asked_ns == 0 && now_ns >= current->said_ns + silence_ns_)
    ask_connected(*current);
  if (asks_standbys(now_ns)) return;
  if (search_ns != 0) return end_search();
  if (now_ns >= spares_due_ns_) [[unlikely]]
    tend_spares(now_ns);
}

void LeaderLink::Impl::read_on() {
  if (!replies.empty()) return;
  replies_bytes = 0;
  if (current != nullptr) current->stream->pause_reading(false);
}

void LeaderLink::Impl::exchange(uint64_t wait_ns) {
  if (current != nullptr && search_ns == 0) {
    current->stream->drive(wait_ns);
  } else if (wait_ns == 0) {
    io.poll();
  } else {
    io.run_one_for(std::chrono::nanoseconds(wait_ns));
  }
}

void LeaderLink::Impl::run(uint64_t deadline_ns) {
  read_on();
  const uint64_t now_ns = monotonic_ns();
  const uint64_t until_ns = std::min(deadline_ns, due_ns_);
  uint64_t wait_ns = until_ns > now_ns && replies.empty() ? until_ns - now_ns : 0;
  if (wait_ns != 0 && context.meanwhile()) {
    context.meanwhile()();
    wait_ns = 0;
  }
  exchange(wait_ns);
  // Silence counts only up to the last look at the connections. After that look this thread may
  // have lost its core for long, while the answer arrived.
  tend(wait_ns == 0 ? now_ns : std::min(monotonic_ns(), now_ns + wait_ns));
}

// The descriptor does not watch the other connections of a search, so their answers are looked for.
uint64_t LeaderLink::Impl::next_run_ns() const {
  if (!replies.empty() || tended_ns_ == 0) return 0;
  if (search_ns == 0 && current != nullptr) return tended_ns_ + kSilenceNs / 2;
  uint64_t next_ns = due_ns_;
  for (const auto& node : nodes) {
    if (node->asked_ns == 0) continue;
    const uint64_t waited_ns = tended_ns_ - std::min(tended_ns_, node->asked_ns);
    next_ns = std::min(next_ns, tended_ns_ + std::max(waited_ns / 8, kRetryMinNs));
  }
  return next_ns;
}

}  // namespace caisson::client
