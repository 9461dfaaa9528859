// SPDX-License-Identifier: BSD-3-Clause
// The state of a log replica that its region's superblock keeps; explained in
// docs/internals/format.md. The slot around it (magic, generation, checksum) belongs to pmem.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <span>

#include "caisson/types.hpp"
#include "core/log/format_level.hpp"
#include "core/log/ring.hpp"
#include "core/log/view_format.hpp"

namespace caisson::log {

inline constexpr uint32_t kSuperblockMagic = 0x474c5343;  // "CSLG"

// The last recovery from a lost quorum (R43). The entry at `position` names the view with which the
// survivor went on. Entries that were acknowledged from `loss_from` on, and are not in its log
// below that entry, are lost. View 0: there was none.
struct Recovered {
  View view;
  Position loss_from;
  Position position;
  bool operator==(const Recovered&) const = default;
};

// Superblock::damaged_through of a replica whose memory was poisoned (R44). No repair helps.
inline constexpr Position kDamagedForGood{UINT64_MAX};
// Superblock::damaged_through of a replica whose region went back in time, as a peer has proven
// (P27).
inline constexpr Position kForgotten{UINT64_MAX - 1};
// The last grant that a standby gave, and the last position of its log then. Until it holds an
// entry of that term, later entries may be leftovers of an older leader (P26), so a takeover must
// not rely on them.
struct Granted {
  Term term;
  Position behind;
  bool operator==(const Granted&) const = default;
};

struct Superblock {
  LogIdentity identity;
  ReplicaId replica;
  uint64_t ring_bytes = 0;
  Incarnation incarnation;
  Term promised;
  uint64_t promise_nonce = 0;  // of the candidate promised to: tells a retry from a rival (P3)
  // The id under which this region was, or will be, admitted; 0: a founder that no committed view
  // has named yet. A view names a founder by its region_id.
  uint64_t birth = 0;
  uint64_t region_id = 0;  // random; 0: not opened yet by a program that gives one
  Position founded_at;     // of the view that began this log; 0: made by an older program
  Cursor trim;             // the first entry held follows this cursor
  Membership membership;   // in force at `trim`; later views are entries of the log
  Position view_position;  // of the entry that named it; 0: none that was ever held here
  Cursor validated;        // a scan that breaks at or below it has found damage (P16)
  Position committed;      // known to be committed; never above validated
  Position applied;        // lies below the trim point while the application reads from the archive
  Position damaged_through;    // no vote until the log is valid through here; 0: sound
  uint64_t salvage_bytes = 0;  // ever moved to the salvage area
  Recovered recovered;
  Granted granted;
  // A peer has said that this replica is no standby in that view. It counts while the replica has
  // no view that is as late.
  View removed_in;
  // The format level. It is stored as the version, because every release refuses a superblock of a
  // version that it does not know, before it scans the ring (P28).
  uint32_t level = kFormatLevelMin;
  bool operator==(const Superblock&) const = default;
};

inline constexpr size_t kSuperblockBytes = 848;
// Older programs of version 2 write only this many bytes, or up to `region_id` or `away`. The
// missing fields count as 0.
inline constexpr size_t kSuperblockBytesV2 = 768;
inline constexpr size_t kSuperblockBytesV1 = 256;
using SuperblockBytes = std::array<std::byte, kSuperblockBytes>;

SuperblockBytes encode(const Superblock& superblock);
// Code::invalid: not a superblock, or inconsistent · wrong_version: a newer format.
Result<Superblock> decode_superblock(std::span<const std::byte> bytes);

}  // namespace caisson::log
