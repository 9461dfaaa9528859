// SPDX-License-Identifier: BSD-3-Clause
// Times calls that are made one after the other.
#pragma once

#include <algorithm>
#include <cstdint>
#include <span>
#include <vector>

#include "bench/harness/samples.hpp"
#include "bench/harness/ticks.hpp"
#include "caisson/appender.hpp"

namespace caisson::bench {

inline uint64_t ns_of(double seconds) { return static_cast<uint64_t>(seconds * 1e9); }
inline uint64_t ticks_of(uint64_t ns) {
  return static_cast<uint64_t>(static_cast<double>(ns) * ticks_per_ns());
}

// 0 if there are no values.
inline double median(std::vector<double> values) {
  std::ranges::sort(values);
  return values.empty() ? 0 : values[values.size() / 2];
}

// Repeats `call` for `turn_ns`, or until it fails. Both functions return a Result, and `between` is
// not timed.
template <class Call, class Between>
Result<void> time_calls(uint64_t turn_ns, Samples& samples, const Call& call,
                        const Between& between) {
  const uint64_t end = ticks() + ticks_of(turn_ns);
  for (uint64_t now = 0; now < end;) {
    const uint64_t since = ticks();
    if (auto done = call(); !done) return tl::unexpected(done.error());
    now = ticks();
    samples.add(now - since);
    if (auto done = between(); !done) return done;
  }
  return {};
}

template <class Call>
Result<void> time_calls(uint64_t turn_ns, Samples& samples, const Call& call) {
  return time_calls(turn_ns, samples, call, [] { return Result<void>(); });
}

inline Result<void> append_once(Appender& appender, std::span<const std::byte> payload,
                                uint64_t timeout_ns) {
  const Code code = appender.append(payload, {.timeout_ns = timeout_ns}).code;
  if (code != Code::ok) return fail(code, appender.explain(code));
  return {};
}

}  // namespace caisson::bench
