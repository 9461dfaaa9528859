// SPDX-License-Identifier: BSD-3-Clause
#include "core/mirror/mirror_subscription.hpp"

#include "base/deadline.hpp"
#include "base/text.hpp"
#include "core/log/view_entry.hpp"

namespace caisson::engine {

namespace {

class MirrorSubscription final : public AnySubscription {
 public:
  MirrorSubscription(MirroredLog& log, ReaderHolds::Seat* hold, Position from,
                     const SubscribeOptions& options)
      : log_(log),
        hold_(hold),
        views_(options.views),
        hold_ttl_ns_(hold != nullptr ? options.hold_ttl_ns : kNoDeadline),
        seen_(options.seen),
        source_(log.entries(from)) {}
  ~MirrorSubscription() override {
    if (hold_ != nullptr) log_.give_back(*hold_);
  }
  MirrorSubscription(const MirrorSubscription&) = delete;
  MirrorSubscription& operator=(const MirrorSubscription&) = delete;

  // ok and set_back are final.
  Code continuity() {
    return continuity_ == Code::ok || continuity_ == Code::set_back
               ? continuity_
               : continuity_ = log_.check_seen(seen_);
  }

  Code next(Entry& out) override {
    if (const Code code = log_.readable(); code != Code::ok) return code;
    if (hold_ttl_ns_ != kNoDeadline && !hold_->renew(deadline_in(hold_ttl_ns_)))
      return Code::trimmed;
    if (const Code code = continuity(); code != Code::ok) return code;
    for (;;) {
      // The entry that was handed out last is released only now.
      if (hold_ != nullptr) hold_->move(source_.passed());
      log::EntryView view;
      if (const Code code = source_.peek(view); code != Code::ok) return code;
      source_.pass(view);
      seen_ = {view.cursor.term, view.cursor.position};
      if (hand_out(view, out)) return Code::ok;
    }
  }
  Code next_wait(Entry& out, uint64_t timeout_ns) override {
    Waiter waiter(log_.waiting_room(), Clock::instance().deadline_ns(timeout_ns));
    for (;;) {
      if (const Code code = next(out); code != Code::not_yet) return code;
      if (interrupted() || !waiter.step()) return Code::timed_out;
    }
  }
  Code flush(uint64_t /*timeout_ns*/) override { return log_.readable(); }
  Position passed() const override { return source_.passed(); }
  Token seen() const override { return seen_; }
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
    return contacted || continuity_ == Code::set_back ? "" : contacted.error().message;
  }

 private:
  // False: the entry is one of caisson's own.
  bool hand_out(const log::EntryView& view, Entry& out) {
    const log::EntryHeader& header = view.header;
    const bool is_data = header.kind == static_cast<uint8_t>(log::Kind::data);
    if (!is_data) {
      if (!views_ || header.kind != static_cast<uint8_t>(log::Kind::view)) return false;
      const auto membership = log::decode_view(view.payload);
      if (!membership || log::names_regions(header, *membership)) return false;
      members_ = log::members_of(*membership, view.cursor.position, true);
    }
    out = {view.cursor.position,
           view.cursor.term,
           {header.client, header.incarnation, header.sequence},
           view.payload,
           is_data ? nullptr : &members_};
    return true;
  }

  MirroredLog& log_;
  ReaderHolds::Seat* const hold_;  // null: the entries are copies
  const bool views_;
  const uint64_t hold_ttl_ns_;
  Token seen_;
  Code continuity_ = Code::not_yet;
  Members members_;  // of the view handed out last
  EntrySource source_;
};

}  // namespace

Result<std::unique_ptr<AnySubscription>> subscribe_at(MirroredLog& log, Position from,
                                                      const SubscribeOptions& options) {
  if (options.speculative) {
    return fail(Code::unsupported,
                "a mirror has only committed entries: leave out SubscribeOptions::speculative");
  }
  if (const Code code = log.readable(); code != Code::ok)
    return fail(code, log.serves().error().message);
  if (from == Position{} && options.seen.position != Position{}) from = options.seen.position + 1;
  const auto seat = log.take_seat(from, options.name, deadline_in(options.hold_ttl_ns));
  if (!seat) return tl::unexpected(seat.error());
  auto opened = std::make_unique<MirrorSubscription>(log, *seat, from, options);
  if (opened->continuity() != Code::set_back) return opened;
  return fail(Code::set_back, "log '" + log.name() + "': " + why_set_back(options.seen));
}

}  // namespace caisson::engine
