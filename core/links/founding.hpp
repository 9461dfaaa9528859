// SPDX-License-Identifier: BSD-3-Clause
// Decides how a node without regions begins. A node that has lost its regions must not vote as a
// founder again (P17), so founding needs the answer of every founder.
#pragma once

#include <functional>

#include "caisson/options.hpp"
#include "caisson/types.hpp"

namespace caisson::links {

enum class Beginning { found, join };

// Asks the peers, and listens on the node's port meanwhile. join: this node is a spare, or a node
// is not fresh (LinksOptions::is_fresh). found: all other founders are fresh. `go_on` gets the
// founders that have not answered, about every 50 ms. `on_problem` gets the reasons, on another
// thread. closed: `go_on` has returned false · the codes of Links::start().
Result<Beginning> ask_how_to_begin(const EngineOptions& options,
                                   const std::function<bool(ReplicaSet awaited)>& go_on,
                                   const std::function<void(const Error&)>& on_problem = {});

}  // namespace caisson::links
