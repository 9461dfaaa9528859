// SPDX-License-Identifier: BSD-3-Clause
#pragma once

#include <memory>
#include <optional>

#include "caisson/caisson.hpp"
#include "core/client/handles.hpp"
#include "core/engine/continuity.hpp"
#include "core/engine/log_impl.hpp"
#include "core/engine/speculative_reader.hpp"

namespace caisson::engine {

class SubscriptionImpl final : public AnySubscription {
 public:
  // from 0: the oldest entry that the log still holds.
  static Result<std::unique_ptr<SubscriptionImpl>> open(LogImpl& log, Position from,
                                                        const SubscribeOptions& options);
  ~SubscriptionImpl() override { log_.holds().give_back(hold_); }
  SubscriptionImpl(const SubscriptionImpl&) = delete;
  SubscriptionImpl& operator=(const SubscriptionImpl&) = delete;

  Code next(Entry& out) override;
  Code next_wait(Entry& out, uint64_t timeout_ns) override;
  Code flush(uint64_t timeout_ns) override;
  Position passed() const override {
    return speculative_ ? speculative_->last() : source_.passed();
  }
  Token seen() const override { return seen_ != Token{} ? seen_ : continuity_.seen(); }
  Result<void> contact() const override;

 private:
  SubscriptionImpl(LogImpl& log, ReaderHolds::Seat& hold, Position from,
                   const SubscribeOptions& options)
      : log_(log),
        hold_(hold),
        options_(options),
        leased_(options.hold_ttl_ns != kNoDeadline),
        continuity_(options.seen),
        source_(log.entries(from)) {
    if (options.speculative && log.options().archive.empty())
      speculative_.emplace(log, source_.passed());
  }
  void speculate_once_in_ring();
  bool shown(const log::EntryHeader& header, std::span<const std::byte> payload, bool committed);
  void hand_out(const log::EntryHeader& header, std::span<const std::byte> payload, bool committed,
                Entry& out) const;
  Code next_speculative(Entry& out);
  bool something_new() const;

  LogImpl& log_;
  ReaderHolds::Seat& hold_;
  const SubscribeOptions options_;
  const bool leased_;
  Continuity continuity_;
  Token seen_;
  Members members_;  // of the view handed out last
  EntrySource source_;
  std::optional<SpeculativeReader> speculative_;
};

}  // namespace caisson::engine
