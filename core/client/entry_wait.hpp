// SPDX-License-Identifier: BSD-3-Clause
// Finds out whether one particular entry is committed. After a failover, another entry may be
// committed at its position.
#pragma once

#include "core/client/handles.hpp"

namespace caisson::client {

// See Log::wait_for(Token).
Code await_entry(engine::AnyLog& log, Token entry, uint64_t deadline_ns);

}  // namespace caisson::client
