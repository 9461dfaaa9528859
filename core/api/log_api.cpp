// SPDX-License-Identifier: BSD-3-Clause
// The public class Log. A call goes to the replica in this process, or over a connection.
#include "base/deadline.hpp"
#include "base/text.hpp"
#include "core/api/guarded.hpp"
#include "core/api/handle_access.hpp"
#include "core/client/entry_wait.hpp"
#include "core/client/remote_log.hpp"

namespace caisson {

namespace {

bool is_inherited(const Log& log) { return engine::HandleAccess::inherited(log); }

// The answer of an inherited log to a call that returns a `Value`.
template <class Value>
Value answer_in_child() {
  if constexpr (std::is_same_v<Value, Code>) {
    return Code::closed;
  } else if constexpr (requires(Value value) { value.error(); }) {
    return engine::refuse_inherited();
  } else {
    return {};
  }
}

}  // namespace

bool engine::HandleAccess::inherited(const Log& log) { return log.remote_->context().inherited(); }
bool engine::HandleAccess::of_client(const Log& log) { return log.impl_ == log.remote_; }
bool engine::HandleAccess::reports_silence(const Log& log) {
  return log.remote_->context().reports_silence();
}

// Returns a function that makes `call` on the log, wherever it is.
template <class Call>
auto Log::at_log(Call call) const {
  return [this, call] {
    if (is_inherited(*this)) return answer_in_child<decltype(call(*impl_))>();
    return call(*impl_);
  };
}

const std::string& Log::name() const { return remote_->name(); }

Result<std::unique_ptr<Appender>> Log::appender(const AppenderOptions& options) {
  if (is_inherited(*this)) return engine::refuse_inherited();
  const auto wrap = [](auto impl) {
    return std::unique_ptr<Appender>(new Appender(std::move(impl)));
  };
  return guarded([&] { return impl_->appender(options).map(wrap); });
}

Code Log::read(Position position, std::vector<std::byte>& out, Token* token) const {
  return guarded_code(at_log([&](auto& log) { return log.read(position, out, token); }));
}

Code Log::read(Position position, const ReadOptions& options, std::vector<std::byte>& out,
               Token* token) const {
  return guarded_code(
      at_log([&](auto& log) { return log.read_at_least(position, options, out, token); }));
}

Result<Position> Log::read_point(ReadPath path, uint64_t timeout_ns) {
  if (path < ReadPath::log || path > ReadPath::proof) {
    return fail(Code::invalid,
                formatted("there is no read path {}: use ReadPath::log, leader or proof",
                          static_cast<int>(path)));
  }
  return guarded(at_log([&](auto& log) { return log.read_point(path, timeout_ns); }));
}

Result<std::unique_ptr<Subscription>> Log::subscribe(Position from,
                                                     const SubscribeOptions& options) {
  if (is_inherited(*this)) return engine::refuse_inherited();
  const auto wrap = [](auto impl) {
    return std::unique_ptr<Subscription>(new Subscription(std::move(impl)));
  };
  if (from == Position{} && options.seen.position != Position{}) from = options.seen.position + 1;
  return guarded([&] { return impl_->subscribe(from, options).map(wrap); });
}

Result<Position> Log::position_at(std::chrono::system_clock::time_point time) const {
  const int64_t wall_ns = std::chrono::nanoseconds(time.time_since_epoch()).count();
  return guarded(at_log([&](auto& log) { return log.position_at(wall_ns); }));
}

Result<std::unique_ptr<Events>> Log::events() {
  const auto wrap = [](auto impl) { return std::unique_ptr<Events>(new Events(std::move(impl))); };
  return guarded(at_log([&](auto& log) { return log.events().map(wrap); }));
}

Code Log::wait_for(Position position, uint64_t timeout_ns) const {
  return guarded_code(at_log([&](auto& log) { return log.wait_for(position, timeout_ns); }));
}

Code Log::wait_for(Token entry, uint64_t timeout_ns) const {
  return guarded_code(
      at_log([&](auto& log) { return client::await_entry(log, entry, deadline_in(timeout_ns)); }));
}

Position Log::tail() const {
  return guarded_value(at_log([](auto& log) { return log.tail(); }));
}
Marks Log::marks() const {
  return guarded_value(at_log([](auto& log) { return log.marks(); }));
}
Leadership Log::leadership() const {
  return guarded_value(at_log([](auto& log) { return log.leadership(); }));
}
Token Log::token() const { return {leadership().term, tail()}; }
Result<LogOverview> Log::ask_overview() const {
  return guarded(at_log([](auto& log) { return log.overview(); }));
}

Result<std::unique_ptr<ReaderHold>> Log::hold(Position from, const HoldOptions& options) {
  if (is_inherited(*this)) return engine::refuse_inherited();
  const auto wrap = [](auto impl) {
    return std::unique_ptr<ReaderHold>(new ReaderHold(std::move(impl)));
  };
  return guarded([&] { return impl_->hold(from, options).map(wrap); });
}

Code Log::trim(Position position, ReplicaId* holder) {
  TrimHolder held_by;
  const Code code = trim(position, held_by);
  if (holder != nullptr) *holder = held_by.replica;
  return code;
}
Code Log::trim(Position position, TrimHolder& holder) {
  return guarded_code(at_log([&](auto& log) { return log.trim(position, holder); }));
}
Code Log::trim_at_leader(Position position, TrimHolder& holder) {
  if (is_inherited(*this)) return Code::closed;
  return guarded_code([&] { return remote_->trim(position, holder); });
}
Position Log::trimmable() { return ask_trimmable().value_or(Position{}); }
Result<Position> Log::ask_trimmable() {
  return guarded(at_log([](auto& log) { return log.trimmable(); }));
}

Members Log::members() const {
  return guarded_value(at_log([](auto& log) { return log.members(); }));
}
std::vector<StandbyLag> Log::standbys() const {
  return guarded_value(at_log([](auto& log) { return log.standbys(); }));
}

Code Log::change_members(const MemberChange& change, uint64_t timeout_ns) {
  const ReplicaSet named = change.add | change.learn | change.remove | change.standby;
  if (named.has(ReplicaId{0})) return Code::invalid;
  return guarded_code(at_log([&](auto& log) { return log.change_members(change, timeout_ns); }));
}
Code Log::hand_over(ReplicaId to, uint64_t timeout_ns) {
  if (to.value == 0 || to.value > kReplicaIdMax) return Code::not_found;
  return guarded_code(at_log([&](auto& log) { return log.hand_over(to, timeout_ns); }));
}

Result<Orphans> Log::orphans(OrphanPayloads payloads) {
  return guarded(at_log([&](auto& log) { return log.orphans(payloads); }));
}
Code Log::discard_orphans(uint64_t id) {
  return guarded_code(at_log([&](auto& log) { return log.discard_orphans(id); }));
}

Code Log::mark_applied(Position position) {
  return is_inherited(*this) ? Code::closed : impl_->mark_applied(position);
}
Result<monitoring::LogStatus> Log::status() const {
  return guarded(at_log([](auto& log) { return log.status(); }));
}
Result<std::string> engine::HandleAccess::status_json(const Log& log) {
  return guarded(log.at_log([](auto& any) { return any.status_json(); }));
}
std::string Log::status_json() const {
  return engine::HandleAccess::status_json(*this).value_or("{}");
}

std::string Log::explain(Code code) const {
  return guarded_value(
      [&] { return is_inherited(*this) ? kInheritedMessage : remote_->explain(code); });
}

}  // namespace caisson
