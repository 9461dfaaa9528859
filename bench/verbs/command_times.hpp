// SPDX-License-Identifier: BSD-3-Clause
// Times the commands to a queue pair of which seals and grants consist.
#pragma once

#include <map>

#include "transport/verbs/device.hpp"

namespace caisson::transport::verbs {

// The median of each, in nanoseconds.
Result<std::map<std::string, uint64_t>> time_commands(const Device& device);

}  // namespace caisson::transport::verbs
