// SPDX-License-Identifier: BSD-3-Clause
// The machines that the option --hosts means.
#pragma once

#include "tools/shared/hosts_file.hpp"

namespace caisson::bench {

// `given` is a file, or names with commas between them. Empty: the hosts of this Slurm job. The
// address of each adapter is then an IP address, as a node needs it.
Result<tools::HostsFile> hosts_of(const std::string& given);

}  // namespace caisson::bench
