// SPDX-License-Identifier: BSD-3-Clause
// The parts of one replica, and the state by which it decides which of them acts.
#pragma once

#include <algorithm>
#include <optional>
#include <utility>

#include "core/replication/archive_watch.hpp"
#include "core/replication/context.hpp"
#include "core/replication/disk_scrubber.hpp"
#include "core/replication/election.hpp"
#include "core/replication/follower.hpp"
#include "core/replication/leader/leader.hpp"
#include "core/replication/opened_stream.hpp"
#include "core/replication/opening.hpp"
#include "core/replication/reads.hpp"
#include "core/replication/replica.hpp"
#include "core/replication/scrubber.hpp"

namespace caisson::replication {

class ReplicaImpl final : public Replica {
 public:
  ReplicaImpl(const ReplicaOptions& options, const log::Superblock& superblock,
              pmem::Region& region, transport::Endpoint& endpoint,
              control::FailureDetector& detector, control::Outbox& outbox)
      : c_{completed(options, region.geometry().ring_bytes),
           region,
           endpoint,
           detector,
           DiskGate(region, outbox),
           DurableState(region, superblock),
           log::LogState(options.identity,
                         log::Ring(region.ring_data(), region.geometry().ring_bytes),
                         options.streams_max, options.stream_window),
           SplitMix(options.seed),
           superblock.applied},
        opened_(log::remembered_of(superblock)),
        follower_(c_),
        mender_(c_),
        memory_(c_.options.outstanding_max, options.touches_early ? Touch::at_once : Touch::on_use),
        election_(c_, follower_),
        reads_(c_, leader_, follower_),
        scrubber_(c_, mender_) {}

  Code recover(uint64_t now_ns);

  uint32_t poll(uint64_t now_ns) override;
  void on_message(ReplicaId from, const control::Message& message, uint64_t now_ns) override;

  Taken submit(const Submission& s) override {
    if (!leader_) return {0, Code::not_leader};
    return leader_->submit(s, s.waits_since_ns != 0 ? steady(s.waits_since_ns) : 0);
  }
  uint32_t room(const EntryIdentity& next, uint64_t payload_bytes) const override {
    return leader_ ? leader_->appends().room(next, payload_bytes) : 0;
  }
  void flush() override {
    if (leader_) leader_->flush();
  }
  Code open_stream(const StreamOpening& opening, uint64_t tag) override {
    return leader_ ? leader_->open_stream(opening, tag) : Code::not_leader;
  }
  void give_up_owner() override {
    if (leader_) leader_->give_up_owner();
  }
  Code take_apologies(uint64_t client, Position through, uint64_t tag) override {
    return leader_ ? leader_->appends().take_apologies(client, through, tag) : Code::not_leader;
  }
  OpenedStream opened_stream(uint64_t client, Position session) const override {
    return stream_as_opened(c_.state, client, session);
  }
  Result<Claim> claim(uint32_t bytes, uint64_t now_ns) override {
    return leader_ ? leader_->appends().claim(bytes, steady(now_ns))
                   : refused_claim(Code::not_leader);
  }
  Code submit_claim(const Claim& claim, const Submission& s) override {
    return leader_ ? leader_->appends().submit_claim(claim, s) : Code::fenced;
  }
  void abandon_claim(const Claim& claim) override {
    if (leader_) leader_->abandon_claim(claim);
  }
  Code change_members(const MemberChange& change) override {
    return serving() ? leader_->change_members(change) : Code::not_leader;
  }
  Code hand_over(ReplicaId to, uint64_t now_ns) override {
    return serving() ? leader_->hand_over().begin(to, steady(now_ns)) : Code::not_leader;
  }
  size_t peers(std::span<PeerStatus> out) const override {
    return leader_ ? leader_->peers(out) : 0;
  }
  size_t take_resolutions(std::span<Resolution> out) override {
    return leader_ ? memory_.queue.take(out, leader_->counter().marks(), leader_->term())
                   : memory_.queue.take(out, {}, {});
  }
  ReadPoint read_point(ReadPath path, uint64_t tag, uint64_t timeout_ns, uint64_t now_ns) override {
    if (closed_) return {tag, Code::closed, {}};
    if (poisoned()) return {tag, Code::damaged, {}};
    return reads_.begin(path, tag, timeout_ns, steady(now_ns));
  }
  size_t take_read_points(std::span<ReadPoint> out) override { return reads_.take(out); }
  Code trim(Position p, ReplicaId* holder) override {
    return serving() ? leader_->trim(p, holder) : Code::not_leader;
  }
  Code ask_for_holds() override { return serving() ? leader_->ask_for_holds() : Code::not_leader; }
  Position trimmable() override { return serving() ? leader_->trimmable() : Position{}; }

  void mark_applied(Position p) override {
    c_.applied = std::max(c_.applied, std::min(p, c_.state.committed()));
  }
  void mark_installed(Position p) override { c_.installed = std::max(c_.installed, p); }
  void set_application_stalled(bool stalled) override { archive_watch_.note_application(stalled); }
  void set_reader_hold(Position p) override {
    if (p == c_.reader_hold) return;
    c_.reader_hold = p;
    follower_.publish();  // on an idle log, nothing else informs the leader
  }
  void set_archive(Position archived, Position history_hold, Past past) override {
    c_.past = past;
    c_.history_hold = history_hold;
    if (std::exchange(c_.archived, archived) == archived) return;
    archive_watch_.note_hold(archived);
    follower_.publish();
  }
  log::RetentionLimits retention() const override;
  const SalvageArea& orphans() const override { return follower_.salvaged(); }
  Code discard_orphans(uint64_t id) override {
    return closed_ ? Code::closed : follower_.discard_orphans(id);
  }
  ReplicaStatus status() const override;
  Term leading() const override { return serving() ? leader_->term() : Term{0}; }
  bool calm() const override;
  uint64_t pause_ns(uint64_t now_ns) override;
  void scrub(uint32_t turns, uint64_t now_ns) override {
    if (!closed_ && !poisoned() && !c_.waits_for_disk()) scrubber_.make_up(steady(now_ns), turns);
  }
  const log::LogState& log() const override { return c_.state; }
  void set_peers(const ReplicaOptions& now) override;
  void set_retention(const ReplicaOptions& now) override;
  void close(uint64_t now_ns) override;
  void leave() override;

 private:
  void handle(ReplicaId from, const control::PreSeal& m, uint64_t now_ns);
  void handle(ReplicaId from, const control::PreSealReply& m, uint64_t now_ns);
  void handle(ReplicaId from, const control::Seal& m, uint64_t now_ns);
  void handle(ReplicaId from, const control::SealReply& m, uint64_t now_ns);
  void handle(ReplicaId from, const control::GrantRequest& m, uint64_t now_ns);
  void handle(ReplicaId from, const control::GrantReply& m, uint64_t now_ns);
  void handle(ReplicaId from, const control::Hello& said, uint64_t now_ns);
  void handle(ReplicaId from, const control::Fenced& m, uint64_t now_ns);
  void handle(ReplicaId from, const control::Rebase& m, uint64_t now_ns);
  void handle(ReplicaId from, const control::Succeed& m, uint64_t now_ns);
  void handle(ReplicaId from, const control::ReadRequest& m, uint64_t) {
    reads_.on_request(from, m);
  }
  void handle(ReplicaId, const control::ReadReply& m, uint64_t now_ns) {
    reads_.on_reply(m, now_ns);
  }
  void handle(ReplicaId from, const control::Holds& m, uint64_t now_ns) {
    if (!m.free) return c_.outbox.send(from, control::Holds{m.term, m.nonce, c_.history_free()});
    if (leader_) leader_->on_holds(from, m, now_ns);
  }
  void handle(ReplicaId, const control::StandbyHolds& m, uint64_t) {
    c_.standbys_hold[m.standby.value] = m;
  }
  void answer_seal(ReplicaId from, const control::Seal& m, uint64_t now_ns);
  // replica_waits.cpp
  bool waits_for_disk(uint64_t now_ns);
  void go_on_after_disk(uint64_t now_ns);

  bool passes_level(ReplicaId from, const control::Message& message);
  bool turns_away(ReplicaId from, const control::Message& message);
  // The sender is the candidate or leader to which this replica has promised its term.
  template <class M>
  bool promised_to(ReplicaId from, const M& m) const {
    return owner(m.term) == from && m.term == promised() &&
           m.nonce == c_.durable.superblock().promise_nonce;
  }
  bool member(ReplicaId id, const control::Hello& m) const {
    return c_.membership().members().has(id) && has_place(id, m);
  }
  bool has_place(ReplicaId id, const control::Hello& m) const {
    return log::speaks_for(c_.membership().births[id.value], m.birth, m.region_id);
  }
  bool may_start(const Leader& leader) const;
  bool is_candidate() const;
  control::Hello own_hello() const;
  void say_hello(uint64_t now_ns);

  bool serving() const { return leader_ && leader_->serving(); }
  Term promised() const { return c_.durable.superblock().promised; }
  // The sum of the clock's steps forward. A clock that jumps back adds nothing.
  uint64_t steady(uint64_t reading_ns) {
    if (reading_ns > reading_ns_) now_ns_ += reading_ns - reading_ns_;
    reading_ns_ = reading_ns;
    return now_ns_;
  }
  void step_down(uint64_t now_ns);
  // A page of the region was lost, and zeros replace it (R44), or the region went back in time
  // (P27).
  bool poisoned() const { return c_.region.poisoned() || forgot_; }
  // A peer remembers higher values of this region than the region holds (P27).
  bool forgot(const log::Remembered& was) const {
    return log::forgot(was, opened_, log::remembered_of(c_.durable.superblock()));
  }
  void forget(uint64_t now_ns) {
    forgot_ = true;
    withdraw(now_ns);
  }
  void withdraw(uint64_t now_ns);
  void met_higher(Term higher, uint64_t now_ns);
  void watch(uint64_t now_ns);
  void mend_without_leader(uint64_t now_ns);
  // The replica that holds the grant has sent an entry of its term, or still has time to do so.
  bool led(uint64_t now_ns) const {
    return follower_.granted() && !leader_resigned_ &&
           (!follower_.unsure() || now_ns < quiet_until_ns_);
  }
  bool leader_unreachable() const;
  bool follows_live_leader(uint64_t now_ns) const {
    return led(now_ns) && !c_.detector.suspected(follower_.leader()) && !leader_unreachable();
  }
  // It neither votes nor stands, because it could only delay the others (R63, R61), or would
  // continue a second history.
  bool abstains(uint64_t now_ns) const {
    return now_ns < abstains_until_ns_ || c_.region.hangs() || given_up_;
  }
  void lead(uint64_t now_ns);
  void settle(uint64_t now_ns, uint64_t wait_ns);
  // A leader has a grant now, so its log holds all entries that are committed here.
  void let_in(uint64_t now_ns) {
    contradiction_ = {};
    settle(now_ns, c_.options.leaderless_patience_ns);
  }
  // Counts the grant as a repair if it moves orphans to the salvage area.
  template <class Grant>
  void counting_repairs(Grant&& grant) {
    const uint64_t salvaged = c_.durable.superblock().salvage_bytes;
    grant();
    if (c_.durable.superblock().salvage_bytes != salvaged) ++repairs_;
  }
  uint64_t rank_after(ReplicaId leader) const;

  Context c_;
  const log::Remembered opened_;  // what the region held when this process opened it
  Follower follower_;
  Mender mender_;
  LeaderMemory memory_;
  std::optional<Leader> leader_;
  Election election_;
  Reads reads_;
  Scrubber scrubber_;
  DiskScrubber disk_scrubber_{c_};
  ArchiveWatch archive_watch_{c_};
  bool closed_ = false;
  bool withdrawn_ = false;  // takes part in nothing any more: poisoned (R44), or forgot_
  bool forgot_ = false;     // its region went back in time (P27)
  control::Contradiction contradiction_;  // as the latest leader said when it sealed us
  uint64_t now_ns_ = 0, reading_ns_ = 0;
  uint64_t polled_ns_ = 0, worked_ns_ = 0;
  std::optional<uint64_t> shut_ns_;  // since then it has waited for its disk
  std::optional<std::pair<ReplicaId, control::Seal>> unanswered_;  // until the disk has caught up
  bool founding_ = false;        // our term is the first of this log
  bool replaced_ = false;        // another region has this replica's place
  bool given_up_ = false;        // a peer has gone on without this voter
  uint64_t quiet_until_ns_ = 0;  // no candidacy before this
  uint64_t abstains_until_ns_ = 0;
  uint64_t mend_ns_ = 0, mends_ = 0;  // the next attempt without a leader, and their number
  uint64_t hello_ns_ = 0;
  Offset hello_end_;              // our tail at hello_ns_
  bool leader_resigned_ = false;  // the replica that we follow is alive, but no longer leads
  bool suspicion_ = false;  // the leader we follow looks dead, and we wait for our turn to stand
  uint64_t failures_ = 0;   // failed candidacies in a row
  uint64_t elections_ = 0, repairs_ = 0, stalls_ = 0;
  Position base_wanted_;
  std::array<std::optional<log::RetentionLimits>, kReplicaIdMax + 1> retentions_{};  // of peers
  control::Evidence evidence_ = control::Evidence::none;
};

}  // namespace caisson::replication
