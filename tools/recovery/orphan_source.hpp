// SPDX-License-Identifier: BSD-3-Clause
// The orphans (R15) that a command names: of a running node, or in the region file of a stopped
// one.
#pragma once

#include <filesystem>
#include <memory>
#include <string>

#include "core/client/orphan_source.hpp"
#include "tools/shared/cluster.hpp"

namespace caisson::tools {

using client::OrphanSource;

Result<std::unique_ptr<OrphanSource>> orphans_of_node(const Cluster& cluster,
                                                      const std::string& log, ReplicaId replica);
// A region file, or the only one below a directory. busy: a live process runs the replica.
Result<std::unique_ptr<OrphanSource>> orphans_of_file(const std::filesystem::path& path);

// The word for a fate in JSON.
std::string_view name(OrphanFate fate);

}  // namespace caisson::tools
