// SPDX-License-Identifier: BSD-3-Clause
#include "core/replication/follower.hpp"

#include <algorithm>
#include <array>
#include <cstring>

#include "base/invariant.hpp"
#include "core/log/view_entry.hpp"
#include "core/replication/history.hpp"
#include "core/replication/hole_filler.hpp"

namespace caisson::replication {

Code Follower::seal_ring(Extent extent) {
  CAISSON_INVARIANT(!leading_, "a leader steps down before its ring is sealed (P1)");
  // The leader may have overwritten entries after the start of its grant after this replica had
  // read them, and counted the new bytes. So forget these entries, and scan them again below. This
  // comes before the revocation, because stop() ends unsure(), and a failed revocation is tried
  // again.
  if (unsure()) {
    if (const Code code = forget_unsure(); code != Code::ok) return code;
  }
  stop();
  const Code revoked = c_.endpoint.revoke_all();
  stuck_ = revoked != Code::ok;
  if (stuck_) return stuck_by_ = revoked;
  if (extent == Extent::whole) {
    if (const Code code = find_all(); code != Code::ok) return code;
  } else {
    commit_hinted(std::max(scan_on(), c_.durable.superblock().committed));
  }
  publish();
  return Code::ok;
}

Code Follower::mark_damaged() {
  CAISSON_INVARIANT(!granted(), "a replica is marked as damaged only while no writer has a grant");
  if (const Code code = c_.durable.save_damage(c_.state.tail().position); code != Code::ok) {
    return code;
  }
  return seal_ring(Extent::whole);
}

// The scan judges the result by P16, as after a start.
void Follower::mend_from(std::span<const LogCopy> copies) {
  CAISSON_INVARIANT(!granted() && !leading_,
                    "holes are filled only while nobody writes to the ring (P4)");
  if (!damaged() || stuck_ || !fill_holes(c_, copies)) return;
  answer_ = 0;  // the last seal reply has described another ring (P23)
  given_ = {};
  const Position hinted = scan_on();
  if (believe_after_restart() != Code::ok || look_for_damage({}) != Code::ok) return;
  commit_hinted(std::max(hinted, c_.durable.superblock().committed));
  publish();
}

Code Follower::expect_held(const log::Remembered& was) {
  const log::Superblock& superblock = c_.durable.superblock();
  const Position held = std::max(c_.state.batch_tail().position, superblock.damaged_through);
  const bool ours = was.region_id == superblock.region_id;
  if (!ours || was.committed <= held || !c_.elector()) return Code::ok;
  return c_.durable.save_damage(was.committed);
}

Code Follower::forget_unsure() {
  log::Cursor keep = granted_behind_;
  if (c_.state.committed() > keep.position) {
    const auto committed = c_.state.cursor_at(c_.state.committed());
    if (!committed.has_value()) return find_all();
    keep = *committed;
  }
  // A scan that has met damage since the grant may have ended before its start.
  if (keep.position <= c_.state.tail().position) c_.state.truncate(keep);
  return Code::ok;
}

Position Follower::scan_on() {
  const log::Scan found = c_.state.take_on();
  chained_end_ = c_.state.tail().end;
  if (c_.state.tail() != c_.state.batch_tail()) c_.state.truncate(c_.state.batch_tail());
  return found.hinted;
}

Code Follower::find_all() {
  const log::Superblock& superblock = c_.durable.superblock();
  const Position known = c_.state.committed();
  c_.state.reset(superblock.trim, {superblock.view_position, superblock.membership});
  const Position hinted = scan_on();
  if (const Code code = believe_after_restart(); code != Code::ok) return code;
  if (const Code code = look_for_damage(known); code != Code::ok) return code;
  commit_hinted(std::max({hinted, superblock.committed, known}));
  return Code::ok;
}

// A bad sector at the end of the chain may have held acknowledged entries. The next write heals it,
// so the damage is saved first.
Code Follower::note_unreadable_end() {
  const log::EntryHeader next = log::load_header(c_.state.ring().at(chained_end_));
  const bool placed = log::header_sound(next) && next.offset_line == log::offset_line(chained_end_);
  const Position lost = c_.state.batch_tail().position + 1;
  const bool hidden =
      c_.region.unreadable(chained_end_, log::entry_bytes(placed ? next.payload_bytes : 0));
  return hidden && c_.durable.superblock().damaged_through < lost ? c_.durable.save_damage(lost)
                                                                  : Code::ok;
}

// A disk may show bytes that an earlier process has failed to flush. So the entries after the saved
// cursor, and the line that ends them, are written again before anything relies on them.
Code Follower::believe_after_restart() {
  if (const Code code = note_unreadable_end(); code != Code::ok) return code;
  const Offset from = std::min(c_.durable.superblock().validated.end, chained_end_);
  const Offset end = std::min(chained_end_ + log::kHeaderBytes, c_.state.window_end());
  return c_.region.write_again(from, end - from);
}

// Saves whether this replica is damaged, which means that its log ends before a position up to
// which it was once valid. `evidence` is such a position.
Code Follower::look_for_damage(Position evidence) {
  const log::Superblock& superblock = c_.durable.superblock();
  const log::Cursor& tail = c_.state.batch_tail();
  evidence = std::max(evidence, superblock.damaged_through);
  // Valid headers after a break show damage only at a voter. A replica without a vote may lack any
  // number of entries, and already have later ones.
  if (c_.elector()) {
    evidence =
        std::max(evidence, log::committed_beyond(c_.state.ring(), tail, c_.state.window_end()));
  }
  // All entries up to the persisted cursor were valid once.
  evidence = std::max(evidence, superblock.validated.position);
  if (evidence <= tail.position) evidence = Position{0};
  if (evidence == superblock.damaged_through) return Code::ok;
  return c_.durable.save_damage(evidence);
}

void Follower::repaired() {
  if (unsure() || c_.state.batch_tail().position < c_.durable.superblock().damaged_through) return;
  // The repaired entries become persistent before the damage mark is removed. If that fails, this
  // replica only stays without a vote until the next attempt.
  if (c_.durable.save_repair(progress()) == Code::ok) publish();
}

void Follower::commit_hinted(Position hinted) {
  const Position p = std::min(hinted, c_.state.batch_tail().position);
  if (p <= c_.state.committed()) return;
  if (const auto cursor = c_.state.cursor_at(p); cursor.has_value()) {
    c_.state.commit(p, cursor->end);
  }
}

control::SealReply Follower::seal_reply(Term term, uint64_t nonce, Code code) {
  const log::Superblock& superblock = c_.durable.superblock();
  control::SealReply reply;
  reply.term = term;
  reply.nonce = nonce;
  reply.code = code;
  reply.promised = superblock.promised;
  reply.incarnation = superblock.incarnation;
  reply.persistence = c_.region.persistence();
  reply.archives = c_.options.archives;
  reply.without_application = !c_.options.has_application;
  reply.retention = c_.options.retention;
  reply.formats = c_.formats();
  if (code == Code::fenced) return reply;
  CAISSON_INVARIANT(term == superblock.promised, "a seal is answered only under its promise (P2)");
  CAISSON_INVARIANT(!granted(), "a seal is answered only after the last grant has ended (P2)");
  answer_ = superblock.incarnation.value << 32 | ++answers_;
  given_ = {};
  reply.answer = answer_;
  History history = history_of(c_.state);
  reply.tail = history.tail;
  reply.trim = history.trim;
  reply.epochs = std::move(history.epochs);
  reply.committed = c_.state.committed();
  reply.birth = c_.birth();
  reply.region_id = superblock.region_id;
  reply.view = c_.state.view_at(reply.tail.position);
  return reply;
}

// Copies all entries after `keep` to the salvage area. Returns how many bytes were ever moved
// there.
Result<uint64_t> Follower::put_aside(const log::Cursor& keep, Term sealed_by) {
  const Offset end = std::max(chained_end_, c_.state.tail().end);
  // A leader that stops often leaves a time mark behind, on which no operator has to decide.
  log::Cursor marks = keep;
  while (marks.end < end) {
    const log::Step next = log::step(c_.state.ring(), marks, end);
    if (next.reason != log::Break::none ||
        !log::time_mark_of(next.header, log::payload(c_.state.ring(), marks.end, next.header)))
      break;
    marks = next.next;
  }
  const auto kept = salvage_.keep(c_.state.ring(), marks.end == end ? marks : keep, end, sealed_by);
  if (!kept.has_value()) return kept;
  return c_.durable.superblock().salvage_bytes + *kept;
}

Code Follower::cut(const log::Cursor& keep, Term sealed_by) {
  CAISSON_INVARIANT(!granted() && !leading_,
                    "entries are cut off only while nobody writes to the ring (P4)");
  if (keep.position < c_.state.committed()) return Code::damaged;
  if (std::max(chained_end_, c_.state.tail().end) > keep.end) {
    const auto aside = put_aside(keep, sealed_by);
    if (!aside.has_value()) return aside.error().code;
    if (const Code code = c_.durable.save_divergence(keep, *aside); code != Code::ok) return code;
  }
  c_.state.truncate(keep);
  chained_end_ = keep.end;
  return blank_behind(keep);
}

Code Follower::discard_orphans(uint64_t id) {
  const SalvageRecord* const record = salvage_.find(id);
  if (record == nullptr) return Code::not_found;
  const Offset at{record->slot.offset};
  const bool undecided = !record->damaged && c_.state.tail().end > c_.state.committed_end() &&
                         at >= c_.state.trim_cursor().end && at < c_.state.tail().end &&
                         record->end() > c_.state.committed_end() &&
                         std::memcmp(c_.state.ring().at(at), record->bytes.data(),
                                     std::min(record->bytes.size(), log::kHeaderBytes)) == 0;
  return undecided ? Code::not_yet : salvage_.discard(id);
}

// Blanks the line after `tail`, so that no old entry continues the chain there.
Code Follower::blank_behind(const log::Cursor& tail) {
  CAISSON_INVARIANT(tail.position >= c_.state.tail().position,
                    "no entry of the log is blanked (P15)");
  // In a full ring, the oldest entry that is still held begins right after the tail, and stays.
  if (tail.end + log::kHeaderBytes > c_.state.window_end()) return Code::ok;
  // On a disk this saves a flush in each grant.
  if (c_.region.persistence() == Persistence::disk &&
      !log::header_sound(log::load_header(c_.state.ring().at(tail.end)))) {
    return c_.region.persist_stores();
  }
  constexpr std::array<std::byte, log::kHeaderBytes> kBlank{};
  c_.region.store_ring(tail.end, kBlank.data(), kBlank.size());
  return c_.region.persist_ring(tail.end, kBlank.size());
}

Code Follower::name_founders(const log::Membership& founders, Term term) {
  CAISSON_INVARIANT(!granted() && term == c_.durable.superblock().promised,
                    "only the winner of the promised term names the founders (P17)");
  const log::Cursor tail = c_.state.tail();
  const auto [bytes, behind] = log::view_entry(tail, founders, term, false);
  if (behind.end > c_.state.window_end()) return Code::no_space;
  c_.region.store_ring(tail.end, bytes.data(), bytes.size());
  Code code = c_.region.persist_ring(tail.end, bytes.size());
  if (code == Code::ok) code = blank_behind(behind);
  return code == Code::ok ? resume_at(behind) : code;
}

Code Follower::resume_at(const log::Cursor& expected) {
  CAISSON_INVARIANT(!granted(),
                    "a replica stores entries itself only while no writer has a grant (P4)");
  Position hinted;
  while (c_.state.tail().position < expected.position) {
    const log::Step next = log::step(c_.state.ring(), c_.state.tail(), expected.end);
    if (next.reason != log::Break::none) return Code::damaged;
    hinted = std::max(hinted, log::commit_hint(next.header));
    c_.state.extend(next.header, next.next, next.payload_crc);
  }
  chained_end_ = c_.state.tail().end;
  if (c_.state.tail() != expected || c_.state.batch_tail() != expected) return Code::damaged;
  commit_hinted(hinted);
  return Code::ok;
}

Code Follower::let_in(const control::GrantRequest& request) {
  CAISSON_INVARIANT(!granted(), "one grant is open at a time (P4)");
  CAISSON_INVARIANT(given_.answer == 0, "a seal reply yields one grant (P23)");
  CAISSON_INVARIANT(request.term == c_.durable.superblock().promised,
                    "only the promised term gets a grant (P3)");
  const log::Cursor& keep = request.divergence;
  const auto own = c_.state.cursor_at(keep.position);
  if (!own.has_value() || *own != keep) return Code::invalid;
  if (const Code code = cut(keep, request.term); code != Code::ok) return code;
  if (!c_.membership().standbys.has(c_.options.self)) return Code::ok;
  return c_.durable.save_grant(request.term, keep.position);
}

void Follower::grant_along(ReplicaId writer, control::SealReply& reply) {
  control::GrantReply given =
      answer_grant(writer, {reply.term, reply.nonce, reply.answer, reply.tail});
  if (given.code == Code::ok) reply.grant = std::move(given.grant);
}

control::GrantReply Follower::answer_grant(ReplicaId writer, const control::GrantRequest& request) {
  const bool given = given_.answer != 0 && request.answer == given_.answer;
  // This request was answered before. The reply was lost, or the request came twice. The grant
  // stands, and no entry is removed again (P23).
  if (given && request.divergence == granted_behind_) return given_;
  control::GrantReply reply;
  reply.term = request.term;
  reply.nonce = request.nonce;
  reply.answer = request.answer;
  reply.birth = c_.birth();
  if (given || request.answer != answer_ || answer_ == 0) {
    reply.code = Code::again;
    return reply;
  }
  if (reply.code = let_in(request); reply.code != Code::ok) return reply;
  auto grant = c_.endpoint.grant(writer, request.term);
  if (!grant.has_value()) {
    reply.code = grant.error().code;
    return reply;
  }
  reply.grant = std::move(*grant);
  given_ = reply;
  leader_ = writer;
  granted_behind_ = request.divergence;
  cell_seen_ = 0;
  publish();
  return reply;
}

Position Follower::state_needed_for(const control::Rebase& request) const {
  if (!c_.options.archives || !request.history_trimmed) return request.base.position;
  return std::min(request.base.position, *request.history_trimmed);
}

Code Follower::rebase(const control::Rebase& request) {
  CAISSON_INVARIANT(!granted() && !leading_,
                    "a log begins anew only while nobody writes to the ring (P4)");
  const bool given = given_.answer != 0 && request.answer == given_.answer;
  if (given || request.answer != answer_ || answer_ == 0) return Code::again;
  const log::Cursor& base = request.base;
  // The next start would refuse a superblock with such a base, or the offsets would overflow.
  const bool possible = base.end.value % log::kEntryAlignBytes == 0 &&
                        std::max(base.end.value, base.position.value) <= log::kNumberMax;
  if (!possible) return Code::invalid;
  if (base.position <= c_.state.trimmed()) return Code::exists;
  // Entries that are known to be committed here, and lie after the base, are never given up (P13).
  if (base.position < c_.state.committed()) return Code::damaged;
  // With auto_apply, delivered entries count as applied, and no state is needed.
  const Position applied = c_.options.auto_apply
                               ? base.position
                               : std::min(base.position, std::max(c_.applied, c_.installed));
  if (applied < state_needed_for(request)) return Code::not_yet;
  // Entries that the leader has trimmed are committed, so they may go here, too. That includes all
  // entries before the base in its own term (P14). Any others go to the salvage area.
  const log::Cursor tail = c_.state.tail();
  const bool in_the_log = tail.term == base.term && tail.position <= base.position;
  uint64_t aside = c_.durable.superblock().salvage_bytes;
  if (const auto keep = c_.state.cursor_at(c_.state.committed()); keep.has_value()) {
    const auto kept = put_aside(in_the_log ? tail : *keep, request.term);
    if (!kept.has_value()) return kept.error().code;
    aside = *kept;
  }
  if (const Code code = c_.durable.save_base(base, request.view, aside, applied);
      code != Code::ok) {
    return code;
  }
  if (request.history_trimmed) c_.state.time_marks().begin_at(base, *request.history_trimmed);
  c_.state.reset(base, request.view);
  c_.applied = applied;
  chained_end_ = base.end;
  if (const Code code = blank_behind(base); code != Code::ok) return code;
  publish();
  return Code::ok;
}

uint32_t Follower::validate() {
  CAISSON_INVARIANT(granted(), "arriving entries count only under a grant (P12)");
  const log::Scan found = c_.state.take_on(kEntriesPerPoll, c_.durable.superblock().promised,
                                           c_.state.tail().end + kBytesPerPoll);
  if (found.entries == 0) return 0;
  chained_end_ = c_.state.tail().end;
  commit_hinted(found.hinted);
  publish();
  return found.entries;
}

void Follower::accept(const transport::CommitCell& cell) {
  CAISSON_INVARIANT(granted() && !leading_,
                    "only a follower with a leader takes a commit cell (P11)");
  if (cell.term != c_.durable.superblock().promised) return;
  trim_to_ = std::max(trim_to_, cell.trim_to);
  if (cell.committed.value == cell_seen_ || cell.committed <= c_.state.committed()) return;
  if (cell.committed > c_.state.batch_tail().position) return;
  // The leader's commit mark is never below its term-start entry, so an entry of an older term at
  // that position is a leftover (P26).
  if (c_.state.term_at(cell.committed) != cell.term) return look_again();
  // The mark counts only if the own entry at that position is the one that the leader means (P11).
  const auto own = c_.state.cursor_at(cell.committed);
  if (!own.has_value() || own->chain != cell.chain) return;
  cell_seen_ = cell.committed.value;
  c_.state.commit(cell.committed, own->end);
}

void Follower::look_again() {
  if (!unsure()) return;
  // If this fails, the next seal tries it again, and stays unanswered until it succeeds.
  (void)forget_unsure();
  validate();
}

uint32_t Follower::poll(uint64_t now_ns) {
  uint32_t work = 0;
  if (granted()) {
    const Position before = c_.state.committed();
    const uint32_t chained = validate();
    work += chained;
    // While appends flow, the leader sends no commit cell that could show leftovers. So the ring is
    // scanned again after some time.
    if (chained != 0 || !unsure()) {
      looked_ns_ = now_ns;
    } else if (now_ns - looked_ns_ >= kLookAgainNs) {
      looked_ns_ = now_ns;
      look_again();
    }
    accept(c_.endpoint.commit_cell(leader_));
    if (damaged()) [[unlikely]]
      repaired();
    if (c_.state.committed() != before) ++work;
  }
  return work + note_progress(now_ns);
}

uint32_t Follower::follow_trim() {
  // During a repair, the saved marks may lie above the commit mark.
  const Position to = std::min({trim_to_, trimmable(), c_.state.committed()});
  return to > c_.state.trimmed() && trim(to, Wait::never) == Code::ok ? 1 : 0;
}

// The cursor that may be persisted now. It is never below the commit mark, because committed
// entries are no leftovers, and a trim may already have gone up to that mark.
log::Cursor Follower::durable_tail() const {
  const auto committed = c_.state.cursor_at(c_.state.committed());
  if (leading_) return committed.has_value() ? *committed : c_.durable.superblock().validated;
  const log::Cursor& sure = sure_tail();
  return committed.has_value() && committed->position > sure.position ? *committed : sure;
}

DurableState::Progress Follower::progress() const {
  return {durable_tail(), c_.state.committed(), c_.applied};
}

Code Follower::save_progress(Wait wait) {
  unsaved_since_ns_ = 0;
  const Code code = c_.durable.save_progress(progress(), wait);
  publish();
  return code;
}

// Once a committed view names this region, saves the region ids of all members. A node whose region
// was recreated finds in the superblocks of its peers that another region has its place (P17).
void Follower::take_place() {
  const log::Superblock& own = c_.durable.superblock();
  const log::ViewRun& view = c_.state.view_at(c_.state.committed());
  if (own.region_id == 0 || view.membership.births[c_.options.self.value] != own.region_id) return;
  // A failure does no harm: the region keeps its id, and the next turn tries again.
  if (c_.durable.save_places(progress(), view.membership) == Code::ok) publish();
}

// On a disk, a cursor is begun so much before it is due, and until then rides with entries.
uint64_t Follower::ride_ns() const {
  return c_.outbox.on_disk() ? c_.options.cursor_persist_idle_ns / 6 : 0;
}

void Follower::let_cursor_ride(uint64_t until_ns) {
  rides_until_ns_ = until_ns;
  c_.region.let_superblock_ride(until_ns != 0);
}

uint32_t Follower::note_progress(uint64_t now_ns) {
  if (rides_until_ns_ != 0 && (now_ns >= rides_until_ns_ || !c_.durable.saving()))
    let_cursor_ride(0);
  if (c_.durable.poll()) {
    publish();
    return 1;
  }
  if (c_.durable.superblock().birth == 0) [[unlikely]]
    take_place();
  if (c_.options.auto_apply) c_.applied = c_.state.committed();
  // The entries that an installed state covers are durably applied.
  if (c_.installed > c_.applied) {
    c_.applied = std::max(c_.applied, std::min(c_.installed, c_.state.committed()));
  }
  const log::Superblock& superblock = c_.durable.superblock();
  const Offset tail_end = leading_ ? c_.state.committed_end() : sure_tail().end;
  const uint64_t ahead =
      tail_end > superblock.validated.end ? tail_end - superblock.validated.end : 0;
  const bool changed =
      ahead > 0 || c_.state.committed() > superblock.committed || c_.applied > superblock.applied;
  if (!changed) unsaved_since_ns_ = 0;
  if (!changed || c_.durable.saving()) return 0;
  if (unsaved_since_ns_ == 0) unsaved_since_ns_ = now_ns;
  const uint64_t due_ns = unsaved_since_ns_ + c_.options.cursor_persist_idle_ns;
  if (ahead < c_.options.cursor_persist_bytes && now_ns < due_ns) {
    if (now_ns < due_ns - ride_ns()) return 0;
    let_cursor_ride(due_ns);
  }
  // If this fails, the progress is saved later. A full device shows at the next seal, which has to
  // write the superblock.
  const Code code = save_progress(Wait::never);
  if (rides_until_ns_ != 0) unsaved_since_ns_ = now_ns;  // the ride must not delay the next cursor
  return code == Code::ok ? 1 : 0;
}

uint64_t Follower::due_ns() const {
  if (c_.durable.saving()) return rides_until_ns_ != 0 ? rides_until_ns_ : UINT64_MAX;
  if (unsaved_since_ns_ != 0)
    return unsaved_since_ns_ + c_.options.cursor_persist_idle_ns - ride_ns();
  const bool waits = c_.applied > c_.durable.superblock().applied ||
                     (!leading_ && std::min(trim_to_, trimmable()) > c_.state.trimmed());
  return waits ? 0 : UINT64_MAX;
}

Position Follower::trimmable() const {
  const log::Superblock& saved = c_.durable.superblock();
  return std::min(c_.replays() ? saved.committed : saved.applied, c_.ring_hold());
}

Result<log::Cursor> Follower::trim_cursor_at(Position p) const {
  auto cursor = c_.state.cursor_at(p);
  if (cursor.has_value()) cursor->term = c_.state.term_at(p);
  return cursor;
}

// The log gives up entries only as far as the saved trim point reaches (P13), and only in a call
// that asks for it. A reader may have begun to hold them while that point was being saved.
Code Follower::trim(Position p, Wait wait) {
  CAISSON_INVARIANT(p <= c_.state.committed(), "only committed entries are trimmed");
  CAISSON_INVARIANT(p <= trimmable(), "no trim passes the application, the archive or a reader");
  const Position& saved = c_.durable.superblock().trim.position;
  Code code = Code::ok;
  // Appends may wait for this room.
  if (p > saved && rides_until_ns_ != 0) {
    let_cursor_ride(0);
    (void)c_.region.superblock_state();
  }
  if (p > saved && wait == Wait::never && c_.durable.saving()) {
    code = Code::again;
  } else if (p > saved) {
    const auto cursor = trim_cursor_at(p);
    if (!cursor.has_value()) return cursor.error().code;
    code = c_.durable.save_trim(*cursor, c_.state.view_at(p), progress(), wait);
    unsaved_since_ns_ = 0;
  }
  if (const Position to = std::min(p, saved); to > c_.state.trimmed()) {
    const auto cursor = to == saved ? c_.durable.superblock().trim : trim_cursor_at(to);
    if (!cursor.has_value()) return cursor.error().code;
    c_.state.trim(*cursor);
    publish();
  }
  return code;
}

void Follower::publish() {
  if (c_.waits_for_disk()) return;
  if (c_.birth() != c_.announced_birth) c_.announce();
  const log::Superblock& superblock = c_.durable.superblock();
  transport::TargetCell cell;
  cell.term = superblock.promised;
  cell.incarnation = superblock.incarnation;
  const log::Cursor& sure = sure_tail();
  cell.validated = sure.position;
  cell.validated_end = sure.end;
  cell.applied = trimmable();
  CAISSON_INVARIANT(c_.state.trim_cursor().position <= superblock.trim.position,
                    "a trim point is persisted before it is published (P13)");
  cell.head = c_.state.trim_cursor().end;
  cell.trimmed = c_.state.trim_cursor().position;
  cell.fault = superblock.damaged_through.value;
  c_.endpoint.publish(cell);
}

}  // namespace caisson::replication
