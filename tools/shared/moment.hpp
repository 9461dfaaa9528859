// SPDX-License-Identifier: BSD-3-Clause
// Points in time, as people type them.
#pragma once

#include <cstdint>
#include <string_view>

#include "caisson/types.hpp"

namespace caisson::tools {

// Returns nanoseconds since 1970. Takes a date with or without a time and a zone, a time of today,
// now, today, yesterday, a duration before `now_ns`, or @SECONDS. Without a zone, it is local time.
// invalid: the message has examples.
Result<int64_t> parse_moment(std::string_view text, int64_t now_ns);

}  // namespace caisson::tools
