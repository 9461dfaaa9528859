// SPDX-License-Identifier: BSD-3-Clause
// Commands in messages, written for a shell. Nodes that were made by hand are started with their
// own configuration files, and only the file of the node on this machine is known. A step for
// another machine is written as a shell comment.
#pragma once

#include <filesystem>
#include <string>
#include <vector>

#include "tools/shared/cluster.hpp"
#include "tools/shared/status.hpp"

namespace caisson::tools {

// The command `verb` of this program, for this cluster.
std::string command_on(const Cluster& cluster, const std::string& verb);
// As above, for one replica.
std::string command_on(const Cluster& cluster, const std::string& verb, ReplicaId id);

// As above, for a `verb` that works on the files of one stopped replica.
std::string files_command(const Cluster& cluster, const std::string& verb, ReplicaId id);

// The command that asks a replica's process to end, and does not wait. `member readmit`, `member
// recover` and `cluster start` wait until such a process is gone.
std::string stop_command(const Cluster& cluster, ReplicaId id);
// Starts a replica with the regions that it has, or with empty ones in place of lost ones.
enum class Memory : uint8_t { kept, empty };
std::string start_command(const Cluster& cluster, ReplicaId id, Memory memory = Memory::kept);
// The unit that runs the node of this file, on the system below `root`; empty: there is none.
std::string service_of(const std::filesystem::path& file, const std::filesystem::path& root);

// Readmits a replica that was given up.
std::vector<std::string> readmit_commands(const Cluster& cluster, ReplicaId id);

// Admits the new region of a replica in the role that the replica has in the newest view. Without a
// log: in every log.
std::vector<std::string> admit_commands(const Cluster& cluster,
                                        const std::vector<ReplicaReport>& reports, ReplicaId id,
                                        const std::string& log = "");

// Replaces a replica's region: ends the process if it runs, moves the remains of the old region
// away, starts the replica with an empty region, and admits that as admit_commands() does.
struct Remains {
  std::filesystem::path old;  // empty: there are none
  std::filesystem::path aside;
};
std::vector<std::string> replace_commands(const Cluster& cluster,
                                          const std::vector<ReplicaReport>& reports, ReplicaId id,
                                          const std::string& log = "", const Remains& remains = {});

// One command in each line, as `status` prints them.
std::string command_lines(const std::vector<std::string>& commands);

}  // namespace caisson::tools
