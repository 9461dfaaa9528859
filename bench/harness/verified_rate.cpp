// SPDX-License-Identifier: BSD-3-Clause
#include "bench/harness/verified_rate.hpp"

#include <algorithm>
#include <chrono>
#include <thread>

#include "bench/harness/ticks.hpp"

namespace caisson::bench {

namespace {

constexpr std::chrono::microseconds kVerificationLook{200};

// Returns the last result of `reached`, which is below `last` only if patience ran out.
template <class Reached>
Position await(Engine* inline_engine, Position last, uint64_t patience_ns, Reached reached) {
  const uint64_t until = monotonic_ns() + patience_ns;
  Position at = reached();
  for (; at < last && monotonic_ns() < until; at = reached()) {
    if (inline_engine != nullptr) {
      inline_engine->poll();
    } else {
      std::this_thread::sleep_for(kVerificationLook);
    }
  }
  return at;
}

// Only a leader knows how far its followers are behind.
bool no_follower_is_behind(Log& log) {
  const auto status = log.status();
  const auto behind = [](const auto& member) { return member.behind_bytes.value_or(0) != 0; };
  return status && status->leads && std::ranges::none_of(status->members.members, behind);
}

}  // namespace

void await_trimmable(Log& log, Position last) {
  (void)await(nullptr, last, kVerificationPatienceNs, [&] { return log.trimmable(); });
}

VerifiedRate await_verified(Log& log, Engine* inline_engine, const Acknowledged& acknowledged,
                            uint64_t patience_ns) {
  // An entry is trimmable once every voter has applied it, and a voter verifies an entry first. A
  // disk gets that cursor only after 100 ms, which must not count.
  const auto status = log.status();
  const bool on_disks = status && status->persistence == "disk";
  const Position verified = await(inline_engine, acknowledged.last, patience_ns, [&] {
    return on_disks && no_follower_is_behind(log) ? acknowledged.last : log.trimmable();
  });
  const uint64_t unverified = acknowledged.last - std::min(verified, acknowledged.last);
  return {acknowledged.entries - std::min(unverified, acknowledged.entries),
          static_cast<double>(ticks() - acknowledged.since_ticks) / ticks_per_ns() * 1e-9};
}

}  // namespace caisson::bench
