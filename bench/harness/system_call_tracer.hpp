// SPDX-License-Identifier: BSD-3-Clause
// The protocol between a traced process and its tracer.
#pragma once

#include <string_view>

namespace caisson::bench {

// Hidden command of the program: `caisson-bench trace-system-calls PID`.
inline constexpr std::string_view kTraceCommand = "trace-system-calls";
inline constexpr std::string_view kTracerReady = "ready";
// Descriptors that never exist. The traced process closes them to mark where the count begins and
// ends.
inline constexpr long kMarkBegin = -70'001;
inline constexpr long kMarkEnd = -70'002;

}  // namespace caisson::bench
