// SPDX-License-Identifier: BSD-3-Clause
// Lets a node without regions wait for its cluster. Such a node never founds one, because no
// silence proves that the cluster has not run before (P17).
#pragma once

#include <functional>

#include "caisson/options.hpp"
#include "caisson/types.hpp"

namespace caisson::links {

// Asks the peers, and listens on the node's port meanwhile. True: the node may join, because it is
// a spare, or because a node is not fresh (LinksOptions::is_fresh). False: `go_on`, which is asked
// about every 50 ms, has returned false. `on_problem` gets the reasons for which a peer does not
// answer, on another thread. The errors are those of Links::start().
Result<bool> await_founded_cluster(const EngineOptions& options, const std::function<bool()>& go_on,
                                   const std::function<void(const Error&)>& on_problem = {});

}  // namespace caisson::links
