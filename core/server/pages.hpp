// SPDX-License-Identifier: BSD-3-Clause
// The replies to a client's Read, at a node and at a mirror.
#pragma once

#include "core/client/client_protocol.hpp"
#include "core/engine/readers/entry_source.hpp"

namespace caisson::server {

namespace protocol = client::protocol;

// Adds the committed entries to the reply, as far as they fit. ok: the reply is full, or `to` is
// reached · not_yet: there are no more · trimmed, damaged.
Code fill_page(engine::EntrySource& source, const protocol::Read& asked,
               protocol::Entries& entries);

// `code` is that of fill_page(). `sent`: there was an earlier page. `late`: the timeout has passed.
bool is_last_page(const protocol::Read& asked, const protocol::Entries& entries, Code code,
                  bool sent, bool late);

}  // namespace caisson::server
