// SPDX-License-Identifier: BSD-3-Clause
// Guards the directory of a replica's archive, which may hold the last copy of old entries (R68).
#pragma once

#include <string>

#include "caisson/options.hpp"

namespace caisson::engine {

// unsupported: entries would leave a ring that survives a loss of power for files that do not.
Result<void> expect_archive_to_last(const EngineOptions& options, const LogOptions& log);

// not_found: the replica has had an archive, and finds no trace of it. A new one might lie under
// the mount point of its disk. invalid: it has had one, and its configuration names none.
Result<void> expect_archive_in_place(const EngineOptions& options, const LogOptions& log);
// Leaves the note by which the next start knows that.
void note_archive(const EngineOptions& options, const LogOptions& log);

// How to begin a cluster anew without losing what this replica's archives hold.
std::string how_to_begin_anew(const EngineOptions& options);

}  // namespace caisson::engine
