// SPDX-License-Identifier: BSD-3-Clause
#include "core/engine/readers/log_subscription.hpp"

#include "core/log/view_entry.hpp"

namespace caisson::engine {

LogSubscription::LogSubscription(ReadableLog& log, ReaderHolds::Seat* hold, Position from,
                                 const SubscribeOptions& options)
    : readable_(log),
      hold_(hold),
      options_(options),
      leased_(hold != nullptr && options.hold_ttl_ns != kNoDeadline),
      continuity_(options.seen),
      source_(log.entries(from)) {}

LogSubscription::~LogSubscription() {
  if (hold_ != nullptr) readable_.holds().give_back(*hold_);
}

Result<void> LogSubscription::expect_continuity() {
  if (continuity_.check(readable_) != Code::set_back) return {};
  return fail(Code::set_back,
              "log '" + readable_.options().name + "': " + client::why_set_back(options_.seen));
}

// True for entries of the application, and for views if the subscription asks for them.
bool LogSubscription::shown(const log::EntryHeader& header, std::span<const std::byte> payload,
                            bool committed) {
  if (header.kind == static_cast<uint8_t>(log::Kind::data)) return true;
  if (!options_.views || header.kind != static_cast<uint8_t>(log::Kind::view)) return false;
  const auto membership = log::decode_view(payload);
  if (!membership || log::names_regions(header, *membership)) return false;
  members_ = members_of(*membership, Position{header.position}, committed);
  return true;
}

void LogSubscription::hand_out(const log::EntryHeader& header, std::span<const std::byte> payload,
                               bool committed, Entry& out) const {
  out.position = Position{header.position};
  out.term = Term{header.term};
  out.identity = {header.client, header.incarnation, header.sequence};
  out.payload = payload;
  out.members = header.kind == static_cast<uint8_t>(log::Kind::data) ? nullptr : &members_;
  out.committed = committed;
}

Code LogSubscription::next_committed(Entry& out) {
  for (;;) {
    // The entry that was handed out last is released only now.
    if (hold_ != nullptr) hold_->move(source_.passed());
    log::EntryView view;
    if (const Code code = source_.peek(view); code != Code::ok) return code;
    source_.pass(view);
    seen_ = {view.cursor.term, view.cursor.position};
    if (!shown(view.header, view.payload, true)) [[unlikely]]
      continue;
    // The hold stays below this entry until the next call.
    hand_out(view.header, view.payload, true, out);
    return Code::ok;
  }
}

}  // namespace caisson::engine
