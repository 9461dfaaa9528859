// SPDX-License-Identifier: BSD-3-Clause
// The options that a node runs with: those of its file, and in their place those of the catalogue.
#pragma once

#include <filesystem>

#include "core/catalogue/messages.hpp"

namespace caisson::engine {

std::string record_path(const std::string& directory);
// The record in a data directory, or in a backup. Its id is 0 if there is none. damaged ·
// wrong_version · denied · io.
Result<catalogue::Record> read_record(const std::string& directory);
// That of this node. Of a copy from another node only the catalogue counts. wrong_cluster.
Result<catalogue::Record> read_own_record(const EngineOptions& file);
Result<void> write_record(const std::string& directory, const catalogue::Record& record);

// The options of this log at this node. Their defaults are not filled in.
LogOptions options_of(const EngineOptions& file, const catalogue::Log& log);
std::vector<PeerOptions> peers_of(const EngineOptions& file, const catalogue::Catalogue& catalogue);
// With the ready logs that this node has. There may be none.
EngineOptions options_under(const EngineOptions& file, const catalogue::Catalogue& catalogue);
// The same by the node's own record, for commands that work on its files.
Result<EngineOptions> options_in_force(const EngineOptions& file);
// The ring that this node has of the log. 0: it has none, or cannot read it.
uint64_t own_ring_bytes(const EngineOptions& file, const std::string& name, uint64_t id);
Result<EngineOptions> load_node(const std::filesystem::path& file);

}  // namespace caisson::engine
