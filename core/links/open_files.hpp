// SPDX-License-Identifier: BSD-3-Clause
// The limit on open files of this process. A node beyond it cannot reach its peers' memory and
// takes no connection.
#pragma once

#include <cstdint>

#include "caisson/options.hpp"

namespace caisson::links {

// The remedy, for messages.
inline constexpr const char* kOpenFilesCure =
    "raise the limit on open files (ulimit -n, or LimitNOFILE= of the systemd unit)";

// The least number of files that a node with these options has open, without a single client.
uint64_t open_files_needed(const EngineOptions& options);

// too_large: the limit is below that number.
Result<void> expect_open_files(const EngineOptions& options);

// How many connections of clients the limit allows: half of it, or up to 256 if that leaves the
// node enough for its own files, short commands and refusals.
uint64_t files_for_clients(const EngineOptions& options);

// Raises this process's limit as far as allowed. Only for a program that is nothing but a node,
// because a library leaves its host's limits alone.
void raise_open_files();

// The number of files that this process may open in all, and the number that is left.
struct OpenFiles {
  uint64_t limit = 0;
  uint64_t left = 0;
};
OpenFiles open_files();

}  // namespace caisson::links
