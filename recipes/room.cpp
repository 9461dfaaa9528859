// SPDX-License-Identifier: BSD-3-Clause
#include "recipes/room.hpp"

#include "base/log_owner.hpp"
#include "base/text.hpp"

namespace caisson::recipes {

namespace {

// The author of a snapshot counts as dead if no part has come for so long. The time doubles with
// each round that fails, so that a slow author gets through in the end.
constexpr uint64_t kAbandonedNs = 2000 * kMillisecondNs;
constexpr uint64_t kIdleNs = 100 * kMillisecondNs;
constexpr uint64_t kTrimPauseNs = 100 * kMillisecondNs;
// A snapshot without progress for so long can be interrupted.
constexpr uint64_t kStalledNs = 1000 * kMillisecondNs;
// The question for the tail may need a new connection. A renewal must not wait long for that one.
constexpr uint64_t kTailPatienceNs = 250 * kMillisecondNs;

// While it lives, `rule` ends the waits of this thread. Its argument is the application's wish.
class InterruptRule {
 public:
  explicit InterruptRule(std::function<bool(bool wanted)> rule)
      : rule_(std::move(rule)), outer_(exchange_interrupt_check({ask, this})) {}
  ~InterruptRule() { exchange_interrupt_check(outer_); }
  InterruptRule(const InterruptRule&) = delete;
  InterruptRule& operator=(const InterruptRule&) = delete;

 private:
  static int ask(void* context) {
    const auto& self = *static_cast<const InterruptRule*>(context);
    const engine::InterruptCheck& outer = self.outer_;
    return self.rule_(outer.wanted != nullptr && outer.wanted(outer.context) != 0) ? 1 : 0;
  }
  std::function<bool(bool)> rule_;
  engine::InterruptCheck outer_;
};

// Without an answer in time, it is the last tail that the client has heard of.
Position tail_in_time(const Log& log, Deadline& deadline) {
  const uint64_t end_ns = deadline_in(std::min(deadline.left_ns(), kTailPatienceNs));
  const InterruptRule rule([&](bool wanted) { return wanted || monotonic_ns() >= end_ns; });
  return log.tail();
}

std::string why_not_trimmed(Code code, const TrimHolder& holder) {
  if (code == Code::denied) {
    return "this client may not trim it: make it an operator of the log, or let a handle of an "
           "operator's client, or one at the leader, call poll()";
  }
  if (code != Code::held)
    return "its trim answers " + std::string(name(code)) + ": see caisson status";
  if (holder.replica == ReplicaId{})
    return "the reader '" + holder.reader +
           "' keeps it from being trimmed: let it read on, or end it";
  return formatted("replica {} keeps it from being trimmed: bring it up to date, or remove it",
                   holder.replica);
}

}  // namespace

Result<RingLimits> limits_of(const Log& log) {
  const auto status = log.status();
  if (!status) {
    const Error& why = status.error();
    return of_log(log, {is_passing(why.code) ? Code::no_quorum : why.code, why.message});
  }
  const RingLimits limits{status->ring_bytes, status->entry_bytes_max,
                          status->ring_trimmed.has_value(),
                          owner_named(status->owner) == LogOwner::recipe};
  if (limits.entry_bytes_max < 1024)
    return of_log(log, {Code::invalid, "a recipe needs an entry_bytes_max of 1024 or more"});
  if (owner_named(status->owner) == LogOwner::rocksdb)
    return of_log(log, {Code::invalid,
                        "it belongs to RocksDB, which would trim a recipe away: name another log"});
  if (owner_named(status->owner) == LogOwner::store ||
      (status->state_transfer.hook && status->state_transfer.replays))
    return of_log(
        log, {Code::invalid, "it holds a store, which would trim a recipe away: name another log"});
  if (status->retention) {
    return of_log(log, {Code::invalid,
                        "its retention would drop the only snapshot of a recipe: remove "
                        "retention_bytes and retention_age from the configuration, or set them to "
                        "none (caisson log set)"});
  }
  return limits;
}

Result<void> Room::catch_up(Deadline& deadline) {
  return sender_.flush(deadline).and_then(
      [&] { return feed_.follow_to(sender_.committed(), deadline); });
}

bool Room::crowded() const {
  const SnapshotRound& oldest =
      trimmed_to_ == replay_.latest().position ? replay_.latest() : replay_.previous();
  return replay_.log_bytes() - oldest.began_at >= limits_.ring_bytes / 2;
}

// Commands wait once two snapshots in a row and their commands take half of the ring.
bool Room::was_crowded_lately() const {
  const uint64_t latest_at = replay_.latest().began_at;
  return std::max(latest_at - replay_.previous().began_at, replay_.log_bytes() - latest_at) >=
         limits_.ring_bytes / 4;
}

Result<void> Room::make(std::string_view command, bool for_machine, Deadline& deadline) {
  // The handle estimates its unread bytes as if each unread entry had the size of `command`. After
  // a pause it asks the log for its tail, because other handles may have appended.
  Position known = std::max(sender_.committed(), feed_.passed());
  const uint64_t now_ns = monotonic_ns(CLOCK_MONOTONIC_COARSE);
  if (now_ns - std::exchange(used_ns_, now_ns) >= kIdleNs)
    known = std::max(known, tail_in_time(log_, deadline));
  const uint64_t unread = known - feed_.passed() + sender_.outstanding();
  if (unread * ring_bytes_of(command.size()) >= limits_.ring_bytes / 64) {
    auto done = catch_up(deadline).and_then([&] { return feed_.follow_to(known, deadline); });
    if (!done) return done;
  }
  if (for_machine) {
    if (auto fits = check_size(command, deadline); !fits) return fits;
  }
  const SnapshotRound& latest = replay_.latest();
  const uint64_t due_at = latest.began_at + latest.written + limits_.ring_bytes / 16;
  if (replay_.log_bytes() < std::max(due_at, next_try_at_) && !crowded()) return {};
  for (;;) {
    auto tried = try_snapshot(deadline);
    next_try_at_ = replay_.log_bytes() + limits_.ring_bytes / 64;
    if (!tried && tried.error().code != Code::held && tried.error().code != Code::no_space)
      return tried;
    if (!crowded()) return {};
    if (deadline.passed()) {
      return tried ? of_log(log_, {Code::held, "its ring is half full: repeat the call"}) : tried;
    }
    if (auto drained = feed_.drain(std::min(5 * kMillisecondNs, deadline.left_ns())); !drained)
      return drained;
  }
}

void Room::measure() {
  if (std::exchange(measured_at_, replay_.log_bytes()) != replay_.log_bytes())
    state_bytes_ = replay_.save().size();
}

// The state is assumed to grow by no more than the entries that lead to it. It is measured only
// when it may have grown beyond its limit.
Result<void> Room::check_size(std::string_view command, Deadline& deadline) {
  const uint64_t limit = limits_.ring_bytes / 8;
  const SnapshotRound& latest = replay_.latest();
  if (latest.began_at > measured_at_) {
    measured_at_ = latest.began_at;
    state_bytes_ = latest.written;
  }
  if (state_bytes_ <= limit &&
      state_bytes_ + replay_.log_bytes() - measured_at_ <= limit + limit / 2)
    return {};
  if (!machine_.may_grow(command)) return {};
  if (auto done = catch_up(deadline).and_then([&] { return feed_.drain(); }); !done) return done;
  measure();
  if (state_bytes_ <= limit || !machine_.may_grow(command)) return {};
  return too_large();
}

tl::unexpected<Error> Room::too_large() const {
  return of_log(log_, {Code::no_space,
                       formatted("the state has {} bytes, and may have an eighth of the ring ({}): "
                                 "remove some of it, or restore a backup into a larger ring",
                                 state_bytes_, limits_.ring_bytes / 8)});
}

// A snapshot that cannot be finished would only take the room of the commands that shrink the
// state.
bool Room::snapshot_fits() const {
  return state_bytes_ <= limits_.ring_bytes / 4 &&
         (limits_.archived || replay_.log_bytes() - replay_.latest().began_at + state_bytes_ <=
                                  limits_.ring_bytes / 8 * 7);
}

Result<void> Room::trim(bool from_anywhere) {
  const Position snapshot = replay_.latest().position;
  if (trimmed_to_ == snapshot) return {};
  const Position through{snapshot.value - 1};
  if (const Position stray = replay_.last_stray();
      stray != Position{} && stray > log_.marks().trimmed) {
    return of_log(
        log_,
        {Code::held, formatted("it has entries that no recipe has written, and a recipe does not "
                               "trim those. Give their writer another log, save them "
                               "(caisson read --log {} --to {}), and drop them "
                               "(caisson trim --log {} --through {})",
                               log_.name(), stray, log_.name(), stray)});
  }
  TrimHolder holder;
  Code code = Code::ok;
  if (log_.marks().trimmed < through) {
    code = may_trim_ ? log_.trim(through, holder) : Code::denied;
    may_trim_ = code != Code::denied;
    if (code == Code::not_leader && from_anywhere && log_.leadership().leader != ReplicaId{})
      code = log_.trim_at_leader(through, holder);
  }
  if (code != Code::ok) {
    return of_log(log_, {code == Code::closed ? code : Code::held, why_not_trimmed(code, holder)});
  }
  trimmed_to_ = snapshot;
  return {};
}

void Room::trim_if_cheap() {
  if (!may_trim_ || trimmed_to_ == replay_.latest().position || monotonic_ns() < next_trim_ns_)
    return;
  (void)trim(sender_.forwards());  // the next call tries again
  next_trim_ns_ = monotonic_ns() + kTrimPauseNs;
}

bool Room::round_is_abandoned() {
  const std::pair progress{replay_.round().number, replay_.round().written};
  if (std::exchange(progress_, progress) != progress) progress_ns_ = monotonic_ns();
  if (progress.first == given_up_) return true;
  const uint64_t failed = std::min<uint64_t>(progress.first - replay_.latest().number - 1, 6);
  return monotonic_ns() - progress_ns_ >= kAbandonedNs << failed;
}

// The ring holds at most two complete snapshots, because the next one waits for the trim.
Result<void> Room::try_snapshot(Deadline& deadline) {
  if (auto trimmed = trim(); !trimmed) return trimmed;
  if (!replay_.round().complete && !round_is_abandoned()) {
    return of_log(log_, {Code::held, "another handle is writing a snapshot: repeat the call"});
  }
  return write_snapshot(deadline);
}

Result<void> Room::write_snapshot(Deadline& deadline) {
  if (state_bytes_ > limits_.ring_bytes / 8) measure();
  if (!snapshot_fits()) return too_large();
  const uint64_t round = replay_.round().number + 1;
  auto done = sender_.make_ready(deadline);
  if (!done) return done;
  // If each caller's time limit ended the snapshot, none would complete, and the ring would fill.
  uint64_t stalled_ns = deadline_in(kStalledNs);
  const InterruptRule rule([&](bool wanted) { return wanted && monotonic_ns() >= stalled_ns; });
  sender_.post({Record::Kind::snapshot, round}, feed_.passed());
  if (done = catch_up(deadline); !done) return done;
  const auto saved = replay_.take_won_snapshot();
  if (!saved) return {};
  given_up_ = round;  // unless the round completes
  measured_at_ = replay_.round().began_at;
  state_bytes_ = saved->size();
  if (!snapshot_fits()) return too_large();
  // A large snapshot may take longer than a call. Each part has the time of a whole call, because
  // half a snapshot only wastes room.
  for (size_t at = 0; at < saved->size(); at += record_bytes_max()) {
    stalled_ns = deadline_in(kStalledNs);
    Deadline of_part = deadline.renewed();
    if (done = sender_.make_ready(of_part); !done) return done;
    const std::string_view part = std::string_view(*saved).substr(at, record_bytes_max());
    done = sender_.send({Record::Kind::snapshot_part, round, at, saved->size(), part},
                        feed_.passed(), of_part);
    if (done) done = feed_.drain();
    if (!done || replay_.round().number != round) return done;
  }
  deadline = deadline.renewed();
  if (done = catch_up(deadline); done) (void)trim();  // the next snapshot insists on this trim
  return done;
}

Result<void> Room::snapshot(Deadline& deadline) {
  const Position wanted = replay_.applied();
  for (;;) {
    const bool written = replay_.latest().position > wanted;
    auto tried = written ? trim() : try_snapshot(deadline);
    if (tried ? written : tried.error().code != Code::held || deadline.passed()) return tried;
    if (auto drained = feed_.drain(tried ? 0 : 5 * kMillisecondNs); !drained) return drained;
  }
}

}  // namespace caisson::recipes
