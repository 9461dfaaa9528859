// SPDX-License-Identifier: BSD-3-Clause
// The program `caisson` and its commands. Those of `caisson bench` are in bench/bench_command.hpp.
#pragma once

#include "tools/shared/command.hpp"

namespace caisson::tools {

void add_node(Commands& commands);
void add_cluster(Commands& commands);
void add_cluster_init(Commands& commands, CLI::App& group);
void add_mirror(Commands& commands);
void add_mirror_init(Commands& commands, CLI::App& group);
void add_mirror_status(Commands& commands, CLI::App& group);
void add_append(Commands& commands);
void add_read(Commands& commands);
void add_log_position(Commands& commands);  // tail, trim
void add_status(Commands& commands);
void add_member(Commands& commands);
void add_recover(Commands& commands);   // member recover; call add_member first
void add_may_stop(Commands& commands);  // member may-stop; the same
void add_leader(Commands& commands);
void add_log_files(Commands& commands);  // log verify, log dump
void add_log_changes(Commands& commands, CLI::App& group);
void add_access(Commands& commands);
// These add to the groups above.
void add_member_init(Commands& commands);
void add_cluster_recover(Commands& commands);
void add_spread(Commands& commands);  // leader spread, standby return
void add_salvage(Commands& commands);
void add_backup(Commands& commands);  // backup make, backup verify
void add_restore(Commands& commands);
void add_rocksdb(Commands& commands);  // rocksdb export
void add_transactions(Commands& commands);
void add_map(Commands& commands);
void add_map_watch(Commands& commands, CLI::App& group);
void add_lock(Commands& commands, std::vector<std::string> program);  // the words after --
void add_doctor(Commands& commands);
void add_cert(Commands& commands);
void add_version(Commands& commands);

}  // namespace caisson::tools
