// SPDX-License-Identifier: BSD-3-Clause
#include "core/client/leader_link.hpp"

#include <asio/executor_work_guard.hpp>
#include <deque>

#include "base/text.hpp"
#include "core/links/link_dialer.hpp"
#include "core/links/links.hpp"
#include "core/threads/clock.hpp"

namespace caisson::engine {

namespace {

// A node that is silent for so long is asked whether it leads. If it is silent for as long again,
// the others are asked, too. A paused leader neither answers nor hangs up.
// A leader that was slow gets longer, because a crowd that searches makes an overload worse.
constexpr uint64_t kSilenceNs = 250'000'000;
constexpr uint64_t kSilenceMaxNs = 2'000'000'000;
constexpr uint64_t kBelievedNs = 500'000'000;       // see recheck()
constexpr uint64_t kUnansweredNs = 10'000'000'000;  // then the connection is given up
// The likely leader has this head start, so that a search mostly needs one handshake.
constexpr uint64_t kHeadStartNs = 250'000'000;
// A search takes this long before it accepts a follower, or the refusal of a node.
constexpr uint64_t kSearchNs = 300'000'000;
constexpr uint64_t kRetryMinNs = 500'000;
constexpr uint64_t kRetryMaxNs = 200'000'000;
constexpr uint64_t kLookNs =
    50'000'000;  // the longest wait before a look at ClientContext::closed()
constexpr size_t kRepliesBytesMax = size_t{1} << 20;
constexpr uint64_t kOwnRequest = 1;  // the id of the link's own questions

uint64_t link_now_ns() { return Clock::instance().now_ns(); }

bool refuses_for_good(Code code) {
  return code == Code::denied || code == Code::not_found || code == Code::wrong_cluster ||
         code == Code::wrong_version || code == Code::invalid || code == Code::too_large;
}

}  // namespace

bool passes_with_the_lead(Code code) {
  return code == Code::not_leader || code == Code::fenced || code == Code::closed ||
         code == Code::indefinite || code == Code::not_appended;
}

class LeaderLink::Impl {
 public:
  struct Node final : FrameStream::Owner {
    explicit Node(Impl& of) : link(of) {}
    void on_stream_frame(std::string frame) override { link.on_frame(*this, frame); }
    void on_stream_closed(const Error& why) override { link.lose(*this, why); }
    std::string who() const { return address_text(known.address.host, known.address.port); }

    Impl& link;
    ClientContext::KnownNode known;
    std::shared_ptr<Dial> dial;
    std::shared_ptr<FrameStream> stream;
    std::shared_ptr<FrameQueue> queue;
    std::optional<client::LogOpened> said;  // its last answer on this connection
    std::optional<Error> problem;
    uint64_t said_ns = 0;
    uint64_t refuses_ns = 0;  // not 0: since when it refuses this client for reasons that last
    bool insists = false;   // it has done so for kSearchNs; a node that is starting may refuse once
    uint64_t asked_ns = 0;  // not 0: it has not answered the last question
    uint64_t due_ns = 0;    // of the next question of a search
    uint64_t pause_ns = kRetryMinNs;
    bool tried = false;  // in this search
  };

  Impl(ClientContext& of, std::string name, KnownLeader& leader)
      : context(of), log(std::move(name)), known(leader) {}
  ~Impl() {
    for (const auto& node : nodes) hang_up(*node);
  }
  Impl(const Impl&) = delete;
  Impl& operator=(const Impl&) = delete;

  // A deposed leader may not know it yet. Its refusals would be wrong, and its reads stale.
  bool leads(const Node& node) const {
    return node.said &&
           (log.empty() || (node.said->leader == node.known.id && node.said->term >= known.term()));
  }
  static void send(Node& node, uint64_t id, client::RequestBody body) {
    node.queue->push(client::encode(client::Request{id, std::move(body)}));
    node.stream->pump();
  }
  void read_on();  // once the caller has taken all replies
  void run(uint64_t deadline_ns);
  void exchange(uint64_t wait_ns);
  void ask_connected(Node& node);
  void lose(Node& node, const Error& why);

  ClientContext& context;
  const std::string log;
  KnownLeader& known;
  asio::io_context io{1};
  std::vector<std::shared_ptr<Node>> nodes;  // as in ClientContext::nodes()
  Node* current = nullptr;
  uint64_t connections = 0;
  uint64_t last_id = kOwnRequest;
  uint64_t heard_ns = 0;
  uint64_t search_ns = 0;  // when the search began; 0: there is none
  std::deque<client::Reply> replies;
  size_t replies_bytes = 0;

 private:
  void tend(uint64_t now_ns);
  void search(uint64_t now_ns);
  void list_nodes();
  void ask(const std::shared_ptr<Node>& node);
  void on_frame(Node& node, const std::string& frame);
  void on_opened(Node& node, client::LogOpened opened);
  void adopt(Node& node);
  void rest(Node& node, ReplicaId suggested);
  static void hang_up(Node& node);

  asio::executor_work_guard<asio::io_context::executor_type> work_{io.get_executor()};
  uint64_t due_ns_ = 0;  // of the next tend()
  uint64_t silence_ns_ = kSilenceNs;
};

void LeaderLink::Impl::hang_up(Node& node) {
  if (node.dial) std::exchange(node.dial, nullptr)->cancel();
  if (node.stream) std::exchange(node.stream, nullptr)->close();
  node.said.reset();
  node.asked_ns = 0;
}

// The node does not lead. The search goes on at the node that it names, or else at all others.
void LeaderLink::Impl::rest(Node& node, ReplicaId suggested) {
  node.due_ns = link_now_ns() + node.pause_ns;
  node.pause_ns = std::min(2 * node.pause_ns, kRetryMaxNs);
  for (const auto& other : nodes) {
    if (other.get() != &node && !other->tried &&
        (suggested == ReplicaId{} || other->known.id == suggested))
      other->due_ns = 0;
  }
}

void LeaderLink::Impl::lose(Node& node, const Error& why) {
  node.problem = why;
  const uint64_t now_ns = link_now_ns();
  node.refuses_ns = !refuses_for_good(why.code) ? 0
                    : node.refuses_ns != 0      ? node.refuses_ns
                                                : now_ns;
  node.insists = node.refuses_ns != 0 && now_ns >= node.refuses_ns + kSearchNs;
  if (node.refuses_ns != 0) node.pause_ns = kRetryMaxNs;
  hang_up(node);
  rest(node, {});
  if (current == &node) current = nullptr;
  due_ns_ = 0;
}

void LeaderLink::Impl::adopt(Node& node) {
  if (current == &node) return;
  if (current != nullptr) hang_up(*current);
  current = &node;
  ++connections;
  replies.clear();
  replies_bytes = 0;
  heard_ns = link_now_ns();
}

void LeaderLink::Impl::on_opened(Node& node, client::LogOpened opened) {
  for (const client::LeaderHint& each : opened.details.nodes)
    context.learn({{each.host, each.port}, each.leader});
  list_nodes();
  for (const auto& each : nodes) {
    each->refuses_ns = 0;
    each->insists = false;
  }
  const ReplicaId leader = opened.leader;
  node.said_ns = link_now_ns();
  const uint64_t took_ns = node.said_ns - std::exchange(node.asked_ns, 0);
  node.said = std::move(opened);
  if (leads(node)) {
    silence_ns_ = std::clamp(std::max(2 * took_ns, silence_ns_ / 2), kSilenceNs, kSilenceMaxNs);
    node.problem.reset();
    known.note(node.said->term);
    // The leader may have two addresses.
    if (current == nullptr || !leads(*current)) adopt(node);
    return rest(node, leader);
  }
  const bool follows = leader != ReplicaId{} && leader != node.known.id;
  node.problem = {Code::no_quorum, node.who() + (follows ? formatted(" follows replica {}", leader)
                                                         : " knows no leader")};
  rest(node, follows ? leader : ReplicaId{});
}

void LeaderLink::Impl::on_frame(Node& node, const std::string& frame) {
  auto reply = client::decode_reply(std::as_bytes(std::span(frame)));
  if (!reply) return lose(node, {reply.error().code, node.who() + ": " + reply.error().message});
  if (current == &node) heard_ns = link_now_ns();
  if (reply->id > kOwnRequest) {
    if (current != &node) return;
    if (!std::holds_alternative<client::Failed>(reply->body)) node.pause_ns = kRetryMinNs;
    replies.push_back(std::move(*reply));
    replies_bytes += frame.size();
    if (replies_bytes >= kRepliesBytesMax) node.stream->pause_reading(true);
  } else if (auto* const opened = std::get_if<client::LogOpened>(&reply->body)) {
    on_opened(node, std::move(*opened));
  } else if (const auto* const failed = std::get_if<client::Failed>(&reply->body)) {
    lose(node, {failed->code, node.who() + ": " + failed->message});
  }
}

void LeaderLink::Impl::ask_connected(Node& node) {
  if (!log.empty()) send(node, kOwnRequest, client::OpenLog{log});
  if (node.asked_ns == 0) node.asked_ns = link_now_ns();
  if (log.empty()) on_opened(node, {});
}

void LeaderLink::Impl::ask(const std::shared_ptr<Node>& node) {
  node->tried = true;
  if (node->stream) return ask_connected(*node);
  const auto credentials = context.credentials();
  if (!credentials) return lose(*node, credentials.error());
  DialOptions options;
  options.host = node->known.address.host;
  options.port = node->known.address.port;
  options.tls = credentials->tls;
  options.self = credentials->self;
  options.brief = context.brief();
  options.timeout = std::chrono::milliseconds(kUnansweredNs / 1'000'000);
  node->asked_ns = link_now_ns();
  node->dial = Dial::start(io, std::move(options), [this, node](Result<Dialled> dialled) {
    if (!dialled) return lose(*node, dialled.error());
    node->known.id = dialled->node;
    context.learn(node->known);
    // The callers of send() bound what they send.
    node->queue = std::make_shared<FrameQueue>(SIZE_MAX, FrameQueue::Overflow::refuse);
    node->stream = dialled->stream;
    node->stream->open(node, node->queue, kFrameBytesMax);
    ask_connected(*node);
  });
}

void LeaderLink::Impl::list_nodes() {
  const auto all = context.nodes();
  for (size_t i = 0; i < all.size(); ++i) {
    if (i == nodes.size())
      nodes.emplace_back(std::make_shared<Node>(*this))->due_ns = search_ns + kHeadStartNs;
    if (!nodes[i]->stream) nodes[i]->known = all[i];
  }
}

void LeaderLink::Impl::search(uint64_t now_ns) {
  if (search_ns == 0) {
    search_ns = now_ns;
    if (current != nullptr) current->stream->set_driven(false);
    list_nodes();
    if (connections == 0 && !nodes.empty()) {
      const auto likely = std::ranges::find_if(nodes, [&](const auto& node) {
        return known.id() != ReplicaId{} && node->known.id == known.id();
      });
      (likely != nodes.end() ? *likely : nodes.front())->due_ns = 0;
    }
  }
  Node* farthest = nullptr;
  for (const auto& node : std::vector(nodes)) {  // a copy, because an answer may add nodes
    const uint64_t silent_ns = std::max(node->asked_ns, node.get() == current ? heard_ns : 0);
    if (node->asked_ns != 0 && now_ns > silent_ns + kUnansweredNs) {
      lose(*node, explain(asio::error::timed_out, nullptr, node->who()));
    }
    if (node->asked_ns == 0 && now_ns >= node->due_ns) ask(node);
    if (node->asked_ns == 0) due_ns_ = std::min(due_ns_, node->due_ns);
    if (node->said && (farthest == nullptr || node->said->committed > farthest->said->committed))
      farthest = node.get();
  }
  if (current == nullptr && farthest != nullptr && now_ns >= search_ns + kSearchNs)
    adopt(*farthest);
}

void LeaderLink::Impl::tend(uint64_t now_ns) {
  due_ns_ = now_ns + kLookNs;
  if (current == nullptr || !leads(*current)) return search(now_ns);
  if (now_ns >= heard_ns + silence_ns_) {
    if (current->asked_ns == 0) ask_connected(*current);
    if (current->asked_ns != 0 && now_ns >= current->asked_ns + silence_ns_) return search(now_ns);
  }
  if (std::exchange(search_ns, 0) == 0) return;
  for (const auto& node : nodes) {
    node->tried = false;
    if (node.get() == current) continue;
    hang_up(*node);
    node->due_ns = 0;
    node->pause_ns = kRetryMinNs;
    node->problem.reset();
  }
  // One connection is left, so the io_context only has to release the others.
  current->stream->set_driven(true);
  io.poll();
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
  const uint64_t now_ns = link_now_ns();
  const uint64_t until_ns = std::min(deadline_ns, due_ns_);
  uint64_t wait_ns = until_ns > now_ns && replies.empty() ? until_ns - now_ns : 0;
  if (wait_ns != 0 && context.meanwhile()) {
    context.meanwhile()();
    wait_ns = 0;
  }
  exchange(wait_ns);
  // Silence counts only up to the last look at the connections. After that look this thread may
  // have lost its core for long, while the answer arrived.
  tend(std::min(link_now_ns(), now_ns + wait_ns));
}

LeaderLink::LeaderLink(ClientContext& context, std::string log, KnownLeader& known)
    : impl_(std::make_unique<Impl>(context, std::move(log), known)) {}
LeaderLink::~LeaderLink() = default;

void LeaderLink::run(uint64_t deadline_ns) { impl_->run(deadline_ns); }

uint64_t LeaderLink::connection(Needs needs) const {
  if (impl_->current == nullptr) return 0;
  if (impl_->leads(*impl_->current)) return impl_->connections;
  const bool searched = impl_->search_ns != 0 && link_now_ns() >= impl_->search_ns + kSearchNs;
  return needs == Needs::any_node && searched ? impl_->connections : 0;
}

ReplicaId LeaderLink::node() const { return impl_->current->known.id; }
const client::LogOpened& LeaderLink::opened() const { return *impl_->current->said; }

uint64_t LeaderLink::send(client::RequestBody body) {
  std::visit(
      [&](auto& request) {
        if constexpr (requires { request.log; }) request.log = opened().log;
      },
      body);
  Impl::send(*impl_->current, ++impl_->last_id, std::move(body));
  return impl_->last_id;
}

std::optional<client::Reply> LeaderLink::receive() {
  impl_->read_on();
  if (impl_->replies.empty()) return std::nullopt;
  std::optional reply = std::move(impl_->replies.front());
  impl_->replies.pop_front();
  return reply;
}

void LeaderLink::begin_waiting() {
  if (impl_->current != nullptr && impl_->current->asked_ns == 0) impl_->heard_ns = link_now_ns();
}

void LeaderLink::recheck() {
  Impl::Node* const node = impl_->current;
  if (node != nullptr && node->asked_ns == 0 && link_now_ns() >= node->said_ns + kBelievedNs)
    impl_->ask_connected(*node);
}

// Nodes of every release take a Cancel of an unknown request, and do not answer it.
void LeaderLink::show_life() {
  if (impl_->current == nullptr) return;
  send(client::Cancel{});
  impl_->exchange(0);
}

void LeaderLink::give_up(const Error& why) {
  impl_->replies.clear();
  if (Impl::Node* const node = impl_->current)
    impl_->lose(*node, {why.code, node->who() + ": " + why.message});
}

// A single refusal is not enough, because another program may have taken the port of a dead node.
bool LeaderLink::hopeless() const {
  if (impl_->context.closed()) return true;
  return !impl_->nodes.empty() && std::ranges::all_of(impl_->nodes, &Impl::Node::insists);
}

Error LeaderLink::failure() const {
  if (impl_->context.closed()) return {Code::closed, "the client or its engine is closed"};
  Error error{Code::no_quorum, impl_->log.empty()
                                   ? "no node accepts this client"
                                   : "no leader of log '" + impl_->log + "' serves this client"};
  bool accepted = false;
  for (const auto& node : impl_->nodes) {
    accepted |= node->said.has_value();
    const Error problem =
        node->problem.value_or(explain(asio::error::timed_out, nullptr, node->who()));
    if (refuses_for_good(problem.code) && error.code == Code::no_quorum) error.code = problem.code;
    if (node->tried || node->problem || node.get() == impl_->current)
      error.message += "\n  " + problem.message;
  }
  if (accepted) error.code = Code::no_quorum;
  return error;
}

}  // namespace caisson::engine
