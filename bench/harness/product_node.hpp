// SPDX-License-Identifier: BSD-3-Clause
#pragma once

#include <string>
#include <utility>

#include "tools/shared/bench_program.hpp"
#include "tools/shared/cluster.hpp"

namespace caisson::bench {

// As tools::start_replica(), but the process is the program `caisson`, as every user's node is.
inline Result<tools::ProcessId> start_product_node(const tools::Cluster& cluster, ReplicaId id,
                                                   tools::StartWith with = {}) {
  return tools::program_beside(tools::kNodeProgram).and_then([&](std::string program) {
    with.program = std::move(program);
    return tools::start_replica(cluster, id, with);
  });
}

}  // namespace caisson::bench
