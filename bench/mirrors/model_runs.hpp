// SPDX-License-Identifier: BSD-3-Clause
// The measurements of `caisson bench mirrors`, in the simulator.
#pragma once

#include "bench/mirrors/mirror_model.hpp"

namespace caisson::bench {

// The bytes in a second at the end of a chain, while a member commits `committed_per_s`.
Result<double> simulated_rate(size_t mirrors, double link_bytes_per_s, double committed_per_s);
// From the commit of one entry to its arrival at the last mirror, in nanoseconds.
Result<double> simulated_delay(size_t mirrors, size_t fan_out, double link_bytes_per_s);

}  // namespace caisson::bench
