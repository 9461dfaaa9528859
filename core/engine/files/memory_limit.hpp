// SPDX-License-Identifier: BSD-3-Clause
// The limit that a container or a service manager has put on the memory of this process.
#pragma once

#include <string>

#include "caisson/options.hpp"

namespace caisson::engine {

// Rings on disks also lie in memory, which the control group counts. Beyond its limit, the kernel
// would kill the node without a word. no_space. `root` stands before the paths of /proc and /sys.
Result<void> expect_rings_to_fit(const EngineOptions& options, const std::string& root = "");

}  // namespace caisson::engine
