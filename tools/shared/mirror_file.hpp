// SPDX-License-Identifier: BSD-3-Clause
// The mirrors that a file names, as commands reach them.
#pragma once

#include "caisson/client.hpp"
#include "caisson/mirror_status.hpp"
#include "tools/shared/cluster.hpp"

namespace caisson::tools {

// True for the file of a mirror, and for that of a client of mirrors.
bool names_mirrors(const std::filesystem::path& file);
// The client that such a file describes. It asks no mirror.
Result<ClientOptions> load_client_of_mirrors(const std::filesystem::path& file);
// Those mirrors in the shape of a cluster, for the commands that only read. One has to answer.
Result<Cluster> load_mirrors_of_file(const std::filesystem::path& file);
Result<monitoring::MirrorStatus> ask_mirror(const ClientOptions& client);

}  // namespace caisson::tools
