// SPDX-License-Identifier: BSD-3-Clause
// Orphans: entries that a replica held and the log does not contain. The replica keeps them
// unchanged in its salvage area, until an operator or an application resubmits or discards them.
// Only the replica that held an orphan lists it, and no replica ever merges it into the log by
// itself.
#pragma once

#include <cstddef>
#include <cstdint>
#include <vector>

#include "caisson/types.hpp"

namespace caisson {

// Whether the log contains the same entry after all, because its client has appended it again.
enum class OrphanFate : uint8_t {
  absent,    // the log holds nothing under its identity
  present,   // the log holds the same bytes of this client under this sequence number, at `again`
  replaced,  // the log holds other bytes under its identity or its name, at `again`
  unknown,   // this replica cannot find out: the entry is too old or has no client, its client has
             // opened another stream since, or the entry of the log is not committed yet
};

struct OrphanEntry {
  Position position;  // where the orphan was; the log may hold another entry there now
  Term term;          // of the leader that appended it
  bool data = true;   // false: an entry that caisson wrote for itself, and that nothing needs
  bool batch_end = true;
  EntryIdentity identity;
  uint32_t payload_bytes = 0;
  OrphanFate fate = OrphanFate::unknown;
  Position again;                  // of the log's entry, if fate is present or replaced
  std::vector<std::byte> payload;  // if asked for
  bool operator==(const OrphanEntry&) const = default;
};

// Entries that followed each other, and became orphans together.
struct OrphanRecord {
  uint64_t id = 0;  // unique in this replica's log; never used again
  Position before;  // the last position before these entries
  Term sealed_by;   // the term whose leader removed them from the log
  uint64_t ring_bytes = 0;
  bool damaged = false;  // entries after the last one listed cannot be read any more
  std::vector<OrphanEntry> entries;
  bool operator==(const OrphanRecord&) const = default;
};

enum class OrphanPayloads : uint8_t { left_out, copied };

struct Orphans {
  std::vector<OrphanRecord> records;  // ascending by id
  uint64_t area_bytes = 0;            // size of the salvage area
  uint64_t room_bytes = 0;            // the longest record that still fits
  bool full = false;  // a record did not fit: this replica follows no leader until there is room
  bool operator==(const Orphans&) const = default;
};

}  // namespace caisson
