// SPDX-License-Identifier: BSD-3-Clause
#include "core/client/remote_log.hpp"

#include "base/deadline.hpp"
#include "base/text.hpp"
#include "core/client/orphan_source.hpp"
#include "core/client/refusals.hpp"
#include "core/client/remote_appender.hpp"
#include "core/client/status_json.hpp"
#include "core/replication/term_jump.hpp"

namespace caisson::engine {

namespace {

constexpr size_t kIdleLinksMax = 16;
// A node that waits until the caller's deadline answers only after it. It gets this much longer.
constexpr uint64_t kAnswerNs = 200'000'000;
constexpr auto kChangePause = std::chrono::milliseconds(5);

// The last failure of a call on this thread. It has no destructor, because exit() ends the objects
// of its thread before the handlers that may still call this library.
struct LastFailure {
  const RemoteLog* log = nullptr;
  Code code = Code::ok;
  std::array<char, 2048> message{};
};
constinit thread_local LastFailure g_last_failure;

LogOverview overview_of(protocol::LogOpened said) {
  Marks marks = said.details.marks;
  marks.committed = said.committed;
  marks.trimmed = said.trimmed;
  return {{said.leader, said.term, false},
          marks,
          said.details.members,
          std::move(said.details.standbys)};
}

// Null if the node does not wait for anything.
uint64_t* timeout_us_of(protocol::RequestBody& request) {
  if (auto* const wait = std::get_if<protocol::WaitFor>(&request)) return &wait->timeout_us;
  auto* const tail = std::get_if<protocol::Tail>(&request);
  return tail != nullptr ? &tail->timeout_us : nullptr;
}

Code as_timeout(Code code) { return code == Code::no_quorum ? Code::timed_out : code; }

}  // namespace

uint64_t RemoteLog::usual_deadline_ns() const { return deadline_in(context_.timeout_ns()); }

std::unique_ptr<client::LeaderLink> RemoteLog::take_link() {
  std::unique_lock lock(mutex_);
  if (idle_.empty())
    return std::make_unique<client::LeaderLink>(context_, name_, known_leader_, only_);
  auto link = std::move(idle_.back());
  idle_.pop_back();
  lock.unlock();
  link->begin_waiting();
  link->recheck();
  return link;
}

void RemoteLog::give_back(std::unique_ptr<client::LeaderLink> link) {
  const std::lock_guard lock(mutex_);
  if (idle_.size() < kIdleLinksMax) idle_.push_back(std::move(link));
}

void RemoteLog::let_go() {
  known_leader_.note_replaced();
  const std::lock_guard lock(mutex_);
  idle_.clear();
}

Result<void> RemoteLog::reach() {
  const uint64_t deadline_ns = usual_deadline_ns();
  auto link = take_link();
  while (link->connection(client::Needs::any_node) == 0) {
    if (link->hopeless(client::Needs::any_node) || link->turned_away() || has_passed(deadline_ns))
      return tl::unexpected(link->failure());
    link->run(deadline_ns);
  }
  give_back(std::move(link));
  return {};
}

Code RemoteLog::noted(const Error& error) const {
  LastFailure& last = g_last_failure;
  last.log = this;
  last.code = error.code;
  last.message.at(error.message.copy(last.message.data(), last.message.size() - 1)) = '\0';
  return error.code;
}

std::string RemoteLog::explain(Code code) const {
  const LastFailure& last = g_last_failure;
  const bool for_silence =
      last.code == Code::no_quorum && (code == Code::timed_out || code == Code::not_yet);
  if (last.log == this && (last.code == code || for_silence)) return last.message.data();
  return "log '" + name_ + "': " + std::string(client::advice(code));
}

Result<protocol::ReplyBody> RemoteLog::call_any(protocol::RequestBody request, client::Needs needs,
                                                uint64_t deadline_ns, Delivery* delivery) {
  Delivery unused;
  auto reply =
      exchange(std::move(request), needs, deadline_ns, delivery != nullptr ? *delivery : unused);
  g_last_failure.log = nullptr;
  if (!reply) noted(reply.error());
  return reply;
}

Result<protocol::ReplyBody> RemoteLog::exchange(protocol::RequestBody request, client::Needs needs,
                                                uint64_t deadline_ns, Delivery& delivery) {
  uint64_t* const timeout_us = timeout_us_of(request);
  const uint64_t end_ns =
      timeout_us != nullptr ? std::max(deadline_ns, deadline_ns + kAnswerNs) : deadline_ns;
  // A follower answers this request only when the wait is over.
  const bool waits_for_news = std::holds_alternative<protocol::WaitFor>(request);
  const uint64_t silence_ns = waits_for_news ? context_.no_quorum_after_ns() : kNoDeadline;
  const uint64_t reports_ns = deadline_in(silence_ns);
  auto link = take_link();
  delivery = {};
  uint64_t sent_on = 0;
  uint64_t id = 0;
  while (!link->hopeless(needs) && !link->turned_away()) {
    if (const uint64_t now_on = link->connection(needs); now_on != 0 && now_on != sent_on) {
      if (timeout_us != nullptr) *timeout_us = time_left_ns(deadline_ns) / 1000;
      delivery = {link->node(), id != 0};
      id = link->send(request);
      sent_on = now_on;
    }
    link->run(end_ns);
    while (auto reply = link->receive()) {
      if (reply->id != id) continue;
      const auto* const failed = std::get_if<protocol::Failed>(&reply->body);
      const auto* const opened = std::get_if<protocol::LogOpened>(&reply->body);
      const auto* const waited = std::get_if<protocol::Waited>(&reply->body);
      if (only_ == ReplicaId{} && failed != nullptr &&
          (client::passes_with_the_lead(failed->code) || client::has_withdrawn(*failed))) {
        link->give_up({failed->code, failed->message});
        break;
      }
      if (only_ == ReplicaId{} && needs == client::Needs::leader && opened != nullptr &&
          opened->leader != delivery.node) {
        link->give_up({Code::not_leader, "it has lost the lead"});
        break;
      }
      std::optional<Error> error;
      delivery.refused = failed != nullptr;
      if (failed != nullptr) error = {failed->code, failed->message};
      if (waited != nullptr && waited->code == Code::timed_out && link->unserved_ns() >= silence_ns)
        error = link->failure();
      give_back(std::move(link));
      if (error) return tl::unexpected(*error);
      return std::move(reply->body);
    }
    if (has_passed(end_ns) || (link->unserved_ns() >= silence_ns && has_passed(reports_ns))) break;
  }
  Error why = link->failure();
  if (waits_for_news && why.code == Code::no_quorum && !link->turned_away() &&
      link->unserved_ns() < silence_ns)
    why.code = Code::timed_out;
  if (id != 0 && timeout_us != nullptr) link->cancel(id);
  // The search goes on with the next call, or calls with short deadlines would never connect.
  if (!link->hopeless(needs) && !link->turned_away()) give_back(std::move(link));
  return tl::unexpected(why);
}

Result<std::unique_ptr<AnyAppender>> RemoteLog::appender(const AppenderOptions& options) {
  if (only_ != ReplicaId{})
    return fail(Code::unsupported, "a stream follows the leader: use Client::open_log");
  return client::RemoteAppender::open(*this, options);
}

Result<std::unique_ptr<AnyHold>> RemoteLog::hold(Position /*from*/,
                                                 const HoldOptions& /*options*/) {
  return fail(Code::unsupported, "a hold needs a replica in this process: use Engine::open");
}

Result<LogOverview> RemoteLog::overview() {
  const uint64_t deadline_ns = usual_deadline_ns();
  auto said =
      call<protocol::LogOpened>(protocol::OpenLog{name_}, client::Needs::any_node, deadline_ns);
  if (said && said->leader != ReplicaId{} && said->term > known_leader_.term()) {
    // The node has lost the lead, so it knows less than the leader that it names.
    known_leader_.note(said->term);
    said =
        call<protocol::LogOpened>(protocol::OpenLog{name_}, client::Needs::any_node, deadline_ns);
  }
  if (!said) return tl::unexpected(said.error());
  const std::lock_guard lock(mutex_);
  // The tail never goes back, unless the log was set back.
  const bool set_back = said->term.value > described_term_.value + replication::kTermJump / 2;
  described_term_ = std::max(described_term_, said->term);
  const Position committed =
      std::max(said->committed, set_back ? Position{} : described_.marks.committed);
  described_ = overview_of(std::move(*said));
  Marks& marks = described_.marks;
  for (Position* const mark :
       {&marks.submitted, &marks.replicated, &marks.persisted, &marks.committed})
    *mark = std::max(*mark, committed);
  return described_;
}

LogOverview RemoteLog::last_overview() {
  if (auto now = overview()) return std::move(*now);
  const std::lock_guard lock(mutex_);
  LogOverview last = described_;
  last.leadership.leader = {};
  return last;
}

Code RemoteLog::read(Position position, std::vector<std::byte>& out, Token* token) {
  if (position == Position{}) return Code::not_found;
  protocol::Read request;
  request.from = request.to = position;
  const auto found = call<protocol::Entries>(request, client::Needs::any_node, usual_deadline_ns());
  if (!found) return found.error().code;
  if (found->entries.empty()) return found->next > position ? Code::not_found : Code::not_yet;
  const auto bytes = std::as_bytes(std::span(found->entries.front().payload));
  out.assign(bytes.begin(), bytes.end());
  if (token != nullptr) *token = {found->entries.front().term, position};
  return Code::ok;
}

Code RemoteLog::read_at_least(Position position, const ReadOptions& options,
                              std::vector<std::byte>& out, Token* token) {
  if (options.minimum != Position{}) {
    const Code code = wait_for(options.minimum, options.timeout_ns);
    if (code != Code::ok) return code == Code::timed_out ? Code::not_yet : code;
  }
  return read(position, out, token);
}

Result<Position> RemoteLog::read_point(ReadPath path, uint64_t timeout_ns) {
  const auto tail = call<protocol::TailIs>(protocol::Tail{0, static_cast<uint32_t>(path), 0},
                                           client::Needs::leader, deadline_in(timeout_ns));
  if (!tail) return tl::unexpected(tail.error());
  return tail->position;
}

Result<Position> RemoteLog::position_at(int64_t wall_ns, uint64_t deadline_ns, bool ends_span) {
  for (;; std::this_thread::sleep_for(kChangePause)) {
    const auto before = call<protocol::TailIs>(protocol::Tail{0, 0, 0, wall_ns, ends_span},
                                               client::Needs::any_node, deadline_ns);
    if (before) return before->position + 1;
    if (before.error().code != Code::not_yet || has_passed(deadline_ns))
      return tl::unexpected(before.error());
  }
}

Code RemoteLog::wait_for(Position position, uint64_t timeout_ns) {
  const auto waited = call<protocol::Waited>(protocol::WaitFor{0, position, 0},
                                             client::Needs::any_node, deadline_in(timeout_ns));
  return waited ? waited->code : waited.error().code;
}

Result<Token> RemoteLog::await_near(Position position, uint64_t timeout_ns) {
  const auto waited = call<protocol::Waited>(protocol::WaitFor{0, position, 0},
                                             client::Needs::leader, deadline_in(timeout_ns));
  if (!waited) return tl::unexpected(waited.error());
  if (waited->code == Code::closed) return fail(Code::closed, "the log is closed at that node");
  const Position asked = std::min(position, waited->committed);
  return Token{waited->term, waited->position != Position{} ? waited->position : asked};
}

Code RemoteLog::trim(Position position, TrimHolder& holder) {
  holder = {};
  const auto trimmed = call<protocol::Trimmed>(protocol::Trim{0, position}, client::Needs::leader,
                                               usual_deadline_ns());
  if (!trimmed) return trimmed.error().code;
  holder = {trimmed->holder, trimmed->reader, trimmed->expires_in_ns};
  if (trimmed->code != Code::held) return trimmed->code;
  return noted({Code::held, client::why_held(holder)});
}

Result<Position> RemoteLog::trimmable() {
  return call<protocol::Trimmed>(protocol::Trim{}, client::Needs::leader, usual_deadline_ns())
      .map([](const protocol::Trimmed& said) { return said.trimmable; });
}

Code RemoteLog::change_members(const MemberChange& change, uint64_t timeout_ns) {
  const uint64_t deadline_ns = deadline_in(timeout_ns);
  protocol::ChangeMembers request = protocol::request_for(change);
  for (bool taken = false; !has_passed(deadline_ns); std::this_thread::sleep_for(kChangePause)) {
    // As LogImpl::change_members_and_wait(), which explains the codes.
    Delivery delivery;
    const auto done = call<protocol::Done>(request, client::Needs::leader, deadline_ns, &delivery);
    if (!done) return as_timeout(done.error().code);
    // The first sending may itself have changed the view.
    if (delivery.sent_again && done->code == Code::wrong_view) return Code::timed_out;
    const Code code = done->code == Code::exists && taken ? Code::ok : done->code;
    if (code == Code::again || code == Code::not_yet) continue;
    if (code != Code::ok || done->settled) return code;
    taken = true;
    request.view = View{};
  }
  return Code::timed_out;
}

Code RemoteLog::hand_over(ReplicaId to, uint64_t timeout_ns) {
  const uint64_t deadline_ns = deadline_in(timeout_ns);
  for (; !has_passed(deadline_ns); std::this_thread::sleep_for(kChangePause)) {
    const auto done =
        call<protocol::Done>(protocol::HandOver{0, to}, client::Needs::leader, deadline_ns);
    if (!done) return as_timeout(done.error().code);
    if (done->code != Code::ok || known_leader_.id() == to || only_ != ReplicaId{})
      return done->code;
  }
  return Code::timed_out;
}

Result<monitoring::NodeStatus> RemoteLog::node_status() {
  return call<protocol::StatusIs>(protocol::Status{}, client::Needs::any_node, usual_deadline_ns())
      .and_then([](const protocol::StatusIs& said) { return client::decode_status(said.json); });
}

Result<monitoring::LogStatus> RemoteLog::status() {
  if (context_.of_mirrors())
    return fail(Code::unsupported, "a mirror serves only reads: connect to the members for this");
  auto node = node_status();
  if (!node) return tl::unexpected(node.error());
  const auto found = std::ranges::find(node->logs, name_, &monitoring::LogStatus::name);
  if (found != node->logs.end()) return std::move(*found);
  return fail(Code::not_found, formatted("replica {} has no log '{}': compare the configurations",
                                         node->replica, name_));
}

Result<std::string> RemoteLog::status_json() {
  return call<protocol::StatusIs>(protocol::Status{}, client::Needs::any_node, usual_deadline_ns())
      .map([&](const protocol::StatusIs& said) { return client::log_part_of(said.json, name_); });
}

Result<Orphans> RemoteLog::orphans(OrphanPayloads payloads) {
  auto source = client::RemoteOrphans::open(*this);
  auto all = source.and_then([](client::RemoteOrphans& opened) { return opened.records(); });
  if (!all) return all;
  for (OrphanRecord& record : all->records) {
    const auto whole = source->walk(record.id, payloads, [&](const OrphanEntry& entry) {
      record.entries.push_back(entry);
      return true;
    });
    if (!whole && whole.error().code != Code::not_found) return tl::unexpected(whole.error());
    if (!whole) record.id = 0;  // another caller has discarded it meanwhile
    record.damaged |= whole && !*whole;
  }
  std::erase_if(all->records, [](const OrphanRecord& record) { return record.id == 0; });
  return all;
}

Code RemoteLog::discard_orphans(uint64_t id) {
  const auto done = client::RemoteOrphans::open(*this).and_then(
      [&](client::RemoteOrphans source) { return source.discard(id); });
  return done ? Code::ok : noted(done.error());
}

}  // namespace caisson::engine
