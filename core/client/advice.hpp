// SPDX-License-Identifier: BSD-3-Clause
// The cause and the remedy of codes, for people.
#pragma once

#include <string>
#include <string_view>

#include "caisson/hold.hpp"
#include "caisson/types.hpp"

namespace caisson::client {

// For a code of which nothing more is known.
std::string_view advice(Code code);
std::string why_held(const TrimHolder& holder);  // a trim
// Says why the leader has not opened a stream.
std::string why_not_opened(Code code);
// Says why an append to `log` ended with `code`, and what to do.
std::string why_refused(const std::string& log, Code code, uint64_t entry_bytes_max);
// The message of Code::set_back, for a reader whose last entry was `seen`.
std::string why_set_back(Token seen);

}  // namespace caisson::client
