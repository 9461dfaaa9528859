// SPDX-License-Identifier: BSD-3-Clause
#include "core/replication/recovery.hpp"

#include <algorithm>
#include <array>
#include <cstring>
#include <string>
#include <vector>

#include "base/text.hpp"
#include "core/log/log_state.hpp"
#include "core/log/view_entry.hpp"
#include "core/replication/context.hpp"
#include "core/replication/salvage.hpp"
#include "core/replication/term_jump.hpp"

namespace caisson::replication {

namespace {

// The log of a stopped replica, up to its last batch end.
struct Held {
  log::Superblock superblock;
  log::Cursor tail;
  Position committed;  // as far as it knows
  log::ViewRun view;
  log::Cursor chained;  // after the last entry, batch end or not
  // The last view before this replica first went on alone, and the end of the log then.
  log::Membership before;
  log::Cursor before_end;
  Position evidence;  // the log was once whole, or committed, through here
  Position beyond;    // headers after a hole say that this much is committed somewhere; 0: none
};

bool by_decree(const log::Membership& view, ReplicaId self) {
  return view.voters == just(self) && view.view.value != 0 && view.view.value % kRecoveryViews == 0;
}

bool has_place(const log::Membership& view, const log::Superblock& own) {
  return log::speaks_for(view.births[own.replica.value], own.birth, own.region_id);
}

Result<Held> look_through(const pmem::Region& region) {
  const auto bytes = region.read_superblock();
  if (!bytes) return tl::unexpected(bytes.error());
  auto superblock = log::decode_superblock(*bytes);
  if (!superblock) return tl::unexpected(superblock.error());
  // The entries of a region that went back in time may be sound. The recovery gives the region a
  // new id, under which it has promised nothing.
  if (superblock->damaged_through == log::kForgotten) superblock->damaged_through = {};
  Held held;
  held.superblock = *superblock;
  held.tail = held.chained = superblock->trim;
  held.committed = std::max(superblock->committed, superblock->trim.position);
  held.view = {superblock->view_position, superblock->membership};
  held.before = superblock->membership;
  bool decreed = by_decree(superblock->membership, superblock->replica);
  const log::Ring ring(region.ring_data(), region.geometry().ring_bytes);
  const Offset window_end = superblock->trim.end + ring.bytes();
  log::Cursor cursor = held.tail;
  for (;;) {
    const log::Step next = log::step(ring, cursor, window_end);
    if (next.reason != log::Break::none) break;
    if (static_cast<log::Kind>(next.header.kind) == log::Kind::view) {
      const auto view = log::decode_view(log::payload(ring, cursor.end, next.header));
      held.view = {Position{next.header.position}, view.value_or(log::Membership{})};
      const bool decree = by_decree(held.view.membership, superblock->replica);
      if (decree && !decreed) held.before_end = cursor;
      if (!decree) held.before = held.view.membership;
      decreed = decree;
    }
    held.committed = std::max(held.committed, log::commit_hint(next.header));
    cursor = held.chained = next.next;
    if ((next.header.flags & log::kFlagBatchEnd) != 0) held.tail = cursor;
  }
  // The zeros that replace a lost page look like the end of the log (R44).
  if (region.poisoned() || superblock->damaged_through == log::kDamagedForGood) {
    return fail(Code::damaged,
                "a page of the region is gone, and its content is unknown, so this replica is "
                "poisoned. Recover another survivor");
  }
  held.evidence =
      std::max({superblock->damaged_through, superblock->validated.position, held.committed});
  held.beyond = log::committed_beyond(ring, held.tail, window_end);
  if (!decreed) held.before_end = held.tail;
  return held;
}

Result<void> expect_sound(const Held& held, Position evidence) {
  if (evidence <= held.tail.position) return {};
  return fail(Code::damaged, formatted("the log ends at position {}, but was good up to {}, so "
                                       "this replica is damaged. Recover another survivor",
                                       held.tail.position, evidence));
}

Result<void> expect_own(const Held& held, const LogIdentity& identity, ReplicaId self) {
  if (held.superblock.identity == identity && held.superblock.replica == self) return {};
  return fail(Code::wrong_cluster, "the region belongs to another replica or another log");
}

// The last batch end at or below `through`, or held.tail if the log ends before.
log::Cursor batch_end_at(const log::Ring& ring, const Held& held, Position through) {
  log::Cursor keep = held.superblock.trim;
  log::Cursor cursor = keep;
  while (cursor.position < std::min(through, held.tail.position)) {
    const log::Step step = log::step(ring, cursor, held.tail.end);
    if (step.reason != log::Break::none) break;
    cursor = step.next;
    if ((step.header.flags & log::kFlagBatchEnd) != 0) keep = cursor;
  }
  return keep;
}

}  // namespace

Result<log::ViewRun> last_view(const pmem::Region& region) {
  auto held = look_through(region);
  if (!held) return tl::unexpected(std::move(held.error()));
  return held->view;
}

namespace {

// Blanks every header after `keep`, so that none continues the chain or says what was committed.
Code blank(pmem::Region& region, const log::Cursor& keep, Offset window_end) {
  const log::Ring ring(region.ring_data(), region.geometry().ring_bytes);
  constexpr std::array<std::byte, log::kHeaderBytes> kBlank{};
  for (Offset at = keep.end; at + log::kHeaderBytes <= window_end;
       at = at + log::kEntryAlignBytes) {
    const log::EntryHeader header = log::load_header(ring.at(at));
    if (header.position <= keep.position.value || header.offset_line != log::offset_line(at) ||
        !log::header_sound(header)) {
      continue;
    }
    region.store_ring(at, kBlank.data(), kBlank.size());
    if (const Code code = region.persist_ring(at, kBlank.size()); code != Code::ok) return code;
  }
  return Code::ok;
}

// Appends a view after held.tail in which `self` votes alone.
Result<log::Recovered> go_on_alone(pmem::Region& region, const Held& held, uint64_t birth,
                                   uint64_t nonce, Trial trial, Term known) {
  log::Superblock next = held.superblock;
  const ReplicaId self = next.replica;
  const log::Membership& last = held.view.membership;
  log::Membership alone;
  alone.view = decreed_after(last.view);
  alone.voters = just(self);
  alone.quorum = last.quorum;
  alone.owner = last.owner;
  alone.births[self.value] = birth;
  const Term term = term_above(jump_over(std::max({next.promised, held.tail.term, known})), self);
  auto [entry, behind] = log::view_entry(held.tail, alone, term);
  // A blank line follows, so that no old entry continues the chain there.
  entry.resize(entry.size() + log::kHeaderBytes);
  if (behind.end + log::kHeaderBytes > next.trim.end + region.geometry().ring_bytes) {
    return fail(Code::no_space, "the ring is full to the last byte, so that no view fits");
  }
  if (trial == Trial::yes) return next.recovered;
  region.store_ring(held.tail.end, entry.data(), entry.size());
  if (region.persist_ring(next.trim.end, held.tail.end + entry.size() - next.trim.end) !=
          Code::ok ||
      blank(region, behind, next.trim.end + region.geometry().ring_bytes) != Code::ok) {
    return fail(Code::io, "the ring cannot be persisted");
  }
  // If this region was recovered before, the position at which it first went on alone is kept. It
  // cannot be found again, because the view of that time may have been trimmed.
  const Position kept = held.before_end.position;
  const bool again = kept.value == 0 || next.recovered.position == kept + 1;
  if (!again) next.recovered = {{}, std::min(held.committed, kept) + 1, kept + 1};
  next.recovered.view = alone.view;
  next.birth = next.region_id = birth;
  next.promised = term;
  next.promise_nonce = nonce;
  next.validated = behind;
  next.committed = behind.position;
  next.applied = std::min(next.applied, held.tail.position);
  next.damaged_through = {};
  const Code code = region.write_superblock(log::encode(next), pmem::Region::Slots::both);
  if (code != Code::ok) return fail(code, "the superblock cannot be written");
  return next.recovered;
}

// Saves the entries after `keep` in the salvage area, because this log goes on without them.
Result<void> put_aside(pmem::Region& region, log::Superblock& superblock, const log::Cursor& keep,
                       Offset end, Term sealed_by) {
  if (end <= keep.end) return {};
  const log::Ring ring(region.ring_data(), region.geometry().ring_bytes);
  SalvageArea area(region);
  const auto kept = area.keep(ring, keep, end, sealed_by);
  if (!kept) return tl::unexpected(kept.error());
  superblock.salvage_bytes += *kept;
  return {};
}

}  // namespace

Result<log::Recovered> recover_alone(pmem::Region& region, const LogIdentity& identity,
                                     ReplicaId self, uint64_t birth, uint64_t nonce, Trial trial,
                                     Term known, Damage damage) {
  const auto held = look_through(region);
  if (!held) return tl::unexpected(held.error());
  if (auto own = expect_own(*held, identity, self); !own) return tl::unexpected(own.error());
  const Position evidence = std::max(held->evidence, held->beyond);
  if (auto sound = expect_sound(*held, evidence); !sound && damage == Damage::refused) {
    return fail(
        Code::damaged,
        sound.error().message +
            ". If all are damaged, start them together, so that peers and archives repair them. If "
            "that fails, keep a copy of the region, and give up its later entries with "
            "--accept-damage");
  }
  const log::Membership& last = held->view.membership;
  // An interrupted recovery may have appended its view, and not yet saved the region id that this
  // view names. It may be repeated.
  if (birth == 0 || !last.electors().has(self) ||
      (!has_place(last, held->superblock) && !by_decree(last, self))) {
    return fail(Code::denied, formatted("replica {} has no vote in the last view that it knows, so "
                                        "it may lack any entry. Recover another survivor",
                                        self));
  }
  auto recovered = go_on_alone(region, *held, birth, nonce, trial, known);
  // The region may remember an earlier recovery, but this one has a loss of its own.
  if (recovered && evidence > held->tail.position) {
    recovered->loss_from = std::min(held->committed, held->tail.position) + 1;
    recovered->position = held->tail.position + 1;
  }
  return recovered;
}

uint64_t entries_at_most(const StandbyBounds& bounds) {
  const uint64_t by_bytes = bounds.bytes / log::entry_bytes(0);
  return bounds.entries == 0 ? by_bytes : std::min(bounds.entries, by_bytes);
}

Result<Takeover> promote_standby(pmem::Region& region, const LogIdentity& identity, ReplicaId self,
                                 uint64_t birth, uint64_t nonce, Trial trial, Term known) {
  auto held = look_through(region);
  if (!held) return tl::unexpected(held.error());
  if (auto own = expect_own(*held, identity, self); !own) return tl::unexpected(own.error());
  // A standby may lack entries that were committed elsewhere, so held->beyond is no sign of damage.
  if (auto sound = expect_sound(*held, held->evidence); !sound) {
    return tl::unexpected(sound.error());
  }
  const log::Membership& before = held->before;
  const bool again = by_decree(held->view.membership, self);
  if (birth == 0 || !before.standbys.has(self) ||
      (!has_place(before, held->superblock) && !again)) {
    return fail(
        Code::denied,
        formatted(
            "replica {} is no standby in the last view that it knows, so there is no limit to what "
            "it lacks. Promote a standby, or recover a voter (caisson member recover)",
            self));
  }
  if (held->superblock.removed_in > held->view.membership.view) {
    return fail(
        Code::denied,
        formatted(
            "replica {} was removed as a standby while it was down, so there is no limit to what "
            "it lacks. Promote another standby, or recover a replica (caisson member recover)",
            self));
  }
  const log::Granted granted = held->superblock.granted;
  if (!again && granted.term > held->tail.term) {
    // No entry of the leader that was granted the ring last has arrived. The entries after that
    // grant may be leftovers of another leader.
    const log::Ring ring(region.ring_data(), region.geometry().ring_bytes);
    const log::Cursor sure = batch_end_at(ring, *held, std::max(granted.behind, held->committed));
    if (trial == Trial::no) {
      auto aside = put_aside(region, held->superblock, sure, held->chained.end, granted.term);
      if (!aside) return tl::unexpected(aside.error());
    }
    held->tail = held->before_end = sure;
  }
  const log::Cursor& end = held->before_end;
  Takeover takeover{{}, {end.term, end.position}, held->beyond, before.standby_bounds};
  const auto recovered = go_on_alone(region, *held, birth, nonce, trial, known);
  if (!recovered) return tl::unexpected(recovered.error());
  takeover.recovered = *recovered;
  return takeover;
}

Result<Position> leave_behind(pmem::Region& region, const LogIdentity& identity, ReplicaId self,
                              Adopted adopted, Term sealed_by, uint64_t birth, Trial trial) {
  const auto held = look_through(region);
  if (!held) return tl::unexpected(held.error());
  if (auto own = expect_own(*held, identity, self); !own) return tl::unexpected(own.error());
  log::Superblock next = held->superblock;
  if (birth == 0) return fail(Code::invalid, "the new region id is 0");
  if (next.trim.position > adopted.through) {
    return fail(Code::trimmed,
                formatted("it has trimmed beyond position {}, where the log went on without it",
                          adopted.through));
  }
  const log::Ring ring(region.ring_data(), region.geometry().ring_bytes);
  // The survivor may never have heard of a term that begins among its uncommitted entries.
  const log::Cursor sure = batch_end_at(ring, *held, adopted.committed);
  const log::Cursor last = batch_end_at(ring, *held, adopted.through);
  const log::Cursor keep = last.term == sure.term ? last : sure;
  // If an interrupted attempt has saved the entries after `keep` already, their absence here is no
  // damage.
  const auto records = read_salvage(region.salvage());
  const bool again = std::any_of(records.begin(), records.end(), [&](const auto& record) {
    return !record.damaged && record.before() == keep;
  });
  if (!again && held->evidence > held->tail.position) {
    return fail(Code::damaged,
                formatted("its log cannot be read beyond position {}, but was good up to {}. Keep "
                          "its directory, because it may hold the only copy of an entry, and start "
                          "the replica with an empty region",
                          held->tail.position, held->evidence));
  }
  if (trial == Trial::yes) return keep.position;
  if (auto aside = put_aside(region, next, keep, held->chained.end, sealed_by); !aside) {
    return tl::unexpected(aside.error());
  }
  blank(region, keep, next.trim.end + ring.bytes());
  next.validated = keep;
  next.committed = std::min(next.committed, keep.position);
  next.applied = std::min(next.applied, next.committed);
  next.birth = next.region_id = birth;
  next.granted = {};
  const Code code = region.write_superblock(log::encode(next), pmem::Region::Slots::both);
  if (code != Code::ok) return fail(code, "the superblock cannot be written");
  return keep.position;
}

}  // namespace caisson::replication
