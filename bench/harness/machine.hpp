// SPDX-License-Identifier: BSD-3-Clause
// The processor of this machine, and its cores.
#pragma once

#include <string>
#include <vector>

namespace caisson::bench {

std::string processor_name();
// Those on which the calling thread may run.
std::vector<int> usable_cores();
// Runs the calling thread on these cores only.
bool pin_this_thread(const std::vector<int>& cores);

}  // namespace caisson::bench
