// SPDX-License-Identifier: BSD-3-Clause
// The part of a replica to whose ring others write. It answers seals and grant requests, validates
// arriving entries, accepts commit marks and follows trims. Runs on every replica, the leader
// included.
#pragma once

#include "caisson/types.hpp"
#include "core/control/messages.hpp"
#include "core/replication/context.hpp"
#include "core/replication/salvage.hpp"

namespace caisson::replication {

class Follower {
 public:
  explicit Follower(Context& context) : c_(context), salvage_(context.region) {}

  // Called after open, and after the promise of a seal is persistent. Ends every grant, makes the
  // ring persistent as it is (P2), and finds its tail again. `whole` scans from the trim point, and
  // looks for damage after the tail (P16). `tail` continues the scan from the known tail.
  enum class Extent : uint8_t { whole, tail };
  [[nodiscard]] Code seal_ring(Extent extent);
  // An entry of the own log is corrupt, so this replica has no vote until a repair (P16). Scans the
  // whole ring again. Call it only while no replica has a grant for this ring.
  [[nodiscard]] Code mark_damaged();
  // Repairs a damaged log from `copies`, if they have what it lacks (R71). Call it only while no
  // replica has a grant for this ring.
  void mend_from(std::span<const LogCopy> copies);
  // A peer remembers entries as committed with this replica's copy. If some of them are missing
  // here, this replica is damaged until a leader has repaired it (P27).
  [[nodiscard]] Code expect_held(const log::Remembered& was);

  // The last revocation failed, so others may still write here. Until a revocation succeeds, this
  // replica answers no seal.
  bool stuck() const { return stuck_; }
  Code stuck_by() const { return stuck_by_; }  // the result of that revocation

  bool damaged() const { return c_.durable.superblock().damaged_through.value != 0; }
  // Each reply gets a new name. A leader asks for a grant under this name, and only the latest one
  // counts (P23).
  control::SealReply seal_reply(Term term, uint64_t nonce, Code code);
  // True until an entry of the leader's own term has joined the chain. Until then, the entries
  // after the start of the grant may be leftovers: a repair may fill a hole with the bytes that
  // were lost, and old entries after the hole then continue the chain (P26).
  bool unsure() const { return granted() && c_.state.tail().term < given_.term; }
  // Adds a grant after the own tail to `reply`, so that the candidate need not request one.
  void grant_along(ReplicaId writer, control::SealReply& reply);

  // Grants `writer` the ring after `request.divergence`, after moving the entries there to the
  // salvage area. The caller has checked promise, nonce and sender.
  control::GrantReply answer_grant(ReplicaId writer, const control::GrantRequest& request);

  // Drops the log up to `request.base` and continues after it (R26). The caller has checked
  // promise, nonce and sender. not_yet: the application has installed no state that covers the
  // base.
  [[nodiscard]] Code rebase(const control::Rebase& request);
  // The application needs a state through here. It finds the later entries in the archive.
  Position state_needed_for(const control::Rebase& request) const;

  // Removes all entries after `keep`. Moves them to the salvage area first (P15), and then blanks
  // the line after `keep`, so that no old entry continues the chain there. damaged: committed
  // entries lie after `keep` (P13).
  [[nodiscard]] Code cut(const log::Cursor& keep, Term sealed_by);

  // The salvage area with the orphans of this replica (R15).
  const SalvageArea& salvaged() const { return salvage_; }
  // Discards a record of the salvage area. not_found · not_yet: this replica's log has the same
  // entries again, and they may still be committed.
  [[nodiscard]] Code discard_orphans(uint64_t id);

  // Appends `founders`, the view that names the regions of a log's founders, to the own ring, as
  // the first entry of `term`. Call it only while no replica has a grant for this ring.
  [[nodiscard]] Code name_founders(const log::Membership& founders, Term term);

  // Validates entries that this replica itself has stored after its tail. damaged: they do not end
  // exactly at `expected`.
  [[nodiscard]] Code resume_at(const log::Cursor& expected);

  bool granted() const { return leader_.value != 0; }
  ReplicaId leader() const { return leader_; }
  // Stops following the leader. Entries that still arrive are ignored.
  void stop() { leader_ = ReplicaId{}; }

  // All entries that the leader has written here are validated and committed.
  bool calm() const {
    const log::Cursor& tail = c_.state.tail();
    return granted() && !unsure() && !damaged() && tail.position == c_.state.committed();
  }

  // Validates entries of the leader, and commits up to its mark. Returns the work done.
  uint32_t poll(uint64_t now_ns);
  // Trims up to the leader's trim point, as far as the application and the readers here allow.
  uint32_t follow_trim();

  // While this replica leads, the last entries of its log may still be in the leader's buffer, and
  // not in the ring. So only committed entries count as progress (P24).
  void set_leading(bool leading) { leading_ = leading; }

  // The part of poll() that a leader needs, too. Updates the applied mark, and persists the cursor
  // when it is due.
  uint32_t note_progress(uint64_t now_ns);
  uint64_t due_ns() const;  // of the next cursor or trim
  using Wait = DurableState::Wait;
  // Persists cursor and marks now.
  [[nodiscard]] Code save_progress(Wait wait = Wait::until_saved);
  // Trims through p, a committed position that is applied here and not held by a reader. again: the
  // trim point is not saved yet, and the call has to be repeated.
  [[nodiscard]] Code trim(Position p, Wait wait = Wait::until_saved);
  // The last position that a leader may trim from this ring. Neither the application nor a reader
  // needs it there (R8).
  Position trimmable() const;
  void publish();

  // As DurableState::save_level().
  [[nodiscard]] Code save_level(uint32_t level) { return c_.durable.save_level(progress(), level); }

 private:
  uint64_t ride_ns() const;
  void let_cursor_ride(uint64_t until_ns);
  DurableState::Progress progress() const;
  void take_place();
  Result<log::Cursor> trim_cursor_at(Position p) const;
  [[nodiscard]] Code note_unreadable_end();
  [[nodiscard]] Code believe_after_restart();
  log::Cursor durable_tail() const;
  [[nodiscard]] Code let_in(const control::GrantRequest& request);
  [[nodiscard]] Code blank_behind(const log::Cursor& tail);
  Result<uint64_t> put_aside(const log::Cursor& keep, Term sealed_by);
  uint32_t validate();
  void accept(const transport::CommitCell& cell);
  // The last batch end that is known to be in the leader's log (P26).
  const log::Cursor& sure_tail() const {
    return unsure() ? granted_behind_ : c_.state.batch_tail();
  }
  void look_again();
  void commit_hinted(Position hinted);
  // Truncates the log to its sure part: the entries that both logs had at the grant, and committed
  // ones.
  [[nodiscard]] Code forget_unsure();
  // Adds the entries after the tail that continue the chain, up to their last batch end. Returns
  // the highest commit mark that they name.
  Position scan_on();
  [[nodiscard]] Code find_all();
  [[nodiscard]] Code look_for_damage(Position evidence);
  void repaired();

  static constexpr uint32_t kEntriesPerPoll = 512;  // for 64 B entries, a turn takes ~20 us at most
  static constexpr uint64_t kBytesPerPoll = uint64_t{1} << 20;
  static constexpr uint64_t kLookAgainNs = 1'000'000;

  Context& c_;
  SalvageArea salvage_;
  ReplicaId leader_;    // holds the grant; 0: none
  Offset chained_end_;  // after the last entry in the chain, batch end or not
  Position trim_to_;
  bool leading_ = false;
  uint64_t answers_ = 0;       // seal replies of this process
  uint64_t answer_ = 0;        // the name of the latest reply
  control::GrantReply given_;  // the answer to the grant request for that reply; answer 0: none yet
  log::Cursor granted_behind_;  // the end of what both logs had at the grant
  // when an entry last joined the chain, or the ring after the grant was last scanned again
  uint64_t looked_ns_ = 0;
  uint64_t unsaved_since_ns_ = 0;  // since when there is progress to save; 0: there is none
  uint64_t rides_until_ns_ = 0;  // the cursor that is being saved waits for entries; 0: it does not
  bool stuck_ = false;
  Code stuck_by_ = Code::ok;
  uint64_t cell_seen_ = 0;  // committed position of the last accepted commit cell
};

}  // namespace caisson::replication
