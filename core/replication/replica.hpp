// SPDX-License-Identifier: BSD-3-Clause
// One replica of one log: its role, elections, appends and deliveries. It does no I/O itself:
// poll(now_ns) and messages drive it, and it acts only through Region, Endpoint and Outbox. One
// thread at a time, except where marked [any thread].
#pragma once

#include <cstdint>
#include <memory>
#include <span>
#include <string>
#include <vector>

#include "caisson/members.hpp"
#include "caisson/reads.hpp"
#include "caisson/status.hpp"
#include "caisson/types.hpp"
#include "core/control/failure_detector.hpp"
#include "core/control/messages.hpp"
#include "core/log/log_state.hpp"
#include "core/replication/replica_options.hpp"
#include "core/replication/salvage.hpp"
#include "core/replication/submission.hpp"
#include "pmem/region.hpp"
#include "transport/fabric.hpp"

namespace caisson::replication {

enum class Role : uint8_t {
  follower,   // follows a leader, or waits for one
  learner,    // has no vote: a learner, joining, or removed
  asking,     // pre-seal: asks whether others suspect the leader, too (P21)
  sealing,    // seal sent, collecting a quorum
  attaching,  // opens the followers' rings; leads once its term-start entry commits
  leader,
  damaged,  // promises, but has no vote until repaired (P16); poisoned, it is silent (R44)
  closed,
};
std::string_view name(Role role);

struct StreamOpening {
  uint64_t client = 0;
  bool resume = false;
  // The last append acknowledged to the client; 0: none, or none that could be lost.
  uint32_t told_incarnation = 0;
  uint64_t told_sequence = 0;
};

// ok: all entries acknowledged at `persisted` or `all` before the call lie at or below `position`,
// which is committed here · no_quorum: no replica proved in time that it leads · timed_out: the
// entries did not arrive here in time · again: the log is full, or too many reads wait · closed.
struct ReadPoint {
  uint64_t tag = 0;
  Code code = Code::ok;
  Position position;
};

struct OpenedStream {
  uint32_t incarnation = 0;
  uint64_t last_sequence = 0;      // appends go on with last_sequence + 1
  std::vector<Apology> apologies;  // not yet taken, oldest first
};

// Progress and findings of the scrubber, which verifies committed entries at rest (R44).
// The entries before the ring. `awaited`: some are lacking, and a reader waits for them.
enum class Past : uint8_t { whole, lacking, awaited };

struct ScrubStatus {
  Position through;       // verified up to here in this round
  uint64_t rounds = 0;    // complete passes over the committed entries
  uint64_t findings = 0;  // corrupt entries
  uint64_t repaired = 0;  // corrupt entries that were repaired from a peer
  Position corrupt;       // the corrupt entry that no peer could repair yet; 0: none
};

struct ReplicaStatus {
  Role role = Role::follower;
  Term term;  // of the leader followed, or led
  Term promised;
  ReplicaId leader;            // 0: unknown
  log::Membership membership;  // in force; its entry may not be committed yet
  Position view_position;      // of that entry
  Marks marks;                 // followers show `committed` as submitted and replicated, too
  Offset tail_end;
  Incarnation incarnation;
  uint64_t birth = 0;  // of this replica's region; see log::Membership
  uint64_t region_id = 0;
  // Its region was recreated under the number of a founder. The place belongs to the first region
  // (P17), so this one has no vote until it is admitted as a new one.
  bool replaced = false;
  // A peer has gone on without this voter, by a takeover or a recovery. It has no vote any more.
  bool given_up = false;
  // Not 0: the leader's log begins after this position. The application has to install a state
  // that covers it (mark_installed) before this replica can follow.
  Position base_wanted;
  // Orphans in the salvage area, until an operator resubmits or discards them (R15).
  struct Waiting {
    uint64_t records = 0;
    uint64_t bytes = 0;
    bool full = false;  // the area is full, so the replica gives no grant
  } orphans;
  uint64_t repairs = 0;    // grants that moved entries to the salvage area
  uint64_t elections = 0;  // that this replica has won
  uint64_t elections_begun = 0;
  uint64_t faults = 0;                                      // 1: this replica is damaged (P16)
  control::Evidence detected_by = control::Evidence::none;  // of the last election it started
  // Its memory is or was poisoned (R44). It has to be replaced by an empty region.
  bool poisoned = false;
  pmem::Poison poison;  // as seen by this process
  // The errno with which its disk has failed; 0: none. It takes part in nothing until a restart.
  int disk_error = 0;
  uint64_t stalls = 0;  // how often it has given up the lead, because its entries got nowhere (R63)
  // A peer has proven that its region went back in time, so it takes part in nothing (P27).
  bool forgot = false;
  // Persistent values of this region, which others may remember.
  log::Remembered persistent;
  // Committed entries that this replica holds and the latest leader's log lacks.
  control::Contradiction contradiction;
  // It cannot revoke the write access of others, and does not vote until that succeeds.
  bool stuck = false;
  Code stuck_by = Code::ok;  // while stuck: the result of the revocation
  ScrubStatus scrub;
  uint32_t format_level = log::kFormatLevelMin;
  // The nodes for which that level waits. A follower knows only the members that are older.
  ReplicaSet format_waits_for;
  bool has_names = false;  // the log has had a named request
};

// The lag of a standby, as its leader knows it. The real lag is never greater.
struct StandbyLag {
  Position held;  // it holds all entries through here
  uint64_t bytes = 0;
  uint64_t entries = 0;
  uint64_t ns = 0;        // UINT64_MAX: it lacks entries of an earlier leader
  bool at_bound = false;  // appends wait for it, or are refused
};

// How a leader sees one of its followers.
struct PeerStatus {
  ReplicaId id;
  bool attached = false;  // it takes this leader's writes
  bool in_sync = false;   // it takes each write at once; false: it is being caught up
  bool suspected = false;
  bool slow = false;        // alive, attached, and far behind for long
  Code refused = Code::ok;  // why not attached; damaged: poisoned (R44)
  Offset validated_end;     // as it published in this term
  // Where the last catch-up began, and how far the log has been written to it.
  Offset caught_from;
  Offset written_end;
  bool standby = false;
  StandbyLag lag{};                        // of a standby
  control::Contradiction contradiction{};  // it holds what this leader's log lacks
  Offset persisted_end{};
  bool new_region = false;  // it runs with a region that the view does not name
  Position free_through{};  // as far as it is concerned, the ring may be trimmed through here
};

struct Claim {
  std::byte* payload = nullptr;
  uint32_t payload_bytes = 0;
  uint64_t number = 0;
};

class Replica {
 public:
  // Recovers: reads the superblock, ends every old grant (H9), scans the ring. Saves the
  // incarnation, and damage if it finds any. Code::amnesia: no superblock is left, or the region
  // went back in time (P27) · damaged (of the superblock, or the memory is poisoned),
  // wrong_cluster, wrong_version, io.
  static Result<std::unique_ptr<Replica>> open(const ReplicaOptions& options, pmem::Region& region,
                                               transport::Endpoint& endpoint,
                                               control::FailureDetector& detector,
                                               control::Outbox& outbox, uint64_t now_ns);
  virtual ~Replica() = default;

  // One turn: completions, validation, commit, delivery, elections. Returns 0 if it did nothing.
  virtual uint32_t poll(uint64_t now_ns) = 0;
  virtual void on_message(ReplicaId from, const control::Message& message, uint64_t now_ns) = 0;

  // ---- Appending (leader) ----

  // A Resolution follows for what is taken. A retry of a known identity is taken, too, and resolves
  // to the original position; so does a request whose name the log remembers. Refusals: again ·
  // not_leader · closed · held: a standby is at its bound, and standby_refuses · too_large: also a
  // batch of more than stream_window / 4 entries, or a quarter of the ring · wrong_view ·
  // stale_stream · broken_stream · aged_out · identity_reused. Those of a name: no_space: the table
  // of names is full. A batch is taken whole or not at all, unless it is a retry.
  [[nodiscard]] virtual Taken submit(const Submission& submission) = 0;
  // So many entries of one stream, from `next` on, are certain to be taken as singles of at most
  // `payload_bytes` each. This holds until another entry or call changes the replica.
  virtual uint32_t room(const EntryIdentity& next, uint64_t payload_bytes) const = 0;
  // Posts the taken appends now, not at the next poll. Inline callers use it.
  virtual void flush() = 0;
  // Opens a new incarnation of a client; resolves by tag, then opened_stream() has the result. The
  // session entry durably notes acknowledged appends that the log has lost (R13).
  [[nodiscard]] virtual Code open_stream(const StreamOpening& opening, uint64_t tag) = 0;
  // The client has taken the apologies noted at `through` or before; resolves by tag.
  [[nodiscard]] virtual Code take_apologies(uint64_t client, Position through, uint64_t tag) = 0;
  // The result of the session entry at `session`; 0: of the client's latest one, committed or not.
  virtual OpenedStream opened_stream(uint64_t client, Position session = {}) const = 0;

  // Zero copy: room for one payload in our own ring. At most one claim is open; while it is, every
  // append is answered `again`. The address is valid until abandon, claim timeout or step-down;
  // later stores go to scratch memory (P1). After submit() the bytes belong to the log: a later
  // store is the caller's error, and damages the entry.
  virtual Result<Claim> claim(uint32_t payload_bytes, uint64_t now_ns) = 0;
  // Only the size of the one payload counts (<= claimed). fenced: the claim has ended. again:
  // too many entries of this client are uncommitted; the claim stays open.
  [[nodiscard]] virtual Code submit_claim(const Claim& claim, const Submission& submission) = 0;
  virtual void abandon_claim(const Claim& claim) = 0;

  // Takes resolved appends, in position order within each level. Returns how many of `out` it
  // has filled.
  virtual size_t take_resolutions(std::span<Resolution> out) = 0;

  // ---- Linearizable reads (any replica) ----

  // not_yet: a ReadPoint with this tag follows. Any other code is the answer.
  [[nodiscard]] virtual ReadPoint read_point(ReadPath path, uint64_t tag, uint64_t timeout_ns,
                                             uint64_t now_ns) = 0;
  virtual size_t take_read_points(std::span<ReadPoint> out) = 0;

  // ---- Members (leader) ----

  // ok: taken, and complete once status().membership is settled and shows it. Later leaders
  // continue the change, unless this one loses its term before the first step has committed. A
  // repeated request changes nothing. again: another change is under way. not_found: a replica to
  // add has sent no Hello. exists: a future learner has a vote, or is joining. not_yet: a future
  // standby is behind its bounds. wrong_view, not_leader; invalid: too few voters would be left, or
  // a standby is no learner. unsupported, held: see Log::change_members().
  [[nodiscard]] virtual Code change_members(const MemberChange& change) = 0;
  // The log has no owner from the next view on, until one declares itself again.
  virtual void give_up_owner() = 0;
  // Stops taking appends (`again`), and hands the lead to the voter `to` once it holds all taken
  // entries. no_quorum: it is not up to date, or is suspected. If this replica still leads after
  // four times retry_ns, nothing has changed.
  [[nodiscard]] virtual Code hand_over(ReplicaId to, uint64_t now_ns) = 0;
  // The followers, at most out.size(), and none unless this replica leads. Returns their number.
  virtual size_t peers(std::span<PeerStatus> out) const = 0;

  // Leader only: trims through p (R8). held: `holder` still needs entries at or below p.
  // again: the trim is under way. On a log with archives, it is a time mark, and the leader asks
  // the followers for their holds first.
  [[nodiscard]] virtual Code trim(Position p, ReplicaId* holder) = 0;
  // Leader only: brings trimmable() up to date. again: the followers are being asked.
  [[nodiscard]] virtual Code ask_for_holds() = 0;
  // The highest position that trim() would take now; 0 unless this replica leads.
  virtual Position trimmable() = 0;

  // ---- Following and reading ----
  virtual void mark_applied(Position p) = 0;
  // The application has a state from elsewhere that covers all entries up to p, so this replica may
  // continue with a log that begins after p (R26).
  virtual void mark_installed(Position p) = 0;
  // True: the application marks nothing as applied, until a trouble of its own has ended (R70).
  virtual void set_application_stalled(bool stalled) = 0;
  // A reader's hold: while it is set, nothing above p is trimmed here. Position max: no hold.
  virtual void set_reader_hold(Position p) = 0;
  // Only with ReplicaOptions::archives. The archive has the entries through `archived` durably, or
  // does not need them. Readers need those above `history_hold`, but not in the ring.
  virtual void set_archive(Position archived, Position history_hold, Past past) = 0;
  // For a leader: the limits that the retention of every voter allows (R72).
  virtual log::RetentionLimits retention() const = 0;
  // The salvage area (R15). discard: not_found · not_yet: the log here has these entries again, and
  // they may still be committed.
  virtual const SalvageArea& orphans() const = 0;
  [[nodiscard]] virtual Code discard_orphans(uint64_t id) = 0;
  virtual ReplicaStatus status() const = 0;
  // the term that this replica leads, once its term-start entry is committed; else 0
  virtual Term leading() const = 0;
  // Nothing is under way or awaited: poll() only has to keep up the heartbeat until news arrives.
  virtual bool calm() const = 0;
  // After a poll() without work, on a fabric with sockets: the next one is due after this time, or
  // after a call, a message, news of the endpoint, the end of a flush, or a change of a suspicion.
  virtual uint64_t pause_ns(uint64_t now_ns) = 0;
  // Lets the scrubber of a calm replica do the work of so many turns that were left out.
  virtual void scrub(uint32_t turns, uint64_t now_ns) = 0;
  virtual const log::LogState& log() const = 0;  // committed entries: see its [any thread] part

  // Takes `peers`, `far` and `stretch` from `now`.
  virtual void set_peers(const ReplicaOptions& now) = 0;
  // Takes the retention and the pace of time marks, and forgets the limits that peers have told.
  virtual void set_retention(const ReplicaOptions& now) = 0;

  // Stops leading, ends unresolved appends as `closed` or `indefinite`, persists the cursor.
  virtual void close(uint64_t now_ns) = 0;
  // After close(), if the node lives on: no peer counts this region, or follows it, any more.
  virtual void leave() = 0;
};

// Turns a new region into replica `self` of a new log. Entry 1 is the first view, with `voters`
// (R24). Called once, when the cluster is created (P17).
[[nodiscard]] Code create_replica(pmem::Region& region, const LogIdentity& identity, ReplicaId self,
                                  ReplicaSet voters, log::QuorumSystem quorum = {});

// Turns a new region into an empty one that may be admitted to a log as `self`. `birth`: random,
// not 0; no other region that is or was replica `self` has it (P17).
[[nodiscard]] Code create_joiner(pmem::Region& region, const LogIdentity& identity, ReplicaId self,
                                 uint64_t birth);

}  // namespace caisson::replication
