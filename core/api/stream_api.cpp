// SPDX-License-Identifier: BSD-3-Clause
// The public classes that a Log hands out. They only pass calls on, and turn exceptions (memory,
// threads) into errors.
#include <array>
#include <functional>
#include <string>
#include <utility>

#include "base/deadline.hpp"
#include "base/text.hpp"
#include "core/api/guarded.hpp"
#include "core/api/handle_access.hpp"
#include "core/client/event_source.hpp"
#include "core/client/handles.hpp"

namespace caisson {

namespace {

// Runs `work`, unless the handle has come through a fork, or another thread is in one of its calls.
// `refusal` makes the result of the code that says so.
template <class Impl, class Work, class Refusal = std::identity>
auto alone(Impl& impl, const Work& work, const Refusal& refusal = {}) -> decltype(work()) {
  if (impl.inherited()) [[unlikely]]
    return refusal(Code::closed);
  const threads::OneCaller::Call call(impl.caller());
  if (!call) [[unlikely]]
    return refusal(Code::busy);
  return work();
}

Code or_shortfall(engine::AnyAppender& appender, Code awaited) {
  return awaited == Code::ok ? appender.shortfall() : awaited;
}

Completion as_completion(Code code) { return {0, code, {}, {}}; }
size_t as_none(Code /*code*/) { return 0; }
tl::unexpected<Error> as_error(Code code) {
  return code == Code::busy ? fail(code, threads::kSecondCallerMessage)
                            : engine::refuse_inherited();
}

template <class Impl>
Result<int> descriptor_of(Impl& impl) {
  const auto work = [&] { return guarded([&] { return impl.descriptor(); }); };
  return alone(impl, work, as_error);
}

// `usual` has the words for a code of which the object knows nothing more.
template <class Impl, class Usual>
std::string explanation_of(Impl& impl, Code code, const Usual& usual) {
  return guarded_value([&]() -> std::string {
    if (impl.inherited()) return kInheritedMessage;
    const threads::OneCaller::Call call(impl.caller());
    if (!call) return std::string(client::advice(code));
    std::string known = impl.explain(code);
    return known.empty() ? usual() : known;
  });
}

}  // namespace

// ---- Appender ----

Appender::Appender(std::unique_ptr<engine::AnyAppender> impl) : impl_(std::move(impl)) {}
Appender::~Appender() {
  if (impl_->inherited()) engine::leave(impl_);
}

Code Appender::append_async(std::span<const std::byte> payload, uint64_t tag,
                            const AppendOptions& options) {
  return alone(*impl_, [&] {
    const Code code = engine::check(options, true);
    return code == Code::ok ? impl_->append_async(payload, tag, options) : code;
  });
}

Code Appender::append_batch_async(std::span<const std::span<const std::byte>> payloads,
                                  uint64_t tag, const AppendOptions& options) {
  return alone(*impl_, [&] {
    const Code code = engine::check(options, false);
    return code == Code::ok ? impl_->append_batch_async(payloads, tag, options) : code;
  });
}

Completion Appender::append(std::span<const std::byte> payload, const AppendOptions& options) {
  const auto work = [&] {
    const Code code = engine::check(options, true);
    return code == Code::ok ? impl_->append(payload, options) : as_completion(code);
  };
  return alone(*impl_, work, as_completion);
}

size_t Appender::completions_wait(std::span<Completion> out, uint64_t timeout_ns) {
  const auto work = [&] { return impl_->completions_wait(out, timeout_ns); };
  return alone(*impl_, work, as_none);
}

size_t Appender::completions(std::span<Completion> out) {
  const auto work = [&] { return impl_->completions(out); };
  return alone(*impl_, work, as_none);
}
Code Appender::flush(uint64_t timeout_ns) {
  return alone(*impl_, [&] { return or_shortfall(*impl_, impl_->await_completions(timeout_ns)); });
}
Result<Position> Appender::flush_and_check(uint64_t timeout_ns) {
  const auto error_of = [&](Code code) {
    return guarded([&]() -> Result<Position> { return fail(code, explain(code)); });
  };
  const Code awaited = alone(*impl_, [&] { return impl_->await_completions(timeout_ns); });
  if (awaited != Code::ok) return error_of(awaited);
  Position last;
  Completion failed;
  std::array<Completion, 128> taken;
  while (const size_t count = completions(taken)) {
    for (const Completion& each : std::span(taken).first(count)) {
      if (each.code == Code::ok) last = std::max(last, each.position);
      // The final outcome follows `indefinite`.
      if (failed.code == Code::ok && each.code != Code::indefinite) failed = each;
    }
  }
  if (failed.code == Code::ok) {
    // The caller may have taken the completion of a refused append before.
    const Code earlier = alone(*impl_, [&] { return impl_->shortfall(); });
    return earlier == Code::ok ? last : error_of(earlier);
  }
  return guarded([&]() -> Result<Position> {
    return fail(failed.code, formatted("the append with tag {} has failed: {}", failed.tag,
                                       explain(failed.code)));
  });
}
Code Appender::make_durable(uint64_t timeout_ns) {
  return alone(*impl_, [&] { return or_shortfall(*impl_, impl_->make_durable(timeout_ns)); });
}
Code barrier(std::span<Appender* const> appenders, uint64_t timeout_ns) {
  if (appenders.empty()) return Code::ok;
  const uint64_t deadline_ns = deadline_in(timeout_ns);
  for (Appender* const appender : appenders) {
    if (const Code code = appender->make_durable(time_left_ns(deadline_ns)); code != Code::ok)
      return code;
  }
  return Code::ok;
}
EntryIdentity Appender::last_identity() const {
  return impl_->inherited() ? EntryIdentity{} : impl_->last_identity();
}
EntryIdentity Appender::acknowledged() const {
  return impl_->inherited() ? EntryIdentity{} : impl_->acknowledged();
}
const std::vector<Apology>& Appender::apologies() const {
  static constinit const std::vector<Apology> kNone;
  return impl_->inherited() ? kNone : impl_->apologies();
}
Code Appender::take_apologies(Position through, uint64_t timeout_ns) {
  if (impl_->inherited()) return Code::closed;
  return guarded_code([&] { return impl_->take_apologies(through, timeout_ns); });
}
std::string Appender::explain(Code code) const {
  return guarded_value([&]() -> std::string {
    if (impl_->inherited()) return kInheritedMessage;
    return code == Code::busy ? threads::kSecondCallerMessage : impl_->explain(code);
  });
}
Result<int> Appender::descriptor() { return descriptor_of(*impl_); }

bool engine::HandleAccess::inherited(const Appender& appender) {
  return appender.impl_->inherited();
}
bool engine::HandleAccess::in_use(const Appender& appender) {
  return !threads::OneCaller::Call(appender.impl_->caller());
}
bool engine::HandleAccess::closed(const Appender& appender) { return appender.impl_->closed(); }

// ---- Subscription ----

Subscription::Subscription(std::unique_ptr<engine::AnySubscription> impl)
    : impl_(std::move(impl)) {}
Subscription::~Subscription() {
  if (impl_->inherited()) engine::leave(impl_);
}
Code Subscription::next(Entry& out) {
  return alone(*impl_, [&] { return guarded_code([&] { return impl_->next(out); }); });
}
Code Subscription::next_wait(Entry& out, uint64_t timeout_ns) {
  const auto work = [&] { return impl_->next_wait(out, timeout_ns); };
  return alone(*impl_, [&] { return guarded_code(work); });
}
Code Subscription::flush(uint64_t timeout_ns) {
  return impl_->inherited() ? Code::closed : impl_->flush(timeout_ns);
}
Position Subscription::passed() const { return impl_->inherited() ? Position{} : impl_->passed(); }
Token Subscription::seen() const { return impl_->inherited() ? Token{} : impl_->seen(); }
Result<void> Subscription::contact() const {
  const auto work = [&] { return guarded([&] { return impl_->contact(); }); };
  return alone(*impl_, work, as_error);
}
std::string Subscription::explain(Code code) const {
  return explanation_of(*impl_, code, [&] {
    if (code == Code::set_back) return client::why_set_back(impl_->seen());
    const bool dry = code == Code::not_yet || code == Code::timed_out;
    const auto contact = dry ? impl_->contact() : Result<void>();
    if (!contact) return contact.error().message;
    return std::string(dry ? "no entry was committed meanwhile; ask again" : client::advice(code));
  });
}
Result<int> Subscription::descriptor() { return descriptor_of(*impl_); }

bool engine::HandleAccess::inherited(const Subscription& subscription) {
  return subscription.impl_->inherited();
}

// ---- ReaderHold ----

ReaderHold::ReaderHold(std::unique_ptr<engine::AnyHold> impl) : impl_(std::move(impl)) {}
ReaderHold::~ReaderHold() {
  if (impl_->inherited()) engine::leave(impl_);
}
Code ReaderHold::renew() { return impl_->inherited() ? Code::closed : impl_->renew(); }
Code ReaderHold::advance(Position from) {
  return impl_->inherited() ? Code::closed : impl_->advance(from);
}
Position ReaderHold::from() const { return impl_->inherited() ? Position{} : impl_->from(); }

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
  return alone(*impl_, [&] { return guarded_code([&] { return impl_->next(out, timeout_ns); }); });
}
std::string Events::explain(Code code) const {
  return explanation_of(*impl_, code, [&] {
    const bool dry = code == Code::not_yet || code == Code::timed_out;
    return std::string(dry ? "nothing has changed meanwhile; ask again" : client::advice(code));
  });
}
Result<int> Events::descriptor() { return descriptor_of(*impl_); }

bool engine::HandleAccess::inherited(const Events& events) { return events.impl_->inherited(); }

}  // namespace caisson
