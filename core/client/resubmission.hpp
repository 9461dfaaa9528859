// SPDX-License-Identifier: BSD-3-Clause
// Appends orphans again by the normal append path. Each entry is appended at most once, however
// often this is repeated (R15, R30).
//
// The orphans of one leader's term are appended as a stream of their own. The number of that stream
// is computed from the term and from the position of its first orphan, so that every attempt, and
// every replica's salvage area, uses the same stream. The sequence numbers count the orphans of the
// term. A repeated attempt resumes the stream, and skips the entries that the log has. The record
// is discarded only when each of its entries is acknowledged.
//
// Each entry keeps its name and its batch. Entries that have a meaning only under their first
// identity are refused.
#pragma once

#include <string>

#include "core/client/orphan_source.hpp"

namespace caisson::client {

struct ResubmissionOptions {
  bool again = false;       // also if the log has some of the entries, or may have them
  uint64_t timeout_ns = 0;  // of each step
  std::string cure;         // if it has, and `again` is false
};

// Appends to `log`, which follows the leader. The errors are those of Client::resubmit_orphans().
Result<Resubmitted> resubmit(OrphanSource& source, uint64_t record, engine::RemoteLog& log,
                             const ResubmissionOptions& options);

}  // namespace caisson::client
