// SPDX-License-Identifier: BSD-3-Clause
// The checks before a region is opened as a replica.
#pragma once

#include "caisson/types.hpp"
#include "core/log/superblock_format.hpp"
#include "core/replication/replica.hpp"
#include "pmem/region.hpp"

namespace caisson::replication {

// Fills in the values that a 0 stands for.
ReplicaOptions completed(ReplicaOptions options, uint64_t ring_bytes);

// Returns the region's superblock. The errors are those of Replica::open().
Result<log::Superblock> expect_openable(const ReplicaOptions& options, const pmem::Region& region);

}  // namespace caisson::replication
