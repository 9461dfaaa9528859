// SPDX-License-Identifier: BSD-3-Clause
// A new member is a whole copy only once its application has the state.
#pragma once

#include <chrono>

#include "tools/shared/command.hpp"
#include "tools/shared/status.hpp"

namespace caisson::tools {

// True if one of these replicas answers, and has a state hook.
bool has_application(const Cluster& cluster, const std::string& log, ReplicaSet replicas);

// True if the leader has a state hook. unsupported: it runs a store, and one of `added` does not.
Result<bool> needs_states(const Cluster& cluster, const std::string& log, ReplicaSet added,
                          std::chrono::steady_clock::time_point deadline);

// Waits while their applications have a trouble. timed_out: the message has it.
Result<void> await_states(const Cluster& cluster, const std::string& log, ReplicaSet added,
                          std::chrono::steady_clock::time_point deadline, Progress& progress);

}  // namespace caisson::tools
