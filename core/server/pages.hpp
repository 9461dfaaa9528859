// SPDX-License-Identifier: BSD-3-Clause
// The replies to a client's Read, at a node and at a mirror.
#pragma once

#include "core/client/client_protocol.hpp"
#include "core/engine/readers/entry_source.hpp"

namespace caisson::engine {

// Adds the committed entries to the reply, as far as they fit. ok: the reply is full, or `to` is
// reached · not_yet: there are no more · trimmed, damaged.
Code fill_page(EntrySource& source, const client::Read& asked, client::Entries& entries);

// `code` is that of fill_page(). `sent`: there was an earlier page. `late`: the timeout has passed.
bool is_last_page(const client::Read& asked, const client::Entries& entries, Code code, bool sent,
                  bool late);

}  // namespace caisson::engine
