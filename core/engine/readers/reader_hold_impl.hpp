// SPDX-License-Identifier: BSD-3-Clause
#pragma once

#include <memory>

#include "caisson/caisson.hpp"
#include "core/client/handles.hpp"
#include "core/engine/logs/log_impl.hpp"

namespace caisson::engine {

class ReaderHoldImpl final : public AnyHold {
 public:
  // Position 0: from the oldest entry that the log still holds.
  static Result<std::unique_ptr<ReaderHoldImpl>> open(LogImpl& log, Position from,
                                                      const HoldOptions& options);
  ~ReaderHoldImpl() override { log_.holds().give_back(seat_); }
  ReaderHoldImpl(const ReaderHoldImpl&) = delete;
  ReaderHoldImpl& operator=(const ReaderHoldImpl&) = delete;

  Code renew() override;
  Code advance(Position from) override;
  Position from() const override { return seat_.nothing_above() + 1; }

 private:
  ReaderHoldImpl(LogImpl& log, ReaderHolds::Seat& seat, uint64_t ttl_ns)
      : log_(log), seat_(seat), ttl_ns_(ttl_ns) {}

  LogImpl& log_;
  ReaderHolds::Seat& seat_;
  const uint64_t ttl_ns_;
};

// Takes a seat that keeps the entries from `from` on from being trimmed. Fails with `trimmed` if
// `from` is gone already. 0: from the oldest entry still held; `from` then gets its position.
Result<ReaderHolds::Seat*> take_seat(LogImpl& log, Position& from, std::string_view name,
                                     uint64_t expires_ns);

}  // namespace caisson::engine
