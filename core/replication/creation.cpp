// SPDX-License-Identifier: BSD-3-Clause
// Makes a region a replica: a founder of a new log, or one that may be admitted to a log.
#include "core/log/superblock_format.hpp"
#include "core/log/view_entry.hpp"
#include "core/replication/replica.hpp"

namespace caisson::replication {

Code create_replica(pmem::Region& region, const LogIdentity& identity, ReplicaId self,
                    ReplicaSet voters, log::QuorumSystem quorum) {
  log::Superblock superblock;
  superblock.membership.quorum = quorum;
  superblock.membership.view = View{1};
  superblock.membership.voters = voters;
  if (!voters.has(self) || !consistent(superblock.membership)) return Code::invalid;
  const log::Cursor origin = log::origin(identity);
  const log::ViewEntry entry = log::view_entry(origin, superblock.membership, Term{1});
  region.store_ring(origin.end, entry.bytes.data(), entry.bytes.size());
  if (const Code code = region.persist_ring(origin.end, entry.bytes.size()); code != Code::ok)
    return code;
  superblock.view_position = Position{1};
  superblock.identity = identity;
  superblock.replica = self;
  superblock.ring_bytes = region.geometry().ring_bytes;
  superblock.trim = origin;
  superblock.validated = entry.behind;
  superblock.committed = Position{1};
  superblock.applied = Position{1};
  superblock.founded_at = Position{1};
  return region.write_superblock(log::encode(superblock), pmem::Region::Slots::both);
}

Code create_joiner(pmem::Region& region, const LogIdentity& identity, ReplicaId self,
                   uint64_t birth) {
  if (birth == 0 || self == ReplicaId{}) return Code::invalid;
  log::Superblock superblock;
  superblock.identity = identity;
  superblock.replica = self;
  superblock.birth = superblock.region_id = birth;
  superblock.ring_bytes = region.geometry().ring_bytes;
  superblock.trim = superblock.validated = log::origin(identity);
  return region.write_superblock(log::encode(superblock), pmem::Region::Slots::both);
}

}  // namespace caisson::replication
