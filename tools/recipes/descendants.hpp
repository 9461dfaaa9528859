// SPDX-License-Identifier: BSD-3-Clause
// Finds the processes below this one, in whichever process group or session they are.
#pragma once

#include <sys/types.h>

#include <vector>

namespace caisson::tools {

// Leaves out the processes of `spared`, and those below them. A process that begins or gets another
// parent during the call may be missing. Empty if /proc belongs to another namespace.
std::vector<pid_t> descendants(const std::vector<pid_t>& spared = {});

}  // namespace caisson::tools
