// SPDX-License-Identifier: BSD-3-Clause
// The pair of fabric and persistence that suits a machine.
#pragma once

#include <filesystem>

#include "tools/doctor/doctor.hpp"

namespace caisson::tools {

struct Equipment {
  bool adapter = false;            // for RDMA, and usable
  bool persistent_memory = false;  // the machine has some
  bool device = false;             // devdax
  bool disk = false;               // the directory for regions lies on a local one
};
Equipment equipment_here(const std::filesystem::path& directory);
Finding choice_finding(const Equipment& has);

}  // namespace caisson::tools
