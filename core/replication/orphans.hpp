// SPDX-License-Identifier: BSD-3-Clause
// Reads orphans a page at a time (R15), and finds out whether the log holds them again.
#pragma once

#include <cstdint>
#include <vector>

#include "caisson/orphans.hpp"
#include "core/log/log_state.hpp"
#include "core/replication/resubmission_client.hpp"
#include "core/replication/salvage.hpp"

namespace caisson::replication {

struct OrphanPage {
  std::vector<OrphanEntry> entries;
  log::Cursor next;      // the next page begins here; a record begins at its before()
  bool last = false;     // nothing follows
  bool damaged = false;  // the bytes that follow are not those that were kept
};

struct OrphanPageLimits {
  uint32_t entries_max = 256;       // keeps a page below 1 ms
  uint64_t bytes_max = 256 * 1024;  // of payloads; a page has one entry at least
  OrphanPayloads payloads = OrphanPayloads::left_out;
};

// The record without its entries.
OrphanRecord describe(const SalvageRecord& record);

// The entries of `record` from `from` on. `from` need not be trusted, because a cursor that does
// not belong to the record yields `damaged`. `log` is the log that went on without these entries.
// It is committed through `committed`.
OrphanPage read_orphans(const SalvageRecord& record, const log::Cursor& from,
                        const OrphanPageLimits& limits, const log::LogState& log,
                        Position committed);

}  // namespace caisson::replication
