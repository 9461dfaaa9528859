// SPDX-License-Identifier: BSD-3-Clause
// The machines that the option --hosts means.
#pragma once

#include "bench/hosts/hosts_file.hpp"
#include "tools/shared/command.hpp"

namespace caisson::bench {

// `given` is a file, or names with commas between them. Empty: the hosts of this Slurm job. The
// address of each adapter is then an IP address, as a node needs it.
Result<HostsFile> hosts_of(const std::string& given);

struct HostsChoice {
  std::string hosts;
  uint64_t round_trip_us = 0;  // 0: that of the file
  uint32_t logs = 1;
};
// --hosts, --round-trip-us and --logs.
void add_hosts_choice(CLI::App* command, HostsChoice& choice, const std::string& logs_help);
// invalid: also if a host has one device for several logs.
Result<HostsFile> chosen_hosts(const HostsChoice& choice);

}  // namespace caisson::bench
