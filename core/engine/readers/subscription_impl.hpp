// SPDX-License-Identifier: BSD-3-Clause
#pragma once

#include <memory>
#include <optional>

#include "caisson/caisson.hpp"
#include "core/client/handles.hpp"
#include "core/engine/logs/log_impl.hpp"
#include "core/engine/readers/log_subscription.hpp"
#include "core/engine/readers/speculative_reader.hpp"

namespace caisson::engine {

class SubscriptionImpl final : public LogSubscription {
 public:
  // from 0: the oldest entry that the log still holds.
  static Result<std::unique_ptr<SubscriptionImpl>> open(LogImpl& log, Position from,
                                                        const SubscribeOptions& options);

  Code next(Entry& out) override;
  Code next_wait(Entry& out, uint64_t timeout_ns) override;
  Code flush(uint64_t timeout_ns) override;
  Position passed() const override {
    return speculative_ ? speculative_->last() : source_.passed();
  }
  Result<void> contact() const override;

 private:
  SubscriptionImpl(LogImpl& log, ReaderHolds::Seat& hold, Position from,
                   const SubscribeOptions& options)
      : LogSubscription(log, &hold, from, options), log_(log) {
    if (options.speculative && log.options().archive.empty())
      speculative_.emplace(log, source_.passed());
  }
  void speculate_once_in_ring();
  Code next_speculative(Entry& out);
  bool something_new() const;

  LogImpl& log_;
  std::optional<SpeculativeReader> speculative_;
};

}  // namespace caisson::engine
