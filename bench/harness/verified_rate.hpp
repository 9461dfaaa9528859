// SPDX-License-Identifier: BSD-3-Clause
// The rule by which the benchmarks count a rate of appends.
//
// An append is acknowledged before the followers have verified its entry, and they may be half a
// ring behind. A count of acknowledgements therefore shows a rate that the log cannot hold.
#pragma once

#include <cstdint>

#include "caisson/caisson.hpp"

namespace caisson::bench {

inline constexpr uint64_t kVerificationPatienceNs = 10'000'000'000;

// Appends that a leader has acknowledged.
struct Acknowledged {
  uint64_t since_ticks = 0;  // ticks() before the first one
  uint64_t entries = 0;
  Position last;  // none of them lies above it
};

struct VerifiedRate {
  uint64_t entries = 0;  // verified by every voter within `seconds`
  double seconds = 0;

  double per_s() const { return seconds > 0 ? static_cast<double>(entries) / seconds : 0; }
};

// Waits until every voter has verified the entries, and only then stops the clock. Entries that are
// still unverified after `patience_ns` are not counted. A voter reports its progress up to 5 ms
// late, and that time counts, too.
//
// `log` is the leader's or a client's. It needs LogOptions::auto_apply, and no reader may hold the
// entries. `inline_engine` is polled meanwhile; null: the leader has a poller thread.
VerifiedRate await_verified(Log& log, Engine* inline_engine, const Acknowledged& acknowledged,
                            uint64_t patience_ns = kVerificationPatienceNs);
// Waits as long for the moment from which a trim can take `last`. The leader has a poller thread.
void await_trimmable(Log& log, Position last);

}  // namespace caisson::bench
