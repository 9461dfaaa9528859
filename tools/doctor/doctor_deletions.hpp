// SPDX-License-Identifier: BSD-3-Clause
// Region files that another program deletes, or has deleted.
#pragma once

#include <sys/types.h>

#include <filesystem>
#include <vector>

#include "tools/doctor/doctor.hpp"

namespace caisson::tools {

// Whether a login manager deletes the files of `user` in /dev/shm. `root`: the directory that holds
// the login manager's files, "/" except in tests.
Finding login_manager_finding(const std::filesystem::path& root, uid_t user);

void examine_deletions(std::vector<Finding>& findings);

}  // namespace caisson::tools
