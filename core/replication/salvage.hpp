// SPDX-License-Identifier: BSD-3-Clause
// The salvage area keeps orphans. They are saved there before a new leader overwrites them (P15),
// and stay until they are discarded (R15).
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <vector>

#include "caisson/types.hpp"
#include "core/log/ring.hpp"
#include "core/replication/salvage_format.hpp"
#include "pmem/region.hpp"

namespace caisson::replication {

// The remedy for a full area. It ends a sentence.
inline constexpr const char* kFullAreaCure =
    "resubmit or discard its records (caisson salvage list). If it has none, it is too small for "
    "what this replica has to save, and its size cannot change: save these entries from the end of "
    "the replica's log (caisson log dump), and start the replica with an empty region (caisson "
    "node --create --join) and a larger salvage_bytes";

struct SalvageRecord {
  SalvageSlot slot{};
  bool damaged = false;              // the slot is corrupt, and nothing else is known
  std::span<const std::byte> bytes;  // in the area; valid until the record is discarded
  log::Cursor before() const {
    return {Position{slot.before_position}, Offset{slot.offset}, Term{slot.before_term},
            slot.before_chain};
  }
  Offset end() const { return Offset{slot.offset + slot.bytes}; }
};

// The records of an area, ascending by id. A corrupt one is marked `damaged`.
std::vector<SalvageRecord> read_salvage(std::span<const std::byte> area);

// The area of a region that is open for writing. Keeping and discarding are each atomic, and
// persistent on return. They may be interrupted anywhere and repeated (R16).
class SalvageArea {
 public:
  explicit SalvageArea(pmem::Region& region);

  const std::vector<SalvageRecord>& records() const { return records_; }
  const SalvageRecord* find(uint64_t id) const;

  // Keeps the ring bytes [keep.end, end), which are the entries after `keep`. Entries that a
  // record holds already are not kept twice. Returns how many bytes were new. no_space: some of
  // them do not fit, and none was kept.
  Result<uint64_t> keep(const log::Ring& ring, const log::Cursor& keep, Offset end, Term sealed_by);

  // not_found: there is no such record, or it was discarded before.
  [[nodiscard]] Code discard(uint64_t id);

  uint64_t kept_bytes() const;
  uint64_t room_bytes() const;         // the longest run of bytes that still fits
  bool full() const { return full_; }  // the last keep() found no room, and nothing was freed since

 private:
  struct Run {
    log::Cursor before;
    Offset end;
    uint64_t at = 0;
  };
  struct Extent {
    uint64_t at = 0;
    uint64_t bytes = 0;
  };
  std::vector<Run> missing(const log::Ring& ring, log::Cursor from, Offset end) const;
  const SalvageRecord* holder(const log::Ring& ring, Offset at) const;
  std::vector<Extent> free_extents() const;
  std::vector<uint32_t> free_slots() const;
  [[nodiscard]] Code store(uint32_t index, SalvageSlot slot);

  pmem::Region& region_;
  std::vector<SalvageRecord> records_;
  bool full_ = false;
};

}  // namespace caisson::replication
