// SPDX-License-Identifier: BSD-3-Clause
// Spans of time, as people write them: "90s", "1h30m", "1.5 hours", "7 days".
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace caisson::config {

inline constexpr uint64_t kDayMs = 86'400'000;
inline constexpr uint64_t kDurationMsMax = 36'500 * kDayMs;

// Nothing: it is no duration, a number lacks its unit, or it is longer than kDurationMsMax.
std::optional<uint64_t> duration_ms_of(std::string_view text);
// In the largest unit that leaves no rest.
std::string duration_text(uint64_t ms);

}  // namespace caisson::config
