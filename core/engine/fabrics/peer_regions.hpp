// SPDX-License-Identifier: BSD-3-Clause
// Reads the regions of the peers on this machine, without a question to their nodes.
#pragma once

#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "caisson/options.hpp"
#include "core/log/superblock_format.hpp"

namespace caisson::engine {

// The files of the peers' regions of this log. Empty if the peers are on other machines.
std::map<ReplicaId, std::string> peer_paths(const EngineOptions& options, const LogOptions& log);

// amnesia, with the evidence, if a peer's region shows that this replica may have run before. It
// could have promised and acknowledged what an empty region does not know (P17).
Result<void> expect_never_ran(const EngineOptions& options, const LogOptions& log);

// The present superblock of a region of this log. The process needs the right to read the file.
// Only `amnesia` says that there is no such file. Even then the region may exist, because its disk
// may not be mounted. wrong_cluster: it belongs to another log · denied, damaged, io …
Result<log::Superblock> peer_superblock(const EngineOptions& options, const LogOptions& log,
                                        const std::string& path);
// For each peer: the superblock of its region of this log, or why it cannot be read.
struct PeerRegion {
  ReplicaId id;
  std::string path;
  log::Superblock superblock;
};
struct UnseenRegion {
  ReplicaId id;
  std::string path;
  Error reason;  // as of peer_superblock()
};
struct PeerRegions {
  std::vector<PeerRegion> seen;
  std::vector<UnseenRegion> unseen;
};
PeerRegions peer_regions(const EngineOptions& options, const LogOptions& log);

// The remedy for a replica that has lost its region. It ends a sentence.
inline constexpr std::string_view kComeBackEmpty =
    "have the replica come back empty (caisson node --create --join), and be admitted anew "
    "(caisson member replace; if it had no vote, caisson member add)";

// invalid: the log, or a peer's replica of it, was created with another quorum system (R17).
Result<void> expect_quorum_as_created(const EngineOptions& options, const LogOptions& log,
                                      const log::Membership& own,
                                      const std::vector<PeerRegion>& peers);

}  // namespace caisson::engine
