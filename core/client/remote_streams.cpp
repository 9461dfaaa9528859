// SPDX-License-Identifier: BSD-3-Clause
// Subscriptions and events of a client. Each is one request that goes on for ever, and is made
// again at every new node.
#include "base/deadline.hpp"
#include "core/client/lasting_request.hpp"
#include "core/log/view_format.hpp"

namespace caisson::engine {

namespace {

class RemoteSubscription final : public AnySubscription {
 public:
  RemoteSubscription(RemoteLog& log, Position from, const SubscribeOptions& options)
      : AnySubscription(threads::OneCaller::Check::exact),
        context_(log.context()),
        request_(log, client::Needs::any_node, [this] { return next_read(); }),
        views_(options.views),
        hold_ttl_ns_(std::min(options.hold_ttl_ns, kHoldTtlMaxNs)),
        seen_(options.seen) {
    page_.next = from;
    passed_ = Position{from.value - 1};
  }

  // Returns once the node keeps the entries.
  Result<void> begin(uint64_t deadline_ns) {
    const auto first = fetch(deadline_ns);
    if (first) return {};
    return tl::unexpected(request_.explained(first.error()));
  }

  Code next(Entry& out) override {
    const Code code = next_wait(out, 0);
    return code == Code::timed_out ? Code::not_yet : code;
  }
  Code next_wait(Entry& out, uint64_t timeout_ns) override {
    if (context_.closed()) return Code::closed;
    if (taken_ == page_.entries.size()) {
      const uint64_t deadline_ns = deadline_in(timeout_ns);
      while (taken_ == page_.entries.size()) {
        passed_ = Position{page_.next.value - 1};
        seen_ = page_.seen(seen_);
        const auto fetched = fetch(deadline_ns);
        if (fetched) continue;
        // A node renews the hold by itself while it has nothing to send.
        if (fetched.error().code == Code::timed_out) renewed_ns_ = monotonic_ns();
        return fetched.error().code;
      }
    }
    renew_hold();
    const protocol::ReadEntry& entry = page_.entries[taken_++];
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
  Result<void> contact() const override { return request_.contact(); }
  std::string explain(Code code) const override { return request_.explain(code); }
  Result<int> descriptor() override { return request_.link().descriptor(); }

 private:
  static constexpr uint64_t kHoldTtlMaxNs = 10'000'000'000;
  // Calls within this time after a renewal send none. The node holds the entries that much longer.
  uint64_t renewal_pause_ns() const { return hold_ttl_ns_ / 8; }

  // The buffers of the connection may last for minutes, in which the node sees no progress.
  void renew_hold() {
    const uint64_t now_ns = monotonic_ns();
    if (now_ns < renewed_ns_ + renewal_pause_ns()) return;
    renewed_ns_ = now_ns;
    request_.link().show_life();
  }

  protocol::Read next_read() const {
    protocol::Read read;
    read.from = page_.next;
    read.follow = read.progress = true;
    read.views = views_;
    read.hold_ttl_us = (hold_ttl_ns_ + renewal_pause_ns()) / 1000 + 1;
    read.seen = seen_;
    return read;
  }

  Result<void> fetch(uint64_t deadline_ns) {
    auto page = request_.next<protocol::Entries>(deadline_ns);
    if (!page) return tl::unexpected(page.error());
    if (page->next > page_.next) request_.link().note_progress();
    page_ = std::move(*page);
    taken_ = 0;
    return {};
  }

  client::ClientContext& context_;
  client::LastingRequest request_;
  const bool views_;
  const uint64_t hold_ttl_ns_;
  Token seen_;
  uint64_t renewed_ns_ = monotonic_ns();
  protocol::Entries page_;
  size_t taken_ = 0;  // of its entries
  Position passed_;
  Members members_;  // of the view handed out last
};

class RemoteEvents final : public EventSource {
 public:
  explicit RemoteEvents(RemoteLog& log)
      : log_(log), request_(log, client::Needs::any_node, [this] {
          return protocol::OpenLog{log_.name(), true};
        }) {}

  Result<void> begin() {
    const auto first = request_.next<protocol::LogOpened>(log_.usual_deadline_ns());
    if (!first) return tl::unexpected(request_.explained(first.error()));
    said_ = first->details.condition;
    return {};
  }
  std::string explain(Code code) const override { return request_.explain(code); }
  Result<int> descriptor() override { return request_.link().descriptor(); }

 private:
  static constexpr uint64_t kLeaderlessNs = 1'000'000'000;  // longer than a usual failover
  static constexpr uint64_t kEventLookNs = 100'000'000;

  // The last word of a node holds only while a node answers.
  LogCondition present() {
    const client::LeaderLink& link = request_.link();
    if (link.answered() || link.unserved_ns() < kLeaderlessNs) return said_;
    return {{}, {}, said_.view, said_.suspected, {}, {}};
  }

  Code await_condition(LogCondition& out, uint64_t timeout_ns) override {
    const uint64_t deadline_ns = deadline_in(timeout_ns);
    const uint64_t reports_ns = deadline_in(log_.context().no_quorum_after_ns());
    while (reported_ == present()) {
      const auto now =
          request_.next<protocol::LogOpened>(std::min(deadline_ns, deadline_in(kEventLookNs)));
      if (now) said_ = now->details.condition;
      if (now || reported_ != present()) continue;
      const Code code = now.error().code;
      if (code != Code::timed_out && code != Code::no_quorum) return code;
      if (has_passed(deadline_ns) || (code == Code::no_quorum && has_passed(reports_ns)))
        return code;
    }
    reported_ = out = present();
    request_.link().want(client::LeaderLink::Wanted::now);
    return Code::ok;
  }

  RemoteLog& log_;
  client::LastingRequest request_;
  LogCondition said_;
  std::optional<LogCondition> reported_;
};

}  // namespace

Result<std::unique_ptr<AnySubscription>> RemoteLog::subscribe(Position from,
                                                              const SubscribeOptions& options) {
  if (options.speculative)
    return fail(Code::unsupported,
                "a speculative subscription needs a replica in this process: use Engine::open");
  const uint64_t deadline_ns = usual_deadline_ns();
  for (;;) {
    const auto now =
        call<protocol::LogOpened>(protocol::OpenLog{name_}, client::Needs::any_node, deadline_ns);
    if (!now) return tl::unexpected(now.error());
    auto subscription = std::make_unique<RemoteSubscription>(
        *this, from == Position{} ? now->trimmed + 1 : from, options);
    const auto begun = subscription->begin(deadline_ns);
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
