// SPDX-License-Identifier: BSD-3-Clause
// Changes by the holder of the authority's key, who needs no right in the cluster.
#pragma once

#include <filesystem>

#include "tools/catalogue/catalogue_client.hpp"

namespace caisson::tools {

// As run_change(). It shows a certificate that the authority in this directory issues for the one
// change, so the cluster's file gives only the addresses.
Exit run_change_as_authority(const std::filesystem::path& authority, CatalogueChange change,
                             const std::string& done, bool json);

}  // namespace caisson::tools
