// SPDX-License-Identifier: BSD-3-Clause
// One log of this engine. It joins the replica to the parts that feed it and report on it. The
// poller that owns the log is the only thread that touches the replica.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "caisson/caisson.hpp"
#include "core/control/messages.hpp"
#include "core/engine/appends/gathering.hpp"
#include "core/engine/appends/inline_run.hpp"
#include "core/engine/appends/intake.hpp"
#include "core/engine/fabrics/upkeep.hpp"
#include "core/engine/files/memory_mark.hpp"
#include "core/engine/logs/owner_guard.hpp"
#include "core/engine/messages/seal_echoes.hpp"
#include "core/engine/poller/agenda.hpp"
#include "core/engine/readers/entry_source.hpp"
#include "core/engine/readers/readable_log.hpp"
#include "core/engine/readers/reader_holds.hpp"
#include "core/engine/reports/engine_events.hpp"
#include "core/engine/reports/reporter.hpp"
#include "core/engine/reports/stage_watch.hpp"
#include "core/feed/roster.hpp"
#include "core/log/superblock_format.hpp"
#include "core/replication/orphans.hpp"
#include "core/replication/replica.hpp"
#include "core/threads/mailbox.hpp"
#include "pmem/region.hpp"
#include "transport/fabric.hpp"

namespace caisson {
class FlushTimer;
}

namespace caisson::engine {

class Archivist;
class Poller;

// The parts that a log stands on. The last one is destroyed first.
struct LogParts {
  std::unique_ptr<pmem::Region> region;
  std::unique_ptr<transport::Endpoint> endpoint;
  std::unique_ptr<Upkeep> upkeep;
  std::unique_ptr<control::Outbox> outbox;
  std::unique_ptr<replication::Replica> replica;
  std::unique_ptr<MemoryMark> mark;
  std::shared_ptr<Archivist> archivist;       // null: the log has neither an archive nor retention
  std::shared_ptr<const FlushTimer> flushes;  // null: the region is not on a disk
  std::shared_ptr<feed::Roster> mirrors = std::make_shared<feed::Roster>();
  uint32_t place = 0;  // in the agenda of its poller
  // As read when the log was opened.
  Position committed_at_open;
  Offset committed_end_at_open;
  log::Recovered recovered;
  Position founded_at;  // its first view; 0: this replica was no founder
  int numa_node = -1;   // of the ring; -1: not known
  // From the configuration of the node.
  FabricKind fabric{};
  ReplicaSet configured_voters{};
};

class LogImpl final : public ReadableLog {
 public:
  LogImpl(const LogOptions& options, Poller& poller, LogParts parts);
  LogImpl(const LogImpl&) = delete;
  LogImpl& operator=(const LogImpl&) = delete;

  // ---- [any thread] ----
  const std::string& name() const { return options_.name; }
  const LogOptions& options() const override { return options_; }
  const LogParts& parts() const { return parts_; }
  uint32_t entry_bytes_max() const { return options_.entry_bytes_max; }
  uint64_t ring_bytes() const { return options_.ring_bytes; }
  Poller& poller() const { return poller_; }
  const log::LogState& state() const override { return state_; }
  const pmem::Region& region() const { return *parts_.region; }
  // The memory is poisoned, so this log answers no reads (R44).
  bool poisoned() const { return parts_.region->poisoned(); }
  void look_at_file() const { parts_.upkeep->look_at_file(); }
  bool file_deleted() const { return parts_.upkeep->file_deleted(); }
  // Writes the log's mark if its values have changed. One thread at a time. `ended`: after close().
  Result<void> keep_mark(bool ended = false) {
    if (poisoned()) return {};
    return parts_.mark->keep(published().persistent, ended);
  }
  bool closed() const { return closed_.load(std::memory_order_acquire); }
  // Grows with every change of the entries that this replica holds, committed or not.
  uint64_t held_turn() const { return held_turn_.load(std::memory_order_acquire); }
  // The term led, as last published; 0: not leading.
  Term leading() const { return reporter_.leading(); }
  replication::ReplicaStatus replica_status() const;
  // The last published status, for threads other than the application's.
  replication::ReplicaStatus published() const { return reporter_.status(); }
  Leadership leadership() const;
  Marks marks() const;
  Position tail() const { return state_.committed(); }
  const ConditionJournal& conditions() const { return reporter_.conditions(); }
  Result<std::unique_ptr<EventSource>> events() const;
  std::string why_refused(Code code) const;        // an append
  Result<monitoring::LogStatus> status() const;    // log_status.cpp; never fails
  monitoring::LogStatus published_status() const;  // for threads other than the application's
  std::string status_json() const;
  const StageTimes& stage_times() const { return stages_.times(); }

  Position trimmed() const override { return past_.trimmed(); }
  Position dropped() const override {
    return lacks_through() != Position{} ? *state_.time_marks().trimmed() : trimmed();
  }
  bool lacks(Position from) const override { return from > dropped() && from <= lacks_through(); }
  Position lacks_through() const { return past_.lacks_through(); }
  Term term() const override { return leadership().term; }
  Code readable() const override { return closed() ? Code::closed : Code::ok; }
  Term withdrawn_in() const override { return poisoned() ? published().promised : Term{}; }
  EntrySource entries(Position from) const override {
    return {state_, *parts_.region, from, &past_};
  }
  Code read(Position position, std::vector<std::byte>& out, Token* token) const;
  Code wait_for(Position position, uint64_t timeout_ns) const;
  std::string why_unreadable(Position position) const override;
  Result<Position> position_at(int64_t wall_ns, bool ends_span) const override;
  Result<Position> position_at_and_wait(int64_t wall_ns) const;
  Code read_at_least(Position position, const ReadOptions& options, std::vector<std::byte>& out,
                     Token* token) const;
  // `done` is called once, on the poller's thread (or within the call). See Replica::read_point.
  using OnReadPoint = std::function<void(const replication::ReadPoint&)>;
  void read_point(ReadPath path, uint64_t timeout_ns, OnReadPoint done);
  Result<Position> read_point_and_wait(ReadPath path, uint64_t timeout_ns);
  std::string why_unread(Code code) const;
  void ask_for_end(uint64_t timeout_ns, const std::function<void(Position)>& done) override;
  // Waits until a leader is known. If that is this replica, waits until it serves.
  Code await_leader(uint64_t deadline_ns) const;
  // held: `holder` says which replica or reader needs the entries · again: a checkpoint was not
  // committed in time. A `forced` trim may destroy the state of the owner, which then owns the log
  // no more.
  Code trim(Position position, TrimHolder& holder, uint64_t patience_ns = kTrimPatienceNs,
            bool forced = false);
  static constexpr uint64_t kTrimPatienceNs = 1'000'000'000;
  Code ask_for_holds();  // see Replica
  Position trimmable();
  Code mark_applied(Position position);
  // See Replica.
  void mark_installed(Position position);
  void set_application_stalled(bool stalled);
  // Called before the first turn. `status` describes the transfer of the application's state.
  void set_state_status(std::function<monitoring::StateTransferStatus()> status) {
    state_status_ = std::move(status);
  }
  Members members() const;
  std::vector<StandbyLag> standbys() const;
  // A message for operators: which standby appends wait for, and the remedy.
  std::string standby_text() const;
  // Sends the request once; see Replica. `settled`: true if the view in force afterwards is
  // settled.
  Code change_members(const MemberChange& change, bool* settled = nullptr);
  Code hand_over(ReplicaId to);
  // The same, but they wait until the change, or the hand-over, is complete; see Log.
  Code change_members_and_wait(const MemberChange& change, uint64_t timeout_ns);
  Code hand_over_and_wait(ReplicaId to, uint64_t timeout_ns);

  // Orphans of this replica (R15), read on the poller's thread. A cursor with position 0 and end 0
  // is the beginning of the record. not_found: the record was discarded · closed.
  Code orphan_records(Orphans& out);
  Code orphan_page(uint64_t record, const log::Cursor& from,
                   const replication::OrphanPageLimits& limits, replication::OrphanPage& out);
  Code discard_orphans(uint64_t record);
  Result<Orphans> orphans(OrphanPayloads payloads);

  // The readers of this replica, and the positions that they hold against a trim.
  ReaderHolds& holds() override { return holds_; }
  ReaderHolds::Seat* hold_for_client(Position nothing_above, const std::string& name,
                                     uint64_t expires_ns) override;
  const ReaderHolds& holds() const { return holds_; }

  // Opens a stream, or takes its apologies; `done` is called once, on the poller's thread (or
  // within the call, if closed).
  using Opening = Openings::Opening;
  void open_stream(Opening opening);
  // On the poller's thread.
  void attach_here(std::shared_ptr<Lane> lane) {
    intake_.attach(std::move(lane));
    call();
  }
  // The producer has ended. Its submitted appends go on, and the lane ends when all are resolved.
  void detach(std::shared_ptr<Lane> lane);
  // Waits until `done()` is true: ok, timed_out or closed. With an inline poller it runs the engine
  // meanwhile.
  enum class Wait : bool { interruptible, to_its_end };
  template <class Done>
  Code await(Done&& done, uint64_t deadline_ns, Wait wait = Wait::interruptible) const;
  void expect_entries() const override;
  // There is work for this log in memory: as Poller::hint() and Poller::wake_sleeper().
  void hint();
  void wake_sleeper() const;
  // Only with an agenda: appends are in a lane, and may wait for others; see Gathering.
  void note_pushed(int64_t entries, Durability level);
  bool has_agenda() const { return agenda_ != nullptr; }
  // Gives the readers' holds to the replica now.
  Code push_holds_and_wait();
  // Control messages posted to the poller and not yet handed to the replica.
  std::atomic<uint32_t> messages_waiting{0};
  std::atomic<ReplicaSet> other_hosts{ReplicaSet{}};  // the peers that have this log

  // ---- Poller ----
  uint32_t turn(uint64_t now_ns);
  // Asks for a turn, if not every turn of the poller is one.
  void call() const {
    if (agenda_ != nullptr) agenda_->call(parts_.place);
  }
  // After a turn without work: when the next one is due, unless there is news before.
  uint64_t due_ns(uint64_t now_ns);
  // Lets speculative readers see the entries that this replica holds.
  void note_held() {
    if (state_.batch_tail() == held_) return;
    held_ = state_.batch_tail();
    held_turn_.store(held_turn_.load(std::memory_order_relaxed) + 1, std::memory_order_release);
  }
  // True if waiting threads may find something new since the last call.
  bool take_news();
  // See Replica::calm().
  bool calm();
  // False if appends wait for room. Also false on a follower whose entries have come so fast since
  // the last call that they would fill a sixteenth of its ring within `span_ns`. Its leader can
  // trim only entries that it has looked at.
  bool can_pause(uint64_t now_ns, uint64_t span_ns);
  // An append has found no room in the last turn, and no other one may overtake it.
  bool holds_appends_back() const { return intake_.held_back(); }
  bool has_one_appender() const { return intake_.lanes() == 1; }
  SealEchoes& seal_echoes() { return seal_echoes_; }
  void forget_retention_trim() { retention_trim_.reset(); }  // its limits have changed
  void note_condition() { reporter_.note_condition(); }
  void on_message(ReplicaId from, const control::Message& message, uint64_t now_ns);
  void close(uint64_t now_ns);
  // Called after close(), when no thread runs this log any more. Others may then open the region.
  // False: not yet; see Upkeep::release().
  bool release() { return parts_.upkeep->release(); }
  std::unique_ptr<pmem::Region> take_region() { return std::move(parts_.region); }  // at the end
  replication::Replica& replica() const {
    call();
    run_.end();
    return *replica_;
  }
  // For an append between two turns.
  replication::Taken submit(const replication::Submission& submission) {
    if (stages_.wants_sample()) [[unlikely]]
      return submit_sampled(submission);
    return replica().submit(submission);
  }
  InlineRun& inline_run() { return run_; }
  transport::Endpoint& endpoint() { return *parts_.endpoint; }

 private:
  static constexpr uint64_t kHoldsNs = 1'000'000;
  static constexpr uint64_t kTrimLookNs = 1'000'000;
  static constexpr uint64_t kChangeLookNs = 20'000'000;
  // Upkeep runs this long after a revocation, so that it does not delay the election.
  static constexpr uint64_t kUpkeepDelayNs = 50'000'000;
  // After this time, upkeep does not wait for an idle turn.
  static constexpr uint64_t kUpkeepPatienceNs = 500'000'000;

  struct ReadingPoint {
    uint64_t tag = 0;
    OnReadPoint done;
  };

  void read_point_here(ReadPath path, uint64_t timeout_ns, uint64_t now_ns, OnReadPoint done);
  replication::Taken submit_sampled(const replication::Submission& submission);
  uint32_t answer_reads();
  Position push_holds(uint64_t now_ns);  // the lowest of them
  void retain(uint64_t now_ns);
  bool has_expired_entries() const;
  bool owner_allows_retention() const;
  LogOwner owner_in_the_way(Position through) const;
  void note_commit(Offset before, uint32_t outcomes, uint64_t now_ns);
  void look_after(uint64_t now_ns, uint32_t work);
  void publish_lead(uint64_t now_ns);
  void publish_now(uint64_t now_ns);
  Followers followers() const;
  Leadership leadership(Term led, const replication::ReplicaStatus& now) const;
  Marks completed(Marks marks) const;
  monitoring::LogStatus status_of(const replication::ReplicaStatus& now, Term led,
                                  Followers known) const;

  // Constant after construction.
  const LogOptions options_;
  const ReplicaId self_;
  Poller& poller_;
  LogParts parts_;
  // Use replica(), unless the inline run has ended, as in a turn, or does not matter.
  replication::Replica* const replica_;
  const log::LogState& state_;
  Agenda* const agenda_;
  const bool gathers_;
  std::function<monitoring::StateTransferStatus()> state_status_;
  LogPast past_;  // but for its trim point, which the poller moves
  OwnerGuard owner_guard_{*this};

  // Used by the poller only.
  mutable InlineRun run_{*replica_};
  Openings openings_;
  Intake intake_{*replica_, openings_,
                 gathers_ ? Intake::kDrainedForDisks : Intake::kDrainedPerTurn};
  StageWatch stages_;  // but for its times, which all read
  SealEchoes seal_echoes_;
  std::vector<ReadingPoint> reading_;
  uint64_t read_tag_ = 0;
  uint64_t holds_ns_ = 0;
  Position lowest_hold_{UINT64_MAX};
  Position holds_committed_;                // at holds_ns_
  uint64_t retain_ns_ = 0;                  // when the retention may try its next trim
  std::optional<Position> retention_trim_;  // is under way
  uint64_t upkeep_due_ns_ = 0;              // kNever: no upkeep is due
  uint64_t applied_seen_ = 0;
  Offset filled_to_;  // at the last call of can_pause()
  uint64_t filled_ns_ = 0;
  log::Cursor held_;
  bool answered_ = false;   // a request, since the last take_news()
  uint64_t news_seen_ = 0;  // the sum of the marks at that call

  // Written by the poller, read by all.
  Reporter reporter_;
  alignas(kCacheLineBytes) std::atomic<uint64_t> held_turn_{0};
  std::atomic<bool> closed_{false};

  // Written by others, read by the poller.
  alignas(kCacheLineBytes) std::atomic<uint64_t> applied_wish_{0};
  Gathering gathering_;
  ReaderHolds holds_;
};

}  // namespace caisson::engine
