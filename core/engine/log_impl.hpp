// SPDX-License-Identifier: BSD-3-Clause
// One log of this engine: its replica, the lanes that feed it, and its published state for other
// threads. The poller that owns the log is the only thread that touches the replica.
#pragma once

#include <array>
#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <nlohmann/json_fwd.hpp>
#include <string>
#include <vector>

#include "caisson/caisson.hpp"
#include "core/control/messages.hpp"
#include "core/engine/condition_journal.hpp"
#include "core/engine/engine_events.hpp"
#include "core/engine/fabrics/fabric.hpp"
#include "core/engine/inline_run.hpp"
#include "core/engine/lane.hpp"
#include "core/engine/memory_mark.hpp"
#include "core/engine/reader_holds.hpp"
#include "core/log/superblock_format.hpp"
#include "core/replication/orphans.hpp"
#include "core/replication/replica.hpp"
#include "core/threads/mailbox.hpp"
#include "core/threads/published.hpp"
#include "pmem/region.hpp"
#include "transport/fabric.hpp"

namespace caisson::engine {

class Poller;

// The leader's followers, as it last published them.
struct Followers {
  uint32_t count = 0;
  std::array<replication::PeerStatus, kReplicaIdMax> all{};
  ReplicaSet replaced;  // voters whose region replaced a lost one
};

// The parts that a log stands on. They must be destroyed in reverse order.
struct LogParts {
  std::unique_ptr<pmem::Region> region;
  std::unique_ptr<transport::Endpoint> endpoint;
  std::unique_ptr<Upkeep> upkeep;
  std::unique_ptr<control::Outbox> outbox;
  std::unique_ptr<replication::Replica> replica;
  log::Recovered recovered;  // as read when the log was opened
  std::unique_ptr<MemoryMark> mark;
};

class LogImpl {
 public:
  LogImpl(const LogOptions& options, uint32_t index, ReplicaId self, Poller& poller,
          LogParts parts);
  ~LogImpl();
  LogImpl(const LogImpl&) = delete;
  LogImpl& operator=(const LogImpl&) = delete;

  // ---- [any thread] ----
  const std::string& name() const { return options_.name; }
  const LogOptions& options() const { return options_; }
  uint32_t index() const { return index_; }
  uint32_t entry_bytes_max() const { return options_.entry_bytes_max; }
  uint64_t ring_bytes() const { return options_.ring_bytes; }
  Poller& poller() const { return poller_; }
  const log::LogState& state() const { return state_; }
  const pmem::Region& region() const { return *parts_.region; }
  // The memory is poisoned, so this log answers no reads (R44).
  bool poisoned() const { return parts_.region->poisoned(); }
  void look_at_file() const {
    if (parts_.upkeep != nullptr) parts_.upkeep->look_at_file();
  }
  bool file_deleted() const { return parts_.upkeep != nullptr && parts_.upkeep->file_deleted(); }
  // Writes the log's mark if its values have changed. One thread at a time. `ended`: after close().
  Result<void> keep_mark(bool ended = false) {
    if (parts_.mark == nullptr || poisoned()) return {};
    return parts_.mark->keep(published().persistent, ended);
  }
  bool closed() const { return closed_.load(std::memory_order_acquire); }
  // Grows with every change of the entries that this replica holds, committed or not.
  uint64_t held_turn() const { return held_turn_.load(std::memory_order_acquire); }
  // The term led, as last published; 0: not leading.
  Term leading() const { return Term{leading_.load(std::memory_order_acquire)}; }
  replication::ReplicaStatus status() const;
  // The last published status, for threads other than the application's.
  replication::ReplicaStatus published() const { return status_.load(); }
  Leadership leadership() const;
  Marks marks() const;
  Position tail() const { return state_.committed(); }
  const ConditionJournal& conditions() const { return conditions_; }
  Result<std::unique_ptr<EventSource>> events() const;
  std::string why_refused(Code code) const;  // an append
  std::string status_json() const;

  Code read(Position position, std::vector<std::byte>& out, Token* token) const;
  Code wait_for(Position position, uint64_t timeout_ns) const;
  // ---- log_impl_reads.cpp ----
  Code read_at_least(Position position, const ReadOptions& options, std::vector<std::byte>& out,
                     Token* token) const;
  // `done` is called once, on the poller's thread (or within the call). See Replica::read_point.
  using OnReadPoint = std::function<void(const replication::ReadPoint&)>;
  void read_point(ReadPath path, uint64_t timeout_ns, OnReadPoint done);
  Result<Position> read_point_and_wait(ReadPath path, uint64_t timeout_ns);
  std::string why_unread(Code code) const;
  // Waits until a leader is known. If that is this replica, waits until it serves.
  Code await_leader(uint64_t deadline_ns) const;
  // held: `holder` says which replica or reader needs the entries · again: a checkpoint was not
  // committed in time.
  Code trim(Position position, TrimHolder& holder, uint64_t patience_ns = kTrimPatienceNs);
  static constexpr uint64_t kTrimPatienceNs = 1'000'000'000;
  Position trimmable();
  Code mark_applied(Position position);
  // See Replica::mark_installed.
  void mark_installed(Position position);
  // Called before the first turn. `status` describes the transfer of the application's state.
  void set_state_status(std::function<nlohmann::json()> status) {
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
  ReaderHolds& holds() { return holds_; }
  const ReaderHolds& holds() const { return holds_; }

  // Opens a stream, or takes its apologies; `done` is called once, on the poller's thread (or
  // within the call, if closed).
  struct Opening {
    replication::StreamOpening stream;
    Position taken_through{};  // not 0: only takes the stream's apologies up to here
    bool await_leadership = false;
    uint64_t deadline_ns = kNever;
    std::function<void(Code, replication::OpenedStream)> done;
    std::shared_ptr<Lane> lane = nullptr;  // attached to this log when the stream is open
    uint32_t serial = 0;
    bool taken = false;  // the replica has taken it, and its resolution follows
  };
  void open_stream(Opening opening);
  void attach_here(std::shared_ptr<Lane> lane);  // poller's thread
  // The producer has ended. Its submitted appends go on, and the lane ends when all are resolved.
  void detach(std::shared_ptr<Lane> lane);
  // Waits until `done()` is true: ok, timed_out or closed. With an inline poller it runs the engine
  // meanwhile.
  template <class Done>
  Code await(Done&& done, uint64_t deadline_ns) const;
  // For a thread that waits for entries by other means, after each look that has found none.
  void expect_entries() const;
  // Gives the readers' holds to the replica now.
  Code push_holds_and_wait();
  // Control messages posted to the poller and not yet handed to the replica.
  std::atomic<uint32_t> messages_waiting{0};

  // ---- Poller ----
  // The most entries taken from one lane in a turn, so that all lanes are served.
  static constexpr uint32_t kDrainedPerTurn = 256;
  uint32_t turn(uint64_t now_ns);
  // See Replica::calm().
  bool calm();
  // False if appends wait for room. Also false on a follower whose entries have come so fast since
  // the last call that they would fill a sixteenth of its ring within `span_ns`. Its leader can
  // trim only entries that it has looked at.
  bool can_pause(uint64_t now_ns, uint64_t span_ns);
  void note_condition();
  void on_message(ReplicaId from, const control::Message& message, uint64_t now_ns);
  void close(uint64_t now_ns);
  // Called after close(), when no thread runs this log any more. Others may then open the region.
  // False: not yet; see Upkeep::release().
  bool release() { return parts_.upkeep == nullptr || parts_.upkeep->release(); }
  replication::Replica& replica() const {
    run_.end();
    return *replica_;
  }
  InlineRun& inline_run() { return run_; }
  transport::Endpoint& endpoint() { return *parts_.endpoint; }

 private:
  static constexpr uint32_t kControlLane = UINT32_MAX;
  static constexpr size_t kResolutionsPerTurn = 256;
  static constexpr uint32_t kTurnsPerPublication = 32;
  static constexpr uint64_t kPublicationNs = 10'000'000;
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
  uint32_t answer_reads();
  nlohmann::json members_json() const;
  nlohmann::json readers_json() const;
  uint32_t serve_lanes(uint64_t now_ns);
  uint32_t drain(Lane& lane);
  bool submit_front(Lane& lane, const LaneRecord& record);
  Code submit_named(const Lane& lane, const LaneRecord& record);
  Code recognise(const Lane& lane, const LaneRecord& record, Code refusal);
  void refuse_front(Lane& lane, const LaneRecord& record, Code code);
  Lane* lane_of(uint64_t tag) const;
  uint32_t resolve();
  uint32_t resolve_runs();
  void resolve_laneless(const replication::Resolution& resolution);
  void resolve_opening(const replication::Resolution& resolution);
  void advance_openings(uint64_t now_ns);
  Position push_holds(uint64_t now_ns);  // the lowest of them
  void look_after(uint64_t now_ns, uint32_t work);
  void publish(uint64_t now_ns, uint32_t work) {
    const bool leads_now = replica_->leading() != led_;
    busy_turns_ += work != 0;
    if (leads_now || (busy_turns_ != 0 && (work == 0 || busy_turns_ >= kTurnsPerPublication)) ||
        now_ns - published_ns_ >= kPublicationNs) {
      publish_now(now_ns);
    }
  }
  void publish_now(uint64_t now_ns);
  void report_changes(const replication::ReplicaStatus& before,
                      const replication::ReplicaStatus& now);
  void report_pace(const Followers& followers);
  void report_connections(const Followers& followers, uint64_t now_ns);
  Followers followers() const;
  void retire(Lane& lane);

  // Constant after construction.
  const LogOptions options_;
  const uint32_t index_;
  const ReplicaId self_;
  Poller& poller_;
  LogParts parts_;
  // Use replica(), unless the inline run has ended, as in a turn, or does not matter.
  replication::Replica* const replica_;
  const log::LogState& state_;
  std::function<nlohmann::json()> state_status_;

  // Used by the poller only.
  std::vector<std::shared_ptr<Lane>> lanes_;  // by id; null: free
  std::vector<Lane*> active_;
  mutable InlineRun run_{*replica_};
  Lane* open_batch_ = nullptr;  // its batch has begun, so no other lane may append
  bool held_back_ = false;      // an append has found no room in the last turn
  std::vector<Opening> openings_;
  std::vector<ReadingPoint> reading_;
  uint64_t read_tag_ = 0;
  std::array<replication::Resolution, kResolutionsPerTurn> resolutions_{};
  uint32_t opening_serial_ = 0;
  uint32_t busy_turns_ = 0;
  Term led_;
  uint64_t published_ns_ = 0;
  uint64_t followers_ns_ = 0;
  uint64_t holds_ns_ = 0;
  uint64_t upkeep_due_ns_ = 0;  // kNever: no upkeep is due
  uint64_t applied_seen_ = 0;
  Offset filled_to_;  // at the last call of can_pause()
  uint64_t filled_ns_ = 0;
  replication::ReplicaStatus last_status_;
  ReplicaSet slow_;                       // as last reported
  ReplicaSet at_bound_;                   // standbys, as last seen
  control::Contradiction contradiction_;  // as last reported, of this replica
  // Whether a follower takes this leader's writes, and since when. Valid for the term that is led.
  struct Connection {
    bool attached = false;
    bool missed = false;  // reported as missing for too long
    uint64_t since_ns = 0;
    uint64_t told_ns = 0;
    control::Contradiction contradiction;  // as last reported
  };
  Term connected_term_;
  std::array<Connection, kReplicaIdMax + 1> connections_{};

  // Written by the poller, read by all.
  log::Cursor held_;
  alignas(kCacheLineBytes) std::atomic<uint64_t> leading_{0};
  std::atomic<uint64_t> held_turn_{0};
  std::atomic<bool> closed_{false};
  Published<replication::ReplicaStatus> status_;
  Published<Followers> followers_;
  ConditionJournal conditions_;

  // Written by others, read by the poller.
  alignas(kCacheLineBytes) std::atomic<uint64_t> applied_wish_{0};
  ReaderHolds holds_;
};

}  // namespace caisson::engine
