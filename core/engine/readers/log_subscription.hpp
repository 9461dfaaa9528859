// SPDX-License-Identifier: BSD-3-Clause
// The part of a subscription that is the same at a node and at a mirror.
#pragma once

#include "core/client/handles.hpp"
#include "core/engine/readers/continuity.hpp"
#include "core/threads/clock.hpp"

namespace caisson::engine {

class LogSubscription : public AnySubscription {
 public:
  ~LogSubscription() override;
  LogSubscription(const LogSubscription&) = delete;
  LogSubscription& operator=(const LogSubscription&) = delete;

  Position passed() const override { return source_.passed(); }
  Token seen() const override { return seen_ != Token{} ? seen_ : continuity_.seen(); }
  // set_back: the log has lost the entry that the reader has seen.
  Result<void> expect_continuity();

 protected:
  // `hold` is null if the entries are copies, and nothing is held.
  LogSubscription(ReadableLog& log, ReaderHolds::Seat* hold, Position from,
                  const SubscribeOptions& options);

  // Comes before each entry.
  Code may_go_on() {
    if (leased_ && !hold_->renew(threads::FastClock::instance().deadline_ns(options_.hold_ttl_ns)))
      return Code::trimmed;
    return continuity_.check(readable_);
  }
  Code next_committed(Entry& out);
  bool shown(const log::EntryHeader& header, std::span<const std::byte> payload, bool committed);
  void hand_out(const log::EntryHeader& header, std::span<const std::byte> payload, bool committed,
                Entry& out) const;

  ReadableLog& readable_;
  ReaderHolds::Seat* const hold_;
  const SubscribeOptions options_;
  const bool leased_;
  Continuity continuity_;
  Token seen_;
  Members members_;  // of the view handed out last
  EntrySource source_;
};

}  // namespace caisson::engine
