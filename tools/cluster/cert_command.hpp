// SPDX-License-Identifier: BSD-3-Clause
// Shared parts of the commands about certificates.
#pragma once

#include <filesystem>

#include "core/config/config.hpp"
#include "tools/shared/command.hpp"

namespace caisson::tools {

// The cluster that an authority's certificate names.
Result<config::ClusterUuid> cluster_of(const std::filesystem::path& certificate);

void add_cert_renew(Commands& commands, CLI::App& group);

}  // namespace caisson::tools
