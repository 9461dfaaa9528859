// SPDX-License-Identifier: BSD-3-Clause
// Subscriptions and events of a client. Each is one request that goes on for ever, and is made
// again at every new node.
#include "base/text.hpp"
#include "core/client/remote_log.hpp"
#include "core/log/view_entry.hpp"
#include "core/threads/clock.hpp"

namespace caisson::engine {

namespace {

class LastingRequest {
 public:
  explicit LastingRequest(RemoteLog& log) : link_(log.take_link()) {}

  // The next reply. `make` gets the answer of a new node to OpenLog, and returns the request for
  // it.
  template <class Answer, class Make>
  Result<Answer> next(uint64_t deadline_ns, const Make& make) {
    const Clock& clock = Clock::instance();
    // A handshake takes several steps, and would time out if a caller that polls rarely made one
    // each time.
    if (link_->connection(Needs::any_node) == 0 && clock.now_ns() > called_ns_ + kRarelyNs) {
      deadline_ns = std::max(deadline_ns, clock.now_ns() + kRarelyNs / 10);
    }
    for (bool ran = false; !ran || !link_->hopeless(); ran = true) {
      if (const uint64_t now_on = link_->connection(Needs::any_node);
          now_on != 0 && now_on != sent_on_) {
        Result<client::RequestBody> request = make(link_->opened());
        if (!request) return tl::unexpected(request.error());
        id_ = link_->send(std::move(*request));
        sent_on_ = now_on;
      }
      called_ns_ = clock.now_ns();
      while (auto reply = link_->receive()) {
        if (reply->id != id_) continue;
        if (auto* const answer = std::get_if<Answer>(&reply->body)) return std::move(*answer);
        const auto* const failed = std::get_if<client::Failed>(&reply->body);
        if (failed == nullptr) continue;
        sent_on_ = 0;
        if (!passes_with_the_lead(failed->code)) return fail(failed->code, failed->message);
        link_->give_up({failed->code, failed->message});
      }
      if (ran && called_ns_ >= deadline_ns) return fail(Code::timed_out, {});
      link_->run(deadline_ns);
    }
    return tl::unexpected(link_->failure());
  }
  // Gives a timeout its reason.
  Error explained(const Error& error) const {
    return error.code == Code::timed_out ? link_->failure() : error;
  }
  LeaderLink& link() { return *link_; }

 private:
  static constexpr uint64_t kRarelyNs = 500'000'000;
  const std::unique_ptr<LeaderLink> link_;
  uint64_t sent_on_ = 0;
  uint64_t id_ = 0;
  uint64_t called_ns_ = 0;
};

tl::unexpected<Error> too_old_for(const std::string& what, ReplicaId node) {
  return fail(
      Code::unsupported,
      formatted("replica {} is of an older release, which sends no {} to clients: upgrade it", node,
                what));
}

class RemoteSubscription final : public AnySubscription {
 public:
  RemoteSubscription(RemoteLog& log, Position from, const SubscribeOptions& options)
      : context_(log.context()),
        request_(log),
        views_(options.views),
        hold_ttl_ns_(std::min(options.hold_ttl_ns, kHoldTtlMaxNs)),
        seen_(options.seen) {
    page_.next = from;
    passed_ = Position{from.value - 1};
  }

  // Returns once the node keeps the entries. An older node does not confirm that.
  Result<void> begin(bool confirms, uint64_t deadline_ns) {
    const auto first = fetch(confirms || views_ ? deadline_ns : 0);
    if (first || (!confirms && first.error().code == Code::timed_out)) return {};
    return tl::unexpected(request_.explained(first.error()));
  }

  Code next(Entry& out) override {
    const Code code = next_wait(out, 0);
    return code == Code::timed_out ? Code::not_yet : code;
  }
  Code next_wait(Entry& out, uint64_t timeout_ns) override {
    if (context_.closed()) return Code::closed;
    if (taken_ == page_.entries.size()) {
      const uint64_t deadline_ns = Clock::instance().deadline_ns(timeout_ns);
      while (taken_ == page_.entries.size()) {
        passed_ = Position{page_.next.value - 1};
        seen_ = page_.seen(seen_);
        const auto fetched = fetch(deadline_ns);
        if (fetched) continue;
        // A node renews the hold by itself while it has nothing to send.
        if (fetched.error().code == Code::timed_out) renewed_ns_ = Clock::instance().now_ns();
        return fetched.error().code;
      }
    }
    renew_hold();
    const client::ReadEntry& entry = page_.entries[taken_++];
    out = {entry.position, entry.term, entry.identity, std::as_bytes(std::span(entry.payload))};
    passed_ = entry.position;
    seen_ = out.token();
    if (entry.kind != log::Kind::view) return Code::ok;
    const auto view = log::decode_view(out.payload);
    if (!view) return Code::damaged;
    members_ = log::members_of(*view, entry.position, true);
    out.members = &members_;
    return Code::ok;
  }
  Code flush(uint64_t /*timeout_ns*/) override {
    return context_.closed() ? Code::closed : Code::ok;
  }
  Position passed() const override { return passed_; }
  Token seen() const override { return seen_; }

 private:
  static constexpr uint64_t kHoldTtlMaxNs = 10'000'000'000;
  // Calls within this time after a renewal send none. The node holds the entries that much longer.
  uint64_t renewal_pause_ns() const { return hold_ttl_ns_ / 8; }

  // The buffers of the connection may last for minutes, in which the node sees no progress.
  void renew_hold() {
    const uint64_t now_ns = Clock::instance().now_ns();
    if (now_ns < renewed_ns_ + renewal_pause_ns()) return;
    renewed_ns_ = now_ns;
    request_.link().show_life();
  }

  Result<void> fetch(uint64_t deadline_ns) {
    auto page = request_.next<client::Entries>(
        deadline_ns, [&](const client::LogOpened& node) -> Result<client::RequestBody> {
          if (views_ && !node.details.known) return too_old_for("views", request_.link().node());
          client::Read read;
          read.from = page_.next;
          read.follow = read.progress = true;
          read.views = views_;
          read.hold_ttl_us = (hold_ttl_ns_ + renewal_pause_ns()) / 1000 + 1;
          read.seen = seen_;
          return read;
        });
    if (!page) return tl::unexpected(page.error());
    page_ = std::move(*page);
    taken_ = 0;
    return {};
  }

  ClientContext& context_;
  LastingRequest request_;
  const bool views_;
  const uint64_t hold_ttl_ns_;
  Token seen_;
  uint64_t renewed_ns_ = Clock::instance().now_ns();
  client::Entries page_;
  size_t taken_ = 0;  // of its entries
  Position passed_;
  Members members_;  // of the view handed out last
};

class RemoteEvents final : public EventSource {
 public:
  explicit RemoteEvents(RemoteLog& log) : log_(log), request_(log) {}

  Result<void> begin() {
    const auto first = fetch(log_.usual_deadline_ns());
    if (!first) return tl::unexpected(request_.explained(first.error()));
    first_ = *first;
    return {};
  }

 private:
  Result<LogCondition> fetch(uint64_t deadline_ns) {
    return request_
        .next<client::LogOpened>(deadline_ns,
                                 [&](const client::LogOpened& node) -> Result<client::RequestBody> {
                                   if (!node.details.known)
                                     return too_old_for("events", request_.link().node());
                                   return client::OpenLog{log_.name(), true};
                                 })
        .map([](const client::LogOpened& now) { return now.details.condition; });
  }
  Code await_condition(LogCondition& out, uint64_t deadline_ns) override {
    const auto now = first_ ? *std::exchange(first_, std::nullopt) : fetch(deadline_ns);
    if (!now) return now.error().code;
    out = *now;
    return Code::ok;
  }

  RemoteLog& log_;
  LastingRequest request_;
  std::optional<LogCondition> first_;
};

}  // namespace

Result<std::unique_ptr<AnySubscription>> RemoteLog::subscribe(Position from,
                                                              const SubscribeOptions& options) {
  if (options.speculative)
    return fail(Code::unsupported,
                "a speculative subscription needs a replica in this process: use Engine::open");
  const uint64_t deadline_ns = usual_deadline_ns();
  for (;;) {
    const auto now = call<client::LogOpened>(client::OpenLog{name_}, Needs::any_node, deadline_ns);
    if (!now) return tl::unexpected(now.error());
    auto subscription = std::make_unique<RemoteSubscription>(
        *this, from == Position{} ? now->trimmed + 1 : from, options);
    const auto begun = subscription->begin(now->details.known, deadline_ns);
    if (begun) return subscription;
    // The oldest entry may have been trimmed meanwhile.
    if (from != Position{} || begun.error().code != Code::trimmed)
      return tl::unexpected(begun.error());
  }
}

Result<std::unique_ptr<EventSource>> RemoteLog::events() {
  auto events = std::make_unique<RemoteEvents>(*this);
  if (const auto begun = events->begin(); !begun) return tl::unexpected(begun.error());
  return events;
}

}  // namespace caisson::engine
