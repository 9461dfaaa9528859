// SPDX-License-Identifier: BSD-3-Clause
// The source of orphans (R15): a running node, or the region file of a stopped one.
#pragma once

#include <filesystem>
#include <functional>
#include <memory>
#include <string>

#include "caisson/orphans.hpp"
#include "core/replication/orphans.hpp"
#include "tools/shared/cluster.hpp"
#include "tools/shared/node_link.hpp"

namespace caisson::tools {

class OrphanSource {
 public:
  virtual ~OrphanSource() = default;
  virtual ReplicaId replica() const = 0;
  virtual uint64_t log_id() const = 0;
  // The records of the salvage area, without their entries.
  virtual Result<Orphans> records() = 0;
  // Discards a record. not_found · not_yet: its entries may still be committed · unsupported: a
  // region file is only read.
  virtual Result<void> discard(uint64_t record) = 0;

  // Calls `visit` for every entry of a record in order; false ends the loop early. Returns false if
  // entries after the last one cannot be read any more.
  using Visit = std::function<Result<bool>(const OrphanEntry&)>;
  Result<bool> walk(uint64_t record, OrphanPayloads payloads, const Visit& visit);

 protected:
  // One page of a record's entries. The first page begins at a cursor that is all 0.
  virtual Result<replication::OrphanPage> page(uint64_t record, const log::Cursor& from,
                                               OrphanPayloads payloads) = 0;
};

Result<std::unique_ptr<OrphanSource>> orphans_of_node(const Cluster& cluster,
                                                      const std::string& log, ReplicaId replica);
// A region file, or the only one below a directory. busy: a live process runs the replica.
Result<std::unique_ptr<OrphanSource>> orphans_of_file(const std::filesystem::path& path);

// The word for a fate in JSON.
std::string_view name(OrphanFate fate);

}  // namespace caisson::tools
