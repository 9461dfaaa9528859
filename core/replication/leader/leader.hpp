// SPDX-License-Identifier: BSD-3-Clause
// The leader of one term. It is made when a replica has won an election, and ends with the term.
// Each part owns its data, and uses only the parts that are declared above it.
#pragma once

#include <span>
#include <vector>

#include "core/replication/leader/absences.hpp"
#include "core/replication/leader/appends.hpp"
#include "core/replication/leader/attacher.hpp"
#include "core/replication/leader/commit_teller.hpp"
#include "core/replication/leader/history_trimmer.hpp"
#include "core/replication/leader/level_raiser.hpp"
#include "core/replication/leader/named_requests.hpp"
#include "core/replication/leader/pace.hpp"
#include "core/replication/leader/stall_watch.hpp"

namespace caisson::replication {

// A replica keeps this for all its leaders: outcomes that are still due, and memory that is
// allocated early, because page faults would delay a failover.
struct LeaderMemory {
  LeaderMemory(uint32_t outstanding_max, Touch touch)
      : queue(outstanding_max, touch), batches(outstanding_max, touch) {}
  AppendQueue queue;
  PlainArray<BatchEnd> batches;  // there are at most as many as outstanding appends
  Milestones milestones;
  log::CheckpointParts checkpoint;
  uint64_t claims = 0;
};

class Leader {
 public:
  // The own log is the adopted one, and persistent up to its tail.
  Leader(Context& context, Follower& own, Mender& mender, LeaderMemory& memory, Term term,
         uint64_t nonce, uint64_t now_ns);
  Leader(const Leader&) = delete;
  Leader& operator=(const Leader&) = delete;

  // Appends the term-start entry, once a quorum is attached. Entries commit only with it or behind
  // it (H6).
  [[nodiscard]] Code start();
  bool started() const { return started_; }
  // The last call. Detaches all followers and withdraws claims (P1). Writes staged entries to the
  // own ring, where the next leader's repair finds and salvages them. If a part of the own log is
  // corrupt and no peer could repair it, this replica loses its vote (P16).
  void step_down();
  // Returns the work done.
  uint32_t poll(uint64_t now_ns);

  Term term() const { return term_; }
  bool serving() const { return counter_.serving(); }
  // For quorum_patience_ns, no entry has committed, and no commit quorum was alive (R20).
  bool quorum_lost(uint64_t now_ns) const {
    return now_ns - alive_ns_ > c_.among_voters(c_.options.quorum_patience_ns);
  }
  bool stalled() const { return stalls_.stalled(); }
  // All entries are committed. All live followers have validated them and know the commit mark.
  bool calm() const;
  // After a poll() at `now_ns`: the times at which its parts need the next one, even if it is calm.
  std::array<uint64_t, 5> deadlines(uint64_t now_ns) const;

  // ---- See Replica. `now_ns` counts only for a caller that waits. ----
  [[nodiscard]] Taken submit(const Submission& s, uint64_t now_ns) {
    if (appends_.fences(s)) [[unlikely]]
      return {0, Code::fenced};
    if (!s.name.empty()) [[unlikely]]
      return submit_named(s);
    if (s.waits_since_ns == 0) return appends_.submit(s);
    const Taken taken = appends_.submit_now(s, now_ns);
    if (c_.options.commit_idle_ns == 0) teller_.poll(now_ns);  // the next turn may be far away
    return taken;
  }
  [[nodiscard]] Code open_stream(const StreamOpening& opening, uint64_t tag);
  void give_up_owner() { views_.give_up_owner(); }
  void abandon_claim(const Claim& claim) {
    if (writer_.is_open(claim)) writer_.withdraw_claim();
  }
  void flush() { writer_.flush(); }
  [[nodiscard]] Code trim(Position p, ReplicaId* holder) {
    return marker_.archived() ? history_.trim(p, holder) : trimmer_.trim(p, holder);
  }
  [[nodiscard]] Code ask_for_holds() {
    return marker_.archived() ? history_.ask_for_holds() : Code::ok;
  }
  Position trimmable() { return marker_.archived() ? history_.trimmable() : trimmer_.trimmable(); }
  size_t peers(std::span<PeerStatus> out) const;

  // ---- Linearizable reads (R31) ----
  // ok: this replica still leads, and all entries acknowledged before the call lie at or below the
  // position. With a `round` of Endpoint::ask_standings(): before the questions of that round.
  ReadPoint prove(uint64_t round = 0) const;
  [[nodiscard]] Code append_noop();
  [[nodiscard]] Code change_members(const MemberChange& change);

  void on_hello(ReplicaId from, const control::Hello& hello, uint64_t now_ns);
  void on_holds(ReplicaId from, const control::Holds& holds, uint64_t now_ns);

  const Followers& followers() const { return followers_; }
  const CommitCounter& counter() const { return counter_; }
  Appends& appends() { return appends_; }
  const Appends& appends() const { return appends_; }
  HandOver& hand_over() { return hand_over_; }
  Attacher& attacher() { return attacher_; }
  const LevelRaiser& level_raiser() const { return level_raiser_; }

 private:
  Taken submit_named(const Submission& submission);
  uint32_t settle_view(uint64_t now_ns);
  uint32_t look_at_followers(uint64_t now_ns);
  uint32_t look_at_attached(ReplicaId id, uint64_t before_ns, uint64_t now_ns);
  uint64_t next_look_ns(uint64_t now_ns) const;
  void discount_pause(uint64_t gap_ns, uint64_t now_ns);

  Context& c_;
  const Term term_;
  Follower& own_;
  AppendQueue& queue_;
  bool started_ = false;
  uint64_t alive_ns_;  // when an entry last committed, or a quorum was last alive

  Followers followers_;
  CommitCounter counter_;
  StandbyLimit standbys_;
  RingRoom room_;
  Writer writer_;
  Trimmer trimmer_;
  CommitTeller teller_;
  HandOver hand_over_;
  TimeMarker marker_;
  HistoryTrimmer history_;
  Appends appends_;
  NamedRequests names_;
  ViewChanger views_;
  Copier copier_;
  Attacher attacher_;
  Pace pace_;
  Absences absences_;
  StallWatch stalls_;
  LevelRaiser level_raiser_;
};

}  // namespace caisson::replication
