// SPDX-License-Identifier: BSD-3-Clause
#include "core/engine/state/state_courier.hpp"

#include <algorithm>
#include <chrono>
#include <optional>
#include <system_error>

#include "base/chance.hpp"
#include "base/own_thread.hpp"
#include "base/text.hpp"
#include "core/engine/archive/archivist.hpp"
#include "core/engine/logs/log_impl.hpp"
#include "core/engine/poller/poller.hpp"
#include "core/engine/state/state_source.hpp"
#include "core/engine/state/state_target.hpp"
#include "core/replication/context.hpp"
#include "core/threads/clock.hpp"

namespace caisson::engine {

namespace {

constexpr uint64_t kLookEveryNs = 20'000'000;
// More are dropped, as on a lossy link, because every question is asked again.
constexpr size_t kArrivalsMax = 64;

bool applies_from_archive(const LogImpl& log) {
  const LogOptions& options = log.options();
  return options.state != nullptr && options.state->applies_from_archive() &&
         !options.archive.empty();
}

bool is_behind_the_ring(const LogImpl& log) {
  if (log.options().auto_apply) return false;
  const Marks marks = log.published().marks;
  return std::max(marks.applied, Position{1}) < marks.trimmed;
}

// Not 0: the user has trimmed the log through here, while this replica was replaying the archive
// without a vote.
Position overtaken_through(const LogImpl& log) {
  const Position trimmed = log.state().time_marks().trimmed().value_or(Position{});
  return is_behind_the_ring(log) && std::max(log.published().marks.applied, Position{1}) < trimmed
             ? trimmed
             : Position{};
}

std::optional<monitoring::ErrorStatus> error_status(const std::optional<Error>& error) {
  if (!error) return std::nullopt;
  return monitoring::ErrorStatus{std::string(caisson::name(error->code)), error->message};
}

class LogOfCourier final : public StateLog {
 public:
  LogOfCourier(LogImpl& log, LogIdentity identity, ReplicaId self)
      : log_(log), identity_(identity), self_(self) {}
  ~LogOfCourier() override { give_seat_back(); }

  // Finds out what the application lacks.
  void look(StateHook& hook) {
    const bool was_stalled = condition_.stalled;
    if (auto own = hook.condition()) {
      condition_ = std::move(*own);
    } else {
      const Position lost =
          std::max(overtaken_through(log_), starts_ ? log_.trimmed() : Position{});
      // Entry 1 is the founding view, which no application needs.
      const bool lacks = lost > Position{1} && hook.installed() < lost;
      condition_ = {.wanted = lacks ? lost : Position{}};
      starts_ = starts_ && lacks;
    }
    if (condition_.stalled != was_stalled) log_.set_application_stalled(condition_.stalled);
  }
  const StateCondition& condition() const { return condition_; }

  LogIdentity identity() const override { return identity_; }
  Position base_wanted() const override {
    return log_.closed() ? Position{} : std::max(log_.published().base_wanted, condition_.wanted);
  }
  bool fetches() const override {
    return applies_from_archive(log_) && log_.parts().archivist->past() != replication::Past::whole;
  }
  Position committed() const override { return log_.state().committed(); }
  bool counts() const override {
    const replication::ReplicaStatus now = log_.published();
    const log::Membership& view = now.membership;
    return !log_.closed() && now.role != replication::Role::damaged &&
           (view.voters | view.standbys).has(self_) && view.births[self_.value] == now.birth;
  }
  ReplicaSet peers() const override { return log_.other_hosts.load(); }
  ReplicaSet suspected() const override { return log_.poller().suspected_by_node(); }
  // The owner of the promised term, whose number is in the term (P3). It may not write here yet.
  ReplicaId leader() const override { return replication::owner(log_.published().promised); }
  void mark_installed(Position p) override { log_.mark_installed(p); }
  void hold(std::optional<Position> p, Position wanted) override {
    if (!p.has_value()) return give_seat_back();
    if (hold_ == nullptr) hold_ = log_.holds().take(*p, "state transfer");
    // If every seat is taken, a trim may overtake the transfer, which then begins anew.
    if (hold_ == nullptr) return;
    hold_->move(*p);
    // A target with an archive wants no more than the user has trimmed.
    const Position trimmed = log_.state().time_marks().trimmed().value_or(Position{});
    hold_->keep_in_ring(!applies_from_archive(log_) || wanted > trimmed);
  }

 private:
  void give_seat_back() {
    if (hold_ != nullptr) log_.holds().give_back(*std::exchange(hold_, nullptr));
  }

  LogImpl& log_;
  const LogIdentity identity_;
  const ReplicaId self_;
  ReaderHolds::Seat* hold_ = nullptr;
  StateCondition condition_;
  bool starts_ = true;  // the application has not yet been seen with a state that suffices
};

monitoring::StateProgress progress_of(const StateReport& report) {
  monitoring::StateProgress progress;
  progress.replica = report.peer;
  progress.position = report.snapshot.position;
  progress.bytes_done = report.done_bytes;
  if (report.snapshot.bytes != kStateBytesUnknown) progress.bytes_of = report.snapshot.bytes;
  progress.error = error_status(report.error);
  return progress;
}

}  // namespace

// The parts that belong to one log.
struct StateCourier::Post {
  Post(StateCourier& courier, LogImpl& log, const EngineOptions& options, uint64_t seed)
      : of(log),
        hook(log.options().state),
        state_log(log, {options.cluster, log.options().id}, options.replica),
        send([&courier](ReplicaId to, const control::StateFrame& frame) {
          courier.send_(to, control::encode_state(frame));
        }),
        source(state_log, hook.get(), options.replica, send) {
    if (hook != nullptr) {
      target.emplace(state_log, *hook, options.replica, seed, send, courier.pace_);
    }
  }
  const LogImpl& of;
  const std::shared_ptr<StateHook> hook;
  LogOfCourier state_log;
  const StateSend send;
  StateSource source;
  std::optional<StateTarget> target;
  std::optional<Error> told;  // the target's error that was last reported
  // Guarded by mutex_.
  StateReport given;
  StateReport received;
  StateCondition condition;
};

StateCourier::StateCourier(const EngineOptions& options, Send send, Problem problem)
    : options_(options),
      send_(std::move(send)),
      problem_(std::move(problem)),
      pace_(options.state_bytes_per_s) {}

StateCourier::~StateCourier() { stop(); }

Result<void> StateCourier::add(LogImpl& log) {
  {
    const std::lock_guard serving(serving_);
    const std::lock_guard lock(mutex_);
    posts_.push_back(std::make_unique<Post>(*this, log, options_, random_word()));
    has_hooks_ = has_hooks_ || log.options().state != nullptr;
  }
  return started_ ? start() : Result<void>();
}

void StateCourier::remove(const LogImpl& log) {
  const std::lock_guard serving(serving_);
  const auto is_its = [&](const auto& post) { return &post->of == &log; };
  if (const auto found = std::ranges::find_if(posts_, is_its); found != posts_.end())
    (*found)->source.rest();
  const std::lock_guard lock(mutex_);
  std::erase_if(posts_, is_its);
}

Result<void> StateCourier::start() {
  started_ = true;
  if (!has_hooks_ || thread_.joinable()) return {};
  try {
    thread_ = own_thread("caisson-state", [this] { run(); });
  } catch (const std::system_error& error) {
    return fail(Code::io, std::string("cannot start the thread that carries states: ") +
                              error.what() + "; raise the limit on threads (ulimit -u)");
  }
  return {};
}

void StateCourier::stop() {
  {
    const std::lock_guard lock(mutex_);
    stop_ = true;
  }
  wake_.notify_all();
  if (!thread_.joinable()) return;
  thread_.join();
  for (const auto& post : posts_) {
    post->source.rest();
    post->state_log.release();
  }
}

void StateCourier::on_frame(ReplicaId from, std::string frame) {
  {
    const std::lock_guard lock(mutex_);
    if (stop_ || arrived_.size() >= kArrivalsMax) return;
    arrived_.push_back({from, std::move(frame)});
    if (has_hooks_) return wake_.notify_all();
  }
  // No log has a hook, so questions are answered here, with an error.
  std::deque<Arrival> arrivals;
  {
    const std::lock_guard lock(mutex_);
    arrivals.swap(arrived_);
  }
  serve(std::move(arrivals), threads::FastClock::instance().now_ns());
}

void StateCourier::run() {
  std::unique_lock lock(mutex_);
  for (uint64_t due_ns = threads::FastClock::instance().deadline_ns(kLookEveryNs); !stop_;) {
    const uint64_t now_ns = threads::FastClock::instance().now_ns();
    if (arrived_.empty() && due_ns > now_ns) {
      wake_.wait_for(lock, std::chrono::nanoseconds(due_ns - now_ns));
      if (stop_) return;
    }
    std::deque<Arrival> arrivals;
    arrivals.swap(arrived_);
    lock.unlock();
    due_ns = serve(std::move(arrivals), threads::FastClock::instance().now_ns());
    lock.lock();
  }
}

uint64_t StateCourier::serve(std::deque<Arrival> arrivals, uint64_t now_ns) {
  const std::lock_guard serving(serving_);
  for (; !arrivals.empty(); arrivals.pop_front()) take(arrivals.front(), now_ns);
  answer_asked(now_ns);
  for (const auto& post : posts_) {
    post->source.keep(now_ns);
    if (!post->target.has_value()) continue;
    post->state_log.look(*post->hook);
    post->target->turn(now_ns);
  }
  publish();
  const uint64_t look_ns = now_ns + kLookEveryNs;
  return pace_.due(now_ns) ? look_ns : std::min(look_ns, pace_.due_ns());
}

void StateCourier::take(const Arrival& arrival, uint64_t now_ns) {
  const auto frame = control::decode_state(std::as_bytes(std::span(arrival.frame)));
  if (!frame) {
    problem_(frame.error());
    for (const auto& post : posts_) {
      if (post->target.has_value()) post->target->take_damaged(now_ns);
    }
    return;
  }
  const auto found = std::find_if(posts_.begin(), posts_.end(), [&](const auto& post) {
    return post->state_log.identity() == frame->log;
  });
  if (frame->from != arrival.from || frame->to != options_.replica || found == posts_.end()) {
    return problem_(
        {Code::wrong_cluster, formatted("a piece of a state that replica {} sent names another "
                                        "sender, receiver or log; compare the configurations",
                                        arrival.from)});
  }
  if (frame->kind == control::StateKind::ask) {
    if (asked_.size() < kArrivalsMax) asked_.push_back(arrival);
  } else if (frame->kind != control::StateKind::give) {
    (*found)->source.take_note(*frame, now_ns);
  } else if ((*found)->target.has_value()) {
    (*found)->target->take(*frame, now_ns);
  }
}

// Answers questions in the order of their arrival, as fast as the rate of bytes allows.
void StateCourier::answer_asked(uint64_t now_ns) {
  while (!asked_.empty() && pace_.due(now_ns)) {
    const Arrival arrival = std::move(asked_.front());
    asked_.pop_front();
    const auto ask = control::decode_state(std::as_bytes(std::span(arrival.frame)));
    for (const auto& post : posts_) {
      if (post->state_log.identity() != ask->log) continue;
      pace_.spend(now_ns, post->source.answer(*ask, now_ns));
    }
  }
}

void StateCourier::publish() {
  for (const auto& post : posts_) {
    if (post->target.has_value()) {
      const auto& error = post->target->report().error;
      const bool news = error.has_value() && (!post->told || post->told->code != error->code);
      if (news) problem_(*error);
      post->told = error;
    }
    const std::lock_guard lock(mutex_);
    post->given = post->source.report();
    post->condition = post->state_log.condition();
    if (post->target.has_value()) post->received = post->target->report();
  }
}

monitoring::StateTransferStatus StateCourier::status(const LogImpl& log) const {
  const std::lock_guard lock(mutex_);
  const auto found = std::ranges::find(posts_, &log, [](const auto& post) { return &post->of; });
  const StateReport none;
  const StateReport& received = found != posts_.end() ? (*found)->received : none;
  const StateReport& given = found != posts_.end() ? (*found)->given : none;
  monitoring::StateTransferStatus status;
  static_cast<monitoring::StateProgress&>(status) = progress_of(received);
  status.hook = log.options().state != nullptr;
  status.phase = name(received.phase);
  status.wanted = status.hook ? received.wanted : overtaken_through(log);
  status.replays = applies_from_archive(log) || is_behind_the_ring(log);
  if (found != posts_.end()) {
    status.apply_error = error_status((*found)->condition.apply_error);
    status.snapshot_error = error_status((*found)->condition.snapshot_error);
  }
  status.bytes_per_s = received.bytes_per_s;
  status.attempts = received.attempts;
  if (given.peer.value != 0 || given.error.has_value()) status.serving = progress_of(given);
  return status;
}

}  // namespace caisson::engine
