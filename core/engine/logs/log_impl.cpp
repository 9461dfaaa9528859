// SPDX-License-Identifier: BSD-3-Clause
// The part of a log that runs on its poller.
#include "core/engine/logs/log_impl.hpp"

#include <algorithm>

#include "core/engine/archive/archivist.hpp"
#include "core/engine/poller/poller.hpp"

namespace caisson::engine {

namespace {

// If a peer has changed because of an election, the seal arrives within this time, and postpones
// the upkeep.
constexpr uint64_t kSealFollowsNs = 2'000'000;
// Neither a reader nor a retention tells the poller when it has moved on, or may go on.
constexpr uint64_t kSlowLookNs = 25'000'000;
constexpr uint64_t kBusyLookNs = 5'000'000;

}  // namespace

LogImpl::LogImpl(const LogOptions& options, Poller& poller, LogParts parts)
    : options_(options),
      self_(poller.options().self),
      poller_(poller),
      parts_(std::move(parts)),
      replica_(parts_.replica.get()),
      state_(replica_->log()),
      agenda_(poller.agenda()),
      gathers_(agenda_ != nullptr && parts_.flushes != nullptr && !poller.runs_inline()),
      past_(state_, options_.archive.empty() ? nullptr : &parts_.archivist->catalog()),
      openings_(*replica_, poller.waiting_room()),
      stages_(*replica_, poller.clock()),
      reporter_(options_, *replica_, poller) {}

uint32_t LogImpl::turn(uint64_t now_ns) {
  if (closed_.load(std::memory_order_relaxed)) return 0;
  run_.end();
  uint32_t work = 0;
  if (!openings_.empty()) openings_.advance(now_ns);
  const uint64_t applied = applied_wish_.load(std::memory_order_relaxed);
  if (applied != applied_seen_) {
    applied_seen_ = applied;
    replica_->mark_applied(Position{applied});
    stages_.note_applied(Position{applied});
  }
  if (now_ns - holds_ns_ >= kHoldsNs) {
    holds_ns_ = now_ns;
    holds_committed_ = state_.committed();
    push_holds(now_ns);
    if (parts_.archivist != nullptr) retain(now_ns);
  }
  if (!gathers_ || !gathering_.goes_on(now_ns)) work += intake_.serve(now_ns);
  const Offset committed = state_.committed_end();
  work += replica_->poll(now_ns);
  stages_.after_turn(now_ns);
  publish_lead(now_ns);
  uint32_t answers = intake_.resolve();
  if (gathers_ && answers != 0) note_commit(committed, answers, now_ns);
  if (!reading_.empty()) answers += answer_reads();
  answered_ |= answers != 0;
  work += answers;
  if (reporter_.due(now_ns, work)) publish_now(now_ns);
  note_held();
  if (now_ns >= upkeep_due_ns_) [[unlikely]]
    look_after(now_ns, work);
  return work;
}

void LogImpl::note_commit(Offset before, uint32_t outcomes, uint64_t now_ns) {
  const Offset end = state_.committed_end();
  if (end <= before) return;
  gathering_.note({outcomes, end - before, parts_.flushes->last_ns(), state_.tail().end > end},
                  now_ns);
}

uint64_t LogImpl::due_ns(uint64_t now_ns) {
  if (closed()) return kNever;
  uint64_t pause_ns = std::min(replica_->pause_ns(now_ns), kNever - now_ns);
  const bool leads = leading() != Term{};
  if (lowest_hold_ < state_.committed() || (leads && has_expired_entries()))
    pause_ns = std::min(pause_ns, kSlowLookNs);
  if (holds_ns_ != now_ns || holds_committed_ != state_.committed() || intake_.held_back() ||
      retention_trim_ || !openings_.calm(leads))
    pause_ns = std::min(pause_ns, kBusyLookNs);
  const uint64_t lanes_ns = gathering_.due_ns() != kNever ? gathering_.due_ns() : intake_.due_ns();
  return std::min({now_ns + pause_ns, lanes_ns, openings_.due_ns(), reporter_.due_ns(now_ns)});
}

void LogImpl::hint() {
  if (gathers_) gathering_.hurry();
  poller_.hint(parts_.place);
}

void LogImpl::wake_sleeper() const {
  agenda_ != nullptr ? poller_.hint(parts_.place) : poller_.wake_sleeper();
}

void LogImpl::note_pushed(int64_t entries, Durability level) {
  if (level < Durability::persisted) return hint();
  if (gathering_.note_pushed(entries)) poller_.hint(parts_.place);
}

replication::Taken LogImpl::submit_sampled(const replication::Submission& submission) {
  const uint64_t taken_ns = poller_.clock().now_ns();
  const replication::Taken taken = replica().submit(submission);
  stages_.look(taken_ns);
  return taken;
}

void LogImpl::on_message(ReplicaId from, const control::Message& message, uint64_t now_ns) {
  if (closed()) return;
  replica().on_message(from, message, now_ns);
  publish_lead(now_ns);
}

// Comes before appends are refused or resolved, so that a thread that learns of such an outcome
// also finds that the lead has ended.
void LogImpl::publish_lead(uint64_t now_ns) {
  if (replica_->leading() != leading()) [[unlikely]]
    publish_now(now_ns);
}

// The entries that a leader holds are no news, because their appenders wait for the commit.
bool LogImpl::take_news() {
  const uint64_t marks = state_.committed().value + state_.trimmed().value +
                         (leading() == Term{} ? held_.position.value : 0);
  const bool moved = std::exchange(news_seen_, marks) != marks;
  const bool of_lanes = intake_.take_news();
  return std::exchange(answered_, false) || moved || of_lanes;
}

bool LogImpl::calm() {
  if (closed_.load(std::memory_order_relaxed)) return true;
  return reading_.empty() && !retention_trim_ && replica_->calm() &&
         openings_.calm(leading() != Term{}) && intake_.calm();
}

bool LogImpl::can_pause(uint64_t now_ns, uint64_t span_ns) {
  const uint64_t before = std::exchange(filled_to_, held_.end).value;
  const uint64_t passed_ns = now_ns - std::exchange(filled_ns_, now_ns);
  if (leading() != Term{} || held_.end.value <= before) return !intake_.held_back();
  return 16 * static_cast<double>(held_.end.value - before) * static_cast<double>(span_ns) <=
         static_cast<double>(ring_bytes()) * static_cast<double>(passed_ns);
}

void LogImpl::look_after(uint64_t now_ns, uint32_t work) {
  if (work != 0 && now_ns - upkeep_due_ns_ < kUpkeepPatienceNs) return;
  upkeep_due_ns_ = parts_.upkeep->run() ? kNever : now_ns + 2 * kUpkeepDelayNs;
  poller_.beat_between_commands();
}

void LogImpl::detach(std::shared_ptr<Lane> lane) {
  const auto orphan = [kept = std::move(lane)](uint64_t) { kept->orphan(); };
  if (poller_.runs_inline()) {
    orphan(0);
  } else {
    // If the mailbox is closed, the lane is closed, too, and no thread reads it any more.
    poller_.mailbox().post_function(orphan);
  }
}

// ---- Streams ----

void LogImpl::open_stream(Opening opening) {
  if (poller_.runs_inline()) {
    if (closed()) return opening.done(Code::closed, {});
    openings_.add(std::move(opening));
    call();
    return;
  }
  auto shared = std::make_shared<Opening>(std::move(opening));
  const bool posted = poller_.mailbox().post_function([this, shared](uint64_t) {
    if (closed_.load(std::memory_order_relaxed)) return shared->done(Code::closed, {});
    openings_.add(std::move(*shared));
    call();
  });
  if (!posted) shared->done(Code::closed, {});
}

// ---- Holds, publication, end ----

Position LogImpl::push_holds(uint64_t now_ns) {
  const ReaderHolds::Lowest lowest = holds_.lowest(now_ns);
  lowest_hold_ = lowest.anywhere;
  const bool marked = past_.follow(lowest.anywhere);
  const bool archives = past_.archive() != nullptr;
  // Until a mark says that the log has archives, a trim of the ring is the user's trim.
  run_.end();
  replica_->set_reader_hold(archives && marked ? lowest.in_ring : lowest.anywhere);
  if (archives)
    replica_->set_archive(parts_.archivist->hold(), lowest.anywhere, parts_.archivist->past());
  if (parts_.archivist != nullptr) parts_.archivist->tell({trimmed(), marked}, state_.committed());
  return lowest.anywhere;
}

Code LogImpl::push_holds_and_wait() {
  return poller_.call([this](uint64_t now_ns) {
    if (!closed()) push_holds(now_ns);
    call();
  })
             ? Code::ok
             : Code::closed;
}

void LogImpl::publish_now(uint64_t now_ns) {
  const Reporter::Changes changes = reporter_.publish(now_ns, intake_.held_back());
  // The seal has revoked grants, here and at the peers.
  if (changes.new_term) upkeep_due_ns_ = now_ns + kUpkeepDelayNs;
  if (changes.followers && upkeep_due_ns_ == kNever && parts_.upkeep->outdated())
    upkeep_due_ns_ = now_ns + kSealFollowsNs;
}

void LogImpl::close(uint64_t now_ns) {
  if (closed_.load(std::memory_order_relaxed)) return;
  replica().close(now_ns);
  intake_.resolve();
  answer_reads();
  intake_.close();
  openings_.close();
  publish_now(now_ns);
  closed_.store(true, std::memory_order_release);
}

}  // namespace caisson::engine
