// SPDX-License-Identifier: BSD-3-Clause
// The leader of one term: it writes entries, fans them out to the followers' rings, counts
// persisted copies, and commits. leader.cpp is the path of every append, and leader_large.cpp
// that of large payloads; leader_peers.cpp attaches followers and catches them up, leader_pace.cpp
// judges whether they keep up, and leader_standby.cpp keeps appends within the bounds of the
// standbys.
#pragma once

#include <algorithm>
#include <array>
#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <unordered_map>
#include <vector>

#include "caisson/types.hpp"
#include "core/control/messages.hpp"
#include "core/replication/append_queue.hpp"
#include "core/replication/context.hpp"
#include "core/replication/follower.hpp"
#include "core/replication/follower_state.hpp"
#include "core/replication/leader_constants.hpp"
#include "core/replication/mender.hpp"
#include "core/replication/milestones.hpp"

namespace caisson::replication {

// One entry of a Submission.
struct SingleAppend {
  EntryIdentity identity;
  Payload payload;
  Durability level;
  uint64_t tag;
  View view;
  bool batch_end = true;  // false: commits only with the next one
  bool resolves = true;
};

class Leader : private LeaderConstants {
 public:
  Leader(Context& context, Follower& follower, Mender& mender);

  // Begins to lead. The own log is the adopted one, and persistent up to its tail. start() appends
  // the term-start entry later.
  void begin(Term term, uint64_t nonce, uint64_t now_ns);
  // The adopted log came from `from`, which is attached already at the tail of that log.
  void take_over(ReplicaId from, const control::SealReply& reply, uint64_t now_ns);
  // Appends the term-start entry, once a quorum is attached. Entries commit only with it or behind
  // it (H6).
  [[nodiscard]] Code start();
  // Stops counting copies, detaches all followers and withdraws claims (P1). Writes staged entries
  // to the own ring, where the next leader's repair finds and salvages them. If a part of the own
  // log is corrupt and no peer could repair it, this replica loses its vote (P16).
  void step_down();

  bool active() const { return active_; }
  bool serving() const { return active_ && committed_cursor_.term == term_; }
  Term term() const { return term_; }

  // ---- Appending; see Replica ----
  [[nodiscard]] Taken submit(const Submission& submission);
  [[nodiscard]] Taken submit_now(const Submission& submission, uint64_t now_ns);
  uint32_t room(const EntryIdentity& next, uint64_t payload_bytes) const;
  ReplicaSet without_names() const;  // see ReplicaStatus
  bool heeds(ReplicaId from, const control::Message& message) const;
  [[nodiscard]] Code open_stream(const StreamOpening& opening, uint64_t tag);
  [[nodiscard]] Code take_apologies(uint64_t client, Position through, uint64_t tag);
  Result<Claim> claim(uint32_t payload_bytes, uint64_t now_ns);
  [[nodiscard]] Code submit_claim(const Claim& claim, const Submission& submission);
  void abandon_claim(const Claim& claim);
  Position trimmable();
  [[nodiscard]] Code trim(Position p, ReplicaId* held_by);
  void flush();
  size_t take(std::span<Resolution> out) {
    if (answers_.empty()) [[likely]]
      return queue_.take(out, marks_, term_, UINT32_MAX);
    const size_t count = queue_.take(out, marks_, term_, 1);
    answer_repeats(out.first(count));
    return count;
  }
  AppendQueue& queue() { return queue_; }
  Position replicated() const { return replicated_; }

  // ---- Views; leader_views.cpp, see Replica ----
  [[nodiscard]] Code change_members(const MemberChange& change);
  [[nodiscard]] Code hand_over(ReplicaId to, uint64_t now_ns);

  // ---- Reads; leader_reads.cpp ----
  // ok: this replica still leads, and all entries acknowledged before the call lie at or below the
  // position.
  ReadPoint prove() const;
  [[nodiscard]] Code append_noop();

  // Returns work done.
  uint32_t poll(uint64_t now_ns);

  // ---- Followers ----
  void on_seal_reply(ReplicaId from, const control::SealReply& reply, uint64_t now_ns);
  void on_grant_reply(ReplicaId from, const control::GrantReply& reply, uint64_t now_ns);
  void on_hello(ReplicaId from, const control::Hello& hello, uint64_t now_ns);
  ReplicaSet attached() const;  // this replica included
  // Each replica of `set` has persisted all entries that were handed to the fabric.
  bool held_by(ReplicaSet set) const;
  size_t peers(std::span<PeerStatus> out) const;
  bool attached(ReplicaId id) const { return peers_[id.value].phase == Phase::attached; }
  // For quorum_patience_ns, no entry has committed, and no commit quorum was alive (R20).
  bool quorum_lost(uint64_t now_ns) const;
  // All entries are committed. All live followers have validated them and know the commit mark.
  bool calm() const;

 private:
  using Phase = FollowerPhase;
  using Peer = FollowerState;
  struct Record {  // the end of a batch that was handed to the fabric as a whole
    Offset end;
    Position position;
    uint32_t chain;
  };

  // leader.cpp
  Record& record(uint64_t number) { return records_[number & (records_.size() - 1)]; }
  // These three are inlined into their callers, so that a header stays in registers. Reading it
  // from memory in larger pieces than it was written in would wait for the store buffer.
  [[gnu::always_inline]] void write_entry(log::EntryHeader& header,
                                          std::span<const std::byte> payload);
  [[gnu::always_inline]] log::EntryHeader next_header(log::Kind kind, size_t payload_bytes,
                                                      bool batch_end) const;
  [[gnu::always_inline]] void join(const log::EntryHeader& header, uint32_t payload_crc);
  // Appends entries of the engine itself, as one batch. again: a batch or claim is open, or there
  // is no room.
  [[nodiscard]] Code append_own(log::Kind kind, std::span<const std::span<const std::byte>> parts);
  [[nodiscard]] Code append_own(log::Kind kind, std::span<const std::byte> payload) {
    return append_own(kind, std::span(&payload, 1));
  }
  void fan(std::span<const std::byte> entries);
  void fan_staging();
  bool room_for(Offset end, uint64_t headroom);
  Code admit(uint64_t payload_bytes, uint32_t entries);
  Code admit_end(Offset end, uint32_t entries);
  void refresh_limit();
  uint32_t batch_max() const { return std::max(1u, c_.options.stream_window / 4); }
  static SingleAppend append_of(const Submission& submission, uint32_t index);
  [[nodiscard]] Code submit_one(const SingleAppend& append);
  uint32_t submit_run(const Submission& submission, uint32_t from);
  Taken submit_batch(const Submission& batch);
  [[nodiscard]] Code admit_batch(uint64_t client, uint32_t count, uint64_t payload_bytes);
  Code recognise(const SingleAppend& append, Code refusal);
  Code repeat(const SingleAppend& append);
  bool window_open(uint64_t client, uint32_t entries) const;
  [[nodiscard]] Code begin_run(const SingleAppend& append);
  bool continues_run(const SingleAppend& append, uint64_t payload_max) const;
  [[gnu::always_inline]] void write_run(const Payloads& payloads, bool each_ends, bool last_ends);
  void enqueue(const SingleAppend& append);
  void append_for(uint64_t client, log::EntryHeader header, std::span<const std::byte> payload,
                  uint64_t tag);
  uint32_t reap(uint64_t now_ns);
  void advance();
  Offset reached_by(ReplicaSet set, uint32_t count, Offset Peer::*mark, Offset own) const;
  Offset reached_by_quorum(Offset Peer::*mark, Offset own) const;
  uint32_t tell_commit(uint64_t now_ns);
  bool expire_claim(uint64_t now_ns);

  // leader_peers.cpp
  uint32_t tend(uint64_t now_ns);
  void excuse(uint64_t gap_ns, uint64_t now_ns);
  uint32_t tend(ReplicaId id, Peer& peer, uint64_t now_ns);
  Term read_cell(ReplicaId id, Peer& peer);
  uint32_t catch_up(ReplicaId id, Peer& peer, uint64_t now_ns);
  Offset vouch(Peer& peer, Offset end, uint64_t now_ns);
  bool mend(const log::Cursor& at, uint64_t now_ns);
  void allow_catch_up(uint64_t now_ns);
  void unseal(ReplicaId id, Peer& peer, uint64_t now_ns);
  void open(ReplicaId id, Peer& peer, const transport::Grant& grant, uint64_t now_ns);
  void opened(ReplicaId id, Peer& peer, uint64_t now_ns);
  void refused(ReplicaId id, Peer& peer, uint64_t now_ns);
  void ask_grant(ReplicaId id, Peer& peer, uint64_t now_ns);
  Offset room_of(const Peer& peer) const;
  void rebase(ReplicaId id, Peer& peer, uint64_t now_ns);
  Term grant_along(ReplicaId id) const;

  // leader_names.cpp
  [[nodiscard]] Code submit_named(const SingleAppend& append, std::string_view name);
  uint64_t headroom(bool with_names) const;
  Code expect_names_readable() const;
  std::optional<Token> answer_at(Position at, std::string_view name);
  Code retry_named(const SingleAppend& append, std::string_view name, uint32_t crc);
  Code write_first(const SingleAppend& append, std::string_view name);
  void write_request(log::Kind kind, const SingleAppend& s, std::span<const std::byte> payload);
  void answer_repeats(std::span<Resolution> resolved);

  // leader_pace.cpp
  void keep_in_step(ReplicaId id, Peer& peer, uint64_t now_ns);
  void judge_pace(ReplicaId id, Peer& peer, uint64_t now_ns);
  bool limits_appends(ReplicaId id, const Peer& peer) const;
  bool in_the_way(ReplicaId id, const Peer& peer);
  bool may_demote(ReplicaId id) const;
  void demote(ReplicaId id);

  // leader_standby.cpp
  Milestone held_by(const Peer& peer) const;
  bool overdue(const Milestone& held) const;
  Offset standby_end() const;
  bool standbys_allow(Offset end, uint32_t entries) const;
  [[nodiscard]] Code ask_standbys(Offset end, uint32_t entries) const;
  void follow_standbys();
  void watch_standbys(uint64_t now_ns);
  bool keeps_up(ReplicaId id) const;
  StandbyLag lag_of(const Peer& peer) const;

  // leader_large.cpp
  // Writes the header of an entry whose payload has been placed already.
  void finish(log::EntryHeader& header, uint32_t payload_crc);
  void write_large_entry(log::EntryHeader header, std::span<const std::byte> payload);
  void write_large_in_run(std::span<const std::byte> payload, bool batch_end);
  uint32_t stream_out(Offset at, std::span<const std::byte> payload);

  // leader_trim.cpp
  uint64_t checkpoint_bytes_max() const { return c_.state.ring().bytes() / 16; }
  [[nodiscard]] Code write_checkpoint();
  struct Holder {
    ReplicaId id;
    Position applied;
  };
  Holder holder() const;
  Code trim_through(Position p);
  uint32_t trim_as_wished();

  // leader_views.cpp
  void follow_view();
  [[nodiscard]] Code append_view(log::Membership next);
  [[nodiscard]] Code put_view(const log::Membership& next);
  [[nodiscard]] Code expect_memory_lost(ReplicaSet replicas) const;
  uint32_t advance_view();
  uint32_t name_regions();
  bool caught_up(ReplicaSet joining) const;
  void release_departed(uint64_t now_ns);
  // The view that removes this replica is committed, so another replica has to lead.
  bool dismissed() const;
  uint32_t retire(uint64_t now_ns);
  void appoint(ReplicaId successor, uint64_t now_ns);
  uint32_t pass_on(uint64_t now_ns);

  Context& c_;
  Follower& follower_;
  Mender& mender_;
  AppendQueue queue_;
  alignas(kCacheLineBytes) std::byte staging_[kStagingBytes];
  std::vector<Record> records_;  // there are at most as many batches as outstanding appends
  uint64_t headroom_bytes_ = 0;
  const uint64_t run_payload_max_;  // longer payloads are not staged

  bool active_ = false;
  Term term_;
  uint64_t nonce_ = 0;
  size_t staged_ = 0;  // bytes in staging, which belong at fanned_end_
  Offset fanned_end_;  // all bytes below were handed to the fabric
  Offset handed_end_;  // complete_through() was called for all bytes below
  Offset own_placed_;
  Offset own_persisted_;
  Offset limit_;          // appends may go on to here without a new check
  Offset room_end_;       // the same, but without regard to the standbys
  ReplicaSet in_sync_;    // followers in step, which get every fan-out
  ReplicaSet followers_;  // the other members, and those just removed
  // Parts of the view in force that counting needs.
  ReplicaSet voters_;
  ReplicaSet outgoing_;
  uint32_t commit_voters_ = 0;  // the commit quorum of the voters
  uint32_t commit_outgoing_ = 0;
  uint32_t view_ = 0;
  ReplicaSet standbys_;
  StandbyBounds standby_bounds_;
  Position bounds_since_;  // of the view that first named these bounds
  Milestones milestones_;
  uint64_t standby_now_ns_ = 0;
  bool unsettled_ = false;    // the view has to change, or this replica has no vote
  ReplicaSet anew_;           // their last Hello came from a region that the view does not name
  ReplicaSet returning_;      // their lost region leaves, then their new one joins
  ReplicaSet departed_;       // removed; attached until they know it
  uint64_t departed_ns_ = 0;  // when they were removed
  std::array<uint64_t, kReplicaIdMax + 1> births_{};  // region ids from their latest Hello
  ReplicaId successor_;                               // takes over the lead; 0: no hand-over
  ReplicaId last_successor_;
  uint64_t successor_until_ns_ = 0;  // then this leader gives up the hand-over
  bool successor_told_ = false;
  std::array<Peer, kReplicaIdMax + 1> peers_{};
  std::array<transport::Completion, 16> completions_{};  // scratch of reap()
  uint64_t record_head_ = 0, record_tail_ = 0, record_replicated_ = 0;
  log::Cursor committed_cursor_;  // last committed batch end of this term; term 0: none
  Position replicated_;
  LevelMarks marks_;

  // The next `run_left_` entries of a stream, from run_next_ on, need no new checks of the stream,
  // the queue, and this leader's state. Every other operation ends such a run.
  EntryIdentity run_next_;
  uint32_t run_left_ = 0;

  std::unordered_map<uint64_t, Token> answers_;  // by tag: of named requests that are repeated
  uint64_t begun_ns_ = 0;

  bool claim_open_ = false;
  Claim claim_;
  uint64_t claim_deadline_ns_ = 0;

  uint64_t mend_ns_ = 0;             // when a repair of the own log may be tried again
  bool rotten_ = false;              // a corrupt entry here could not be repaired
  uint64_t catch_up_allowance_ = 0;  // bytes
  uint64_t allowed_ns_ = 0;          // when the allowance last grew
  Offset allowed_end_;               // the end of the log at allowed_ns_
  ReplicaId trim_holder_;            // the replica that limited the last trim; 0: none

  Position trim_to_;
  log::CheckpointParts checkpoint_;  // scratch of write_checkpoint()
  Position trim_wish_;  // trims to here once a checkpoint after it is committed; 0: none
  Position told_committed_;
  Position told_trim_;
  ReplicaSet told_;         // the followers that were told both
  uint64_t posted_ns_ = 0;  // when the last fan-out happened
  uint64_t posts_ = 0, posts_seen_ = 0;
  uint64_t tend_ns_ = 0;    // when tend() last looked at every follower
  uint64_t tended_ns_ = 0;  // the time of the look before tend_ns_
  uint64_t alive_ns_ = 0;   // when an entry last committed, or a quorum was last alive
};

}  // namespace caisson::replication
