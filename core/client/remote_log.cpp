// SPDX-License-Identifier: BSD-3-Clause
#include "core/client/remote_log.hpp"

#include "base/text.hpp"
#include "core/client/status_json.hpp"
#include "core/replication/term_jump.hpp"
#include "core/threads/clock.hpp"

namespace caisson::engine {

namespace {

constexpr size_t kIdleLinksMax = 16;
// A node that waits until the caller's deadline answers only after it. It gets this much longer.
constexpr uint64_t kAnswerNs = 200'000'000;
constexpr auto kChangePause = std::chrono::milliseconds(5);

uint64_t deadline_in(uint64_t timeout_ns) { return Clock::instance().deadline_ns(timeout_ns); }
bool has_passed(uint64_t deadline_ns) { return Clock::instance().now_ns() >= deadline_ns; }

// Null if the node does not wait for anything.
uint64_t* timeout_us_of(client::RequestBody& request) {
  if (auto* const wait = std::get_if<client::WaitFor>(&request)) return &wait->timeout_us;
  auto* const tail = std::get_if<client::Tail>(&request);
  return tail != nullptr ? &tail->timeout_us : nullptr;
}

Code as_timeout(Code code) { return code == Code::no_quorum ? Code::timed_out : code; }

}  // namespace

uint64_t RemoteLog::usual_deadline_ns() const { return deadline_in(context_.timeout_ns()); }

std::unique_ptr<LeaderLink> RemoteLog::take_link() {
  std::unique_lock lock(mutex_);
  if (idle_.empty()) return std::make_unique<LeaderLink>(context_, name_, known_leader_);
  auto link = std::move(idle_.back());
  idle_.pop_back();
  link->begin_waiting();
  link->recheck();
  return link;
}

void RemoteLog::give_back(std::unique_ptr<LeaderLink> link) {
  const std::lock_guard lock(mutex_);
  if (idle_.size() < kIdleLinksMax) idle_.push_back(std::move(link));
}

Result<void> RemoteLog::reach() {
  const uint64_t deadline_ns = usual_deadline_ns();
  auto link = take_link();
  while (link->connection(Needs::any_node) == 0) {
    if (link->hopeless() || has_passed(deadline_ns)) return tl::unexpected(link->failure());
    link->run(deadline_ns);
  }
  give_back(std::move(link));
  return {};
}

Result<client::ReplyBody> RemoteLog::call_any(client::RequestBody request, Needs needs,
                                              uint64_t deadline_ns, bool* sent_again) {
  uint64_t* const timeout_us = timeout_us_of(request);
  const uint64_t end_ns =
      timeout_us != nullptr ? std::max(deadline_ns, deadline_ns + kAnswerNs) : deadline_ns;
  auto link = take_link();
  uint64_t sent_on = 0;
  uint64_t id = 0;
  while (!link->hopeless()) {
    if (const uint64_t now_on = link->connection(needs); now_on != 0 && now_on != sent_on) {
      if (timeout_us != nullptr)
        *timeout_us = (deadline_ns - std::min(deadline_ns, deadline_in(0))) / 1000;
      if (sent_again != nullptr) *sent_again = id != 0;
      id = link->send(request);
      sent_on = now_on;
    }
    link->run(end_ns);
    while (auto reply = link->receive()) {
      if (reply->id != id) continue;
      const auto* const failed = std::get_if<client::Failed>(&reply->body);
      if (failed != nullptr && passes_with_the_lead(failed->code)) {
        link->give_up({failed->code, failed->message});
        break;
      }
      give_back(std::move(link));
      if (failed != nullptr) return fail(failed->code, failed->message);
      return std::move(reply->body);
    }
    if (has_passed(end_ns)) break;
  }
  const Error why = link->failure();
  // The search goes on with the next call, or calls with short deadlines would never connect.
  if (!link->hopeless()) give_back(std::move(link));
  return tl::unexpected(why);
}

client::LogOpened RemoteLog::describe() {
  const uint64_t deadline_ns = usual_deadline_ns();
  auto now = call<client::LogOpened>(client::OpenLog{name_}, Needs::any_node, deadline_ns);
  if (now && now->leader != ReplicaId{} && now->term > known_leader_.term()) {
    // The node has lost the lead, so it knows less than the leader that it names.
    known_leader_.note(now->term);
    now = call<client::LogOpened>(client::OpenLog{name_}, Needs::any_node, deadline_ns);
  }
  const std::lock_guard lock(mutex_);
  // The tail never goes back, unless the log was set back.
  const bool set_back = now && now->term.value > described_term_.value + replication::kTermJump / 2;
  if (now) described_term_ = std::max(described_term_, now->term);
  const Position committed = set_back ? Position{} : described_.committed;
  described_.leader = {};
  if (now) described_ = std::move(*now);
  described_.committed = std::max(described_.committed, committed);
  return described_;
}

Marks RemoteLog::marks() {
  const client::LogOpened now = describe();
  Marks marks = now.details.marks;
  for (Position* const mark :
       {&marks.submitted, &marks.replicated, &marks.persisted, &marks.committed})
    *mark = std::max(*mark, now.committed);
  marks.trimmed = now.trimmed;
  return marks;
}

Leadership RemoteLog::leadership() {
  const client::LogOpened now = describe();
  return {now.leader, now.term, false};
}

Code RemoteLog::read(Position position, std::vector<std::byte>& out, Token* token) {
  if (position == Position{}) return Code::not_found;
  client::Read request;
  request.from = request.to = position;
  const auto found = call<client::Entries>(request, Needs::any_node, usual_deadline_ns());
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

Result<Position> RemoteLog::read_point_and_wait(ReadPath path, uint64_t timeout_ns) {
  const auto tail = call<client::TailIs>(client::Tail{0, static_cast<uint32_t>(path), 0},
                                         Needs::leader, deadline_in(timeout_ns));
  if (!tail) return tl::unexpected(tail.error());
  return tail->position;
}

Result<Position> RemoteLog::position_at_and_wait(int64_t wall_ns) {
  for (const uint64_t deadline_ns = usual_deadline_ns();;
       std::this_thread::sleep_for(kChangePause)) {
    const auto before =
        call<client::TailIs>(client::Tail{0, 0, 0, wall_ns}, Needs::any_node, deadline_ns);
    if (before && before->by_time) return before->position + 1;
    if (before) return fail(Code::unsupported, "a node cannot read by time: upgrade it");
    if (before.error().code != Code::not_yet || has_passed(deadline_ns))
      return tl::unexpected(before.error());
  }
}

Code RemoteLog::wait_for(Position position, uint64_t timeout_ns) {
  const auto waited = call<client::Waited>(client::WaitFor{0, position, 0}, Needs::any_node,
                                           deadline_in(timeout_ns));
  return waited ? waited->code : as_timeout(waited.error().code);
}

Code RemoteLog::confirm(Token entry, uint64_t deadline_ns) {
  for (;;) {
    // Short waits, because a later leader's log may never reach that position.
    const Term led = known_leader_.term();
    const uint64_t look_ns = std::min(deadline_ns, deadline_in(kAnswerNs));
    const auto waited =
        call<client::Waited>(client::WaitFor{0, entry.position, 0}, Needs::leader, look_ns);
    if (!waited && waited.error().code != Code::no_quorum) return waited.error().code;
    if (waited && waited->code == Code::ok) {
      if (waited->term != Term{}) return waited->term == entry.term ? Code::ok : Code::fenced;
      // The entry is trimmed. It was this one if its leader still leads.
      const auto now = call<client::LogOpened>(client::OpenLog{name_}, Needs::leader, deadline_ns);
      if (!now) return as_timeout(now.error().code);
      return now->term == entry.term ? Code::ok : Code::fenced;
    }
    if (waited && led > entry.term) return Code::fenced;
    if (has_passed(deadline_ns)) return Code::timed_out;
  }
}

Code RemoteLog::trim(Position position, TrimHolder& holder) {
  holder = {};
  const auto trimmed =
      call<client::Trimmed>(client::Trim{0, position}, Needs::leader, usual_deadline_ns());
  if (!trimmed) return trimmed.error().code;
  holder = {trimmed->holder, trimmed->reader, trimmed->expires_in_ns};
  return trimmed->code;
}

Position RemoteLog::trimmable() {
  const auto trimmed = call<client::Trimmed>(client::Trim{}, Needs::leader, usual_deadline_ns());
  return trimmed ? trimmed->trimmable : Position{};
}

Code RemoteLog::change_members_and_wait(const MemberChange& change, uint64_t timeout_ns) {
  const uint64_t deadline_ns = deadline_in(timeout_ns);
  client::ChangeMembers request{0,           change.add,    change.learn, change.remove,
                                change.view, change.standby};
  for (bool taken = false; !has_passed(deadline_ns); std::this_thread::sleep_for(kChangePause)) {
    // As LogImpl::change_members_and_wait(), which explains the codes.
    bool sent_again = false;
    const auto done = call<client::Done>(request, Needs::leader, deadline_ns, &sent_again);
    if (!done) return as_timeout(done.error().code);
    // The first sending may itself have changed the view.
    if (sent_again && done->code == Code::wrong_view) return Code::timed_out;
    const Code code = done->code == Code::exists && taken ? Code::ok : done->code;
    if (code == Code::again || code == Code::not_yet) continue;
    if (code != Code::ok || done->settled) return code;
    taken = true;
    request.view = View{};
  }
  return Code::timed_out;
}

Code RemoteLog::hand_over_and_wait(ReplicaId to, uint64_t timeout_ns) {
  const uint64_t deadline_ns = deadline_in(timeout_ns);
  for (; !has_passed(deadline_ns); std::this_thread::sleep_for(kChangePause)) {
    const auto done = call<client::Done>(client::HandOver{0, to}, Needs::leader, deadline_ns);
    if (!done) return as_timeout(done.error().code);
    if (done->code != Code::ok || known_leader_.id() == to) return done->code;
  }
  return Code::timed_out;
}

Result<monitoring::NodeStatus> RemoteLog::node_status() {
  return call<client::StatusIs>(client::Status{}, Needs::any_node, usual_deadline_ns())
      .and_then([](const client::StatusIs& said) { return decode_status(said.json); });
}

Result<monitoring::LogStatus> RemoteLog::status() {
  auto node = node_status();
  if (!node) return tl::unexpected(node.error());
  const auto found = std::ranges::find(node->logs, name_, &monitoring::LogStatus::name);
  if (found != node->logs.end()) return std::move(*found);
  return fail(Code::not_found, formatted("replica {} has no log '{}': compare the configurations",
                                         node->replica, name_));
}

std::string RemoteLog::status_json() {
  const auto said = call<client::StatusIs>(client::Status{}, Needs::any_node, usual_deadline_ns());
  return said ? log_part_of(said->json, name_) : "{}";
}

}  // namespace caisson::engine
