// SPDX-License-Identifier: BSD-3-Clause
// The memory of a node's process beyond its regions.
#pragma once

#include <cstdint>
#include <string_view>

namespace caisson::bench {

// Adds up the resident bytes of the mappings in the text of /proc/PID/smaps, except those of rings
// and region files. The total of the process would count a ring once for each of its mappings.
uint64_t resident_beyond_rings(std::string_view smaps);

}  // namespace caisson::bench
