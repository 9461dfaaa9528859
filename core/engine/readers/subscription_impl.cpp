// SPDX-License-Identifier: BSD-3-Clause
#include "core/engine/readers/subscription_impl.hpp"

#include "core/engine/logs/log_impl_await.hpp"
#include "core/engine/readers/reader_hold_impl.hpp"

namespace caisson::engine {

Result<std::unique_ptr<SubscriptionImpl>> SubscriptionImpl::open(LogImpl& log, Position from,
                                                                 const SubscribeOptions& options) {
  if (const Position lacking = log.lacks_through(); from == Position{} && lacking != Position{})
    return fail(Code::damaged, "log '" + log.name() + "': " + log.why_unreadable(lacking));
  const bool leased = options.hold_ttl_ns != kNoDeadline;
  const uint64_t expires_ns =
      leased ? log.poller().clock().deadline_ns(options.hold_ttl_ns) : ReaderHolds::kNone;
  const auto seat = take_seat(log, from, options.name, expires_ns);
  if (!seat) return tl::unexpected(seat.error());
  std::unique_ptr<SubscriptionImpl> opened(new SubscriptionImpl(log, **seat, from, options));
  return opened->expect_continuity().map([&] { return std::move(opened); });
}

Code SubscriptionImpl::next(Entry& out) {
  if (log_.closed()) [[unlikely]]
    return Code::closed;
  if (const Code code = may_go_on(); code != Code::ok) [[unlikely]]
    return code;
  if (options_.speculative && !speculative_) [[unlikely]]
    speculate_once_in_ring();
  return speculative_ ? next_speculative(out) : next_committed(out);
}

// The entries of an archive are committed, so a speculative subscription reads them as any other.
void SubscriptionImpl::speculate_once_in_ring() {
  const auto in_ring = [&] { return source_.passed() >= log_.state().trimmed(); };
  if (!in_ring()) return;
  hold_->move(source_.passed());
  hold_->keep_in_ring(true);
  if (log_.push_holds_and_wait() == Code::ok && in_ring()) {
    speculative_.emplace(log_, source_.passed());
  } else {
    hold_->keep_in_ring(false);
  }
}

Code SubscriptionImpl::next_speculative(Entry& out) {
  for (;;) {
    SpeculativeReader::Fetched entry{};
    const Code code = speculative_->next(entry, out.position);
    hold_->move(speculative_->certain());
    if (log_.poisoned()) [[unlikely]]
      return Code::damaged;
    if (code != Code::ok) return code;
    if (entry.committed) seen_ = {Term{entry.header.term}, Position{entry.header.position}};
    if (!shown(entry.header, entry.payload, entry.committed)) continue;
    hand_out(entry.header, entry.payload, entry.committed, out);
    return Code::ok;
  }
}

bool SubscriptionImpl::something_new() const {
  if (!continuity_.decided()) return true;
  return speculative_ ? speculative_->worth_asking() : log_.state().committed() > source_.passed();
}

Code SubscriptionImpl::next_wait(Entry& out, uint64_t timeout_ns) {
  Code code = next(out);
  if (code != Code::not_yet) return code;
  const Code waited = log_.await(
      [&] {
        if (!something_new() && !log_.poisoned()) return false;
        code = next(out);
        return code != Code::not_yet;
      },
      log_.poller().clock().deadline_ns(timeout_ns));
  return waited == Code::ok ? code : waited;
}

Result<void> SubscriptionImpl::contact() const {
  if (log_.leadership().leader != ReplicaId{}) return {};
  return fail(Code::no_quorum, "log '" + log_.name() +
                                   "': this replica knows no leader; start the other voters, or "
                                   "see caisson status");
}

Code SubscriptionImpl::flush(uint64_t timeout_ns) {
  if (!speculative_) return log_.closed() ? Code::closed : Code::ok;
  Code code = Code::not_yet;
  const Code waited = log_.await(
      [&] {
        code = speculative_->settled();
        return code != Code::not_yet;
      },
      log_.poller().clock().deadline_ns(timeout_ns));
  return waited == Code::ok ? code : waited;
}

}  // namespace caisson::engine
