// SPDX-License-Identifier: BSD-3-Clause
// Tells the first request of a name from its repeats (AppendOptions::name).
#pragma once

#include "caisson/log.hpp"

namespace caisson {

// True if an earlier request has put the entry into the log. `request` is Appender::last_identity()
// right after the named append, and `done` is its completion. The call reads the entry, so a client
// needs the right to read, and pays a round trip. invalid: the append has failed · trimmed: the
// entry is gone · the other errors of Log::subscribe().
Result<bool> was_repeat(Log& log, const EntryIdentity& request, const Completion& done);

}  // namespace caisson
