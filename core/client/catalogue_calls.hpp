// SPDX-License-Identifier: BSD-3-Clause
// A client's calls about the catalogue (R52). They go to any node, and on to the others if that one
// reaches no majority. `nodes` is a RemoteLog without a name.
#pragma once

#include "core/catalogue/messages.hpp"
#include "core/client/remote_log.hpp"

namespace caisson::client {

// Without a majority: the newest one of the nodes that answer. `with_access` needs an
// administrator.
Result<catalogue::Catalogue> ask_catalogue(engine::RemoteLog& nodes, bool with_access = false);

// Returns once the nodes that run have carried the change out. It takes effect at most once.
Result<Changed> change_catalogue(engine::RemoteLog& nodes, catalogue::Request request,
                                 uint64_t deadline_ns);

}  // namespace caisson::client
