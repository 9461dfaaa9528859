// SPDX-License-Identifier: BSD-3-Clause
// The plan of a new cluster. `cluster start` lays it out below one directory, and `cluster init` in
// one directory for each machine.
#pragma once

#include <span>

#include "core/config/client_config.hpp"
#include "tools/shared/cluster.hpp"

namespace caisson::tools {

inline constexpr char kQuorumHelp[] =
    "how many copies commit: majority, all, or a number k; n + 1 - k votes then elect";
// The mistake in --quorum; empty: there is none.
std::string quorum_mistake(const std::string& quorum, size_t voters);

// A cluster with a new identity, and without a directory. The first `shape.replicas` hosts vote.
Result<Cluster> plan_cluster(const ClusterShape& shape, std::span<const config::NodeAddress> hosts);

// The options of `cluster.replicas[index]`, except for its data directory and its certificate.
// `archives`: the directory for the archives of its logs; empty: they have none.
EngineOptions plan_node(const Cluster& cluster, size_t index,
                        const std::filesystem::path& archives);

}  // namespace caisson::tools
