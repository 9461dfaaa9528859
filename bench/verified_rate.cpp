// SPDX-License-Identifier: BSD-3-Clause
#include "bench/verified_rate.hpp"

#include <algorithm>
#include <chrono>
#include <thread>

#include "bench/ticks.hpp"

namespace caisson::bench {

namespace {

constexpr std::chrono::microseconds kVerificationLook{200};

}  // namespace

VerifiedRate await_verified(Log& log, Engine* inline_engine, const Acknowledged& acknowledged,
                            uint64_t patience_ns) {
  const uint64_t until = monotonic_ns() + patience_ns;
  // An entry is trimmable once every voter has applied it, and a voter verifies an entry first.
  Position verified = log.trimmable();
  while (verified < acknowledged.last && monotonic_ns() < until) {
    if (inline_engine != nullptr) {
      inline_engine->poll();
    } else {
      std::this_thread::sleep_for(kVerificationLook);
    }
    verified = log.trimmable();
  }
  const uint64_t unverified = acknowledged.last - std::min(verified, acknowledged.last);
  return {acknowledged.entries - std::min(unverified, acknowledged.entries),
          static_cast<double>(ticks() - acknowledged.since_ticks) / ticks_per_ns() * 1e-9};
}

}  // namespace caisson::bench
