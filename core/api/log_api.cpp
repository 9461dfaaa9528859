// SPDX-License-Identifier: BSD-3-Clause
// The public classes Log and Events. A call goes to the replica in this process, or over a
// connection.
#include "base/text.hpp"
#include "core/api/guarded.hpp"
#include "core/api/handle_access.hpp"
#include "core/client/remote_appender.hpp"
#include "core/engine/appender_impl.hpp"
#include "core/engine/reader_hold_impl.hpp"
#include "core/engine/subscription_impl.hpp"

namespace caisson {

namespace {

tl::unexpected<Error> needs_replica(const std::string& what) {
  return fail(Code::unsupported, what + " a replica in this process: use Engine::open");
}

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

// Returns a function that makes `call` on the log, wherever it is.
template <class Call>
auto Log::at_log(Call call) const {
  return [this, call] {
    if (is_inherited(*this)) return answer_in_child<decltype(call(*impl_))>();
    return impl_ != nullptr ? call(*impl_) : call(*remote_);
  };
}

const std::string& Log::name() const { return remote_->name(); }

Result<std::unique_ptr<Appender>> Log::appender(const AppenderOptions& options) {
  if (is_inherited(*this)) return engine::refuse_inherited();
  const auto wrap = [](auto impl) {
    return std::unique_ptr<Appender>(new Appender(std::move(impl)));
  };
  return guarded([&] {
    if (impl_ == nullptr || options.forward)
      return engine::RemoteAppender::open(*remote_, options).map(wrap);
    return engine::AppenderImpl::open(*impl_, options, remote_->context().pending()).map(wrap);
  });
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
  return guarded(at_log([&](auto& log) { return log.read_point_and_wait(path, timeout_ns); }));
}

Result<std::unique_ptr<Subscription>> Log::subscribe(Position from,
                                                     const SubscribeOptions& options) {
  if (is_inherited(*this)) return engine::refuse_inherited();
  const auto wrap = [](auto impl) {
    return std::unique_ptr<Subscription>(new Subscription(std::move(impl)));
  };
  if (from == Position{} && options.seen.position != Position{}) from = options.seen.position + 1;
  return guarded([&] {
    if (impl_ == nullptr) return remote_->subscribe(from, options).map(wrap);
    return engine::SubscriptionImpl::open(*impl_, from, options).map(wrap);
  });
}

Result<Position> Log::position_at(std::chrono::system_clock::time_point time) const {
  const int64_t wall_ns = std::chrono::nanoseconds(time.time_since_epoch()).count();
  return guarded(at_log([&](auto& log) { return log.position_at_and_wait(wall_ns); }));
}

Result<std::unique_ptr<Events>> Log::events() {
  const auto wrap = [](auto impl) { return std::unique_ptr<Events>(new Events(std::move(impl))); };
  return guarded(at_log([&](auto& log) { return log.events().map(wrap); }));
}

Code Log::wait_for(Position position, uint64_t timeout_ns) const {
  return guarded_code(at_log([&](auto& log) { return log.wait_for(position, timeout_ns); }));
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

Result<std::unique_ptr<ReaderHold>> Log::hold(Position from, const HoldOptions& options) {
  if (is_inherited(*this)) return engine::refuse_inherited();
  if (impl_ == nullptr) return needs_replica("a hold needs");
  const auto wrap = [](auto impl) {
    return std::unique_ptr<ReaderHold>(new ReaderHold(std::move(impl)));
  };
  return guarded([&] { return engine::ReaderHoldImpl::open(*impl_, from, options).map(wrap); });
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
Position Log::trimmable() {
  return guarded_value(at_log([](auto& log) { return log.trimmable(); }));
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
  return guarded_code(
      at_log([&](auto& log) { return log.change_members_and_wait(change, timeout_ns); }));
}
Code Log::hand_over(ReplicaId to, uint64_t timeout_ns) {
  if (to.value == 0 || to.value > kReplicaIdMax) return Code::not_found;
  return guarded_code(at_log([&](auto& log) { return log.hand_over_and_wait(to, timeout_ns); }));
}

Result<Orphans> Log::orphans(OrphanPayloads payloads) {
  if (is_inherited(*this)) return engine::refuse_inherited();
  if (impl_ == nullptr) return needs_replica("orphans need caisson salvage, or");
  return guarded([&] { return impl_->orphans(payloads); });
}
Code Log::discard_orphans(uint64_t id) {
  if (is_inherited(*this)) return Code::closed;
  if (impl_ == nullptr) return Code::unsupported;
  return guarded_code([&] { return impl_->discard_orphans(id); });
}

Code Log::mark_applied(Position position) {
  if (is_inherited(*this)) return Code::closed;
  return impl_ == nullptr ? Code::unsupported : impl_->mark_applied(position);
}
Result<monitoring::LogStatus> Log::status() const {
  return guarded(at_log([](auto& log) { return log.status(); }));
}
std::string Log::status_json() const {
  if (is_inherited(*this)) return "{}";
  return guarded_value(at_log([](auto& log) { return log.status_json(); }), "{}");
}

// ---- Events ----

Events::Events(std::unique_ptr<engine::EventSource> impl) : impl_(std::move(impl)) {}
Events::~Events() {
  if (impl_->inherited()) engine::leave(impl_);
}
Code Events::next(LogEvent& out) {
  const Code code = next_wait(out, 0);
  return code == Code::timed_out ? Code::not_yet : code;
}
Code Events::next_wait(LogEvent& out, uint64_t timeout_ns) {
  if (impl_->inherited()) return Code::closed;
  return guarded_code([&] { return impl_->next(out, timeout_ns); });
}

bool engine::HandleAccess::inherited(const Events& events) { return events.impl_->inherited(); }

}  // namespace caisson
