// SPDX-License-Identifier: BSD-3-Clause
#include "core/mirror/mirror_subscription.hpp"

#include "base/deadline.hpp"
#include "base/text.hpp"
#include "core/engine/readers/log_subscription.hpp"

namespace caisson::mirror {

namespace {

class MirrorSubscription final : public engine::LogSubscription {
 public:
  MirrorSubscription(MirroredLog& log, engine::ReaderHolds::Seat* hold, Position from,
                     const SubscribeOptions& options)
      : engine::LogSubscription(log, hold, from, options), log_(log) {}

  Code next(Entry& out) override {
    if (const Code code = log_.readable(); code != Code::ok) return code;
    const Code code = may_go_on();
    return code == Code::ok ? next_committed(out) : code;
  }
  Code next_wait(Entry& out, uint64_t timeout_ns) override {
    threads::Waiter waiter(log_.waiting_room(),
                           threads::FastClock::instance().deadline_ns(timeout_ns));
    for (;;) {
      if (const Code code = next(out); code != Code::not_yet) return code;
      if (interrupted() || !waiter.step()) return Code::timed_out;
    }
  }
  Code flush(uint64_t /*timeout_ns*/) override { return log_.readable(); }
  Result<void> contact() const override {
    if (const auto serving = log_.serves(); !serving) return serving;
    if (log_.news().depth != 0) return {};
    return fail(Code::no_quorum,
                "log '" + log_.name() + "': this mirror hears of no leader; see its status");
  }
  std::string explain(Code code) const override {
    if (code == Code::trimmed) {
      return formatted("this mirror holds log '{}' from position {} on: subscribe there, or later",
                       log_.name(), log_.trimmed() + 1);
    }
    const auto contacted = contact();
    return contacted || (code == Code::set_back && log_.readable() == Code::ok)
               ? ""
               : contacted.error().message;
  }

 private:
  MirroredLog& log_;
};

}  // namespace

Result<std::unique_ptr<engine::AnySubscription>> subscribe_at(MirroredLog& log, Position from,
                                                              const SubscribeOptions& options) {
  if (options.speculative) {
    return fail(Code::unsupported,
                "a mirror has only committed entries: leave out SubscribeOptions::speculative");
  }
  if (const Code code = log.readable(); code != Code::ok)
    return fail(code, log.why_unreadable(from));
  if (from == Position{} && options.seen.position != Position{}) from = options.seen.position + 1;
  if (const Position first = log.dropped() + 1; from == Position{} && log.lacks(first))
    return fail(Code::damaged, "log '" + log.name() + "': " + log.why_unreadable(first));
  const auto seat = log.take_seat(from, options.name, deadline_in(options.hold_ttl_ns));
  if (!seat) return tl::unexpected(seat.error());
  auto opened = std::make_unique<MirrorSubscription>(log, *seat, from, options);
  if (const auto goes_on = opened->expect_continuity(); !goes_on)
    return tl::unexpected(goes_on.error());
  return opened;
}

}  // namespace caisson::mirror
