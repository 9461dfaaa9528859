// SPDX-License-Identifier: BSD-3-Clause
// Recovery by a voter after a quorum was lost for good (R43), or by a standby after all voters were
// lost (R14). One survivor becomes the only voter of its log, and entries that only the lost
// replicas held are given up. An operator starts the recovery, once, while the survivor is stopped.
// A replica that was given up can be prepared here to join again.
#pragma once

#include <cstdint>

#include "caisson/members.hpp"
#include "caisson/types.hpp"
#include "core/log/superblock_format.hpp"
#include "pmem/region.hpp"

namespace caisson::replication {

// The number of a recovery's view is a multiple of this.
inline constexpr uint64_t kRecoveryViews = 1u << 16;
// The view with which a recovery follows `last`. At least half of kRecoveryViews numbers between
// the two stay unused. Views that the lost replicas agreed on without the survivor's knowledge thus
// keep numbers of their own.
constexpr View decreed_after(View last) {
  return View{((last.value + kRecoveryViews / 2) / kRecoveryViews + 1) * kRecoveryViews};
}

// yes: only find out whether the call would be refused. If several logs are recovered, all of them
// are tried before one is changed.
enum class Trial : uint8_t { no, yes };
// accepted: a damaged survivor goes on with the entries before its break.
enum class Damage : uint8_t { refused, accepted };

// The view in force at the end of a stopped replica's log. damaged: a page of its region is gone ·
// amnesia, invalid, wrong_version: the superblock cannot be used.
Result<log::ViewRun> last_view(const pmem::Region& region);

// Appends a view to a stopped replica's log in which it votes alone, under the region id `birth`.
// Everything that it holds then counts as committed. `nonce` and `birth` are random, and not 0. The
// term jumps over `known`, and over all terms in the region (term_jump.hpp). No other process may
// be able to write to the region any more. A repeated call does the same once more. wrong_cluster ·
// damaged, amnesia: the log is no sound basis · denied: the replica has no vote · no_space: the
// ring is full.
Result<log::Recovered> recover_alone(pmem::Region& region, const LogIdentity& identity,
                                     ReplicaId self, uint64_t birth, uint64_t nonce,
                                     Trial trial = Trial::no, Term known = {},
                                     Damage damage = Damage::refused);

// The takeover by a standby, and how much may be lost. The leader took an append only if the log
// would then end at most `bounds` after the last entry of the standby. So every lost entry lies at
// most that far after `last`.
struct Takeover {
  log::Recovered recovered;
  Token last;       // the standby has everything through here
  Position beyond;  // the lost replicas had committed this much at least; 0: unknown
  StandbyBounds bounds;
};

// The most entries that may be lost with these bounds, whatever their size.
uint64_t entries_at_most(const StandbyBounds& bounds);

// As recover_alone(), but for a standby. Entries that may not be the last leader's go to its
// salvage area. denied: it is no standby in the last view that it knows · no_space: the ring or the
// salvage area is full.
Result<Takeover> promote_standby(pmem::Region& region, const LogIdentity& identity, ReplicaId self,
                                 uint64_t birth, uint64_t nonce, Trial trial = Trial::no,
                                 Term known = {});

// The entries with which a survivor went on.
struct Adopted {
  Position committed;  // as far as it knew. Another leader may have replaced the later ones
  Position through;
};
constexpr Adopted adopted_by(const log::Recovered& recovered) {
  return {Position{recovered.loss_from.value - 1}, Position{recovered.position.value - 1}};
}

// Prepares a replica that was given up to be admitted again, under the region id `birth`. Its
// entries that may not be the adopted ones go to its salvage area, because the others' log went on
// without them, in the term `sealed_by`. Returns the last position that it keeps. The call may be
// interrupted anywhere and repeated. trimmed: it has trimmed beyond the adopted entries · damaged:
// one of its entries cannot be read · no_space: the salvage area is full.
Result<Position> leave_behind(pmem::Region& region, const LogIdentity& identity, ReplicaId self,
                              Adopted adopted, Term sealed_by, uint64_t birth,
                              Trial trial = Trial::no);

}  // namespace caisson::replication
