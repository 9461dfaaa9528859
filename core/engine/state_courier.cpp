// SPDX-License-Identifier: BSD-3-Clause
#include "core/engine/state_courier.hpp"

#include <algorithm>
#include <chrono>
#include <optional>
#include <system_error>

#include "base/chance.hpp"
#include "base/own_thread.hpp"
#include "base/text.hpp"
#include "core/engine/poller.hpp"
#include "core/engine/state_source.hpp"
#include "core/engine/state_target.hpp"
#include "core/replication/context.hpp"
#include "core/threads/clock.hpp"

namespace caisson::engine {

namespace {

constexpr uint64_t kLookEveryNs = 20'000'000;
// More are dropped, as on a lossy link, because every question is asked again.
constexpr size_t kArrivalsMax = 64;

class LogOfCourier final : public StateLog {
 public:
  LogOfCourier(LogImpl& log, LogIdentity identity, ReplicaId self)
      : log_(log), identity_(identity), self_(self) {}
  ~LogOfCourier() override { hold(std::nullopt); }

  LogIdentity identity() const override { return identity_; }
  Position base_wanted() const override {
    return log_.closed() ? Position{} : log_.published().base_wanted;
  }
  Position committed() const override { return log_.state().committed(); }
  Position trimmed() const override { return log_.state().trimmed(); }
  bool votes() const override {
    const replication::ReplicaStatus now = log_.published();
    const log::Membership& view = now.membership;
    return !log_.closed() && now.role != replication::Role::damaged && view.voters.has(self_) &&
           view.births[self_.value] == now.birth;
  }
  ReplicaSet peers() const override { return log_.other_hosts.load(); }
  ReplicaSet suspected() const override { return log_.poller().suspected_by_node(); }
  // The owner of the promised term, whose number is in the term (P3). It may not write here yet.
  ReplicaId leader() const override { return replication::owner(log_.published().promised); }
  void mark_installed(Position p) override { log_.mark_installed(p); }
  void hold(std::optional<Position> p) override {
    if (!p.has_value()) {
      if (hold_ != nullptr) log_.holds().give_back(*std::exchange(hold_, nullptr));
    } else if (hold_ == nullptr) {
      // If every seat is taken, a trim may overtake the transfer, which then begins anew.
      hold_ = log_.holds().take(*p, "state transfer");
      if (hold_ != nullptr) hold_->keep_in_ring(true);
    } else {
      hold_->move(*p);
    }
  }

 private:
  LogImpl& log_;
  const LogIdentity identity_;
  const ReplicaId self_;
  ReaderHolds::Seat* hold_ = nullptr;
};

monitoring::StateProgress progress_of(const StateReport& report) {
  monitoring::StateProgress progress;
  progress.replica = report.peer;
  progress.position = report.snapshot.position;
  progress.bytes_done = report.done_bytes;
  if (report.snapshot.bytes != kStateBytesUnknown) progress.bytes_of = report.snapshot.bytes;
  if (report.error.has_value())
    progress.error = {std::string(caisson::name(report.error->code)), report.error->message};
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
    post->state_log.hold(std::nullopt);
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
  serve(std::move(arrivals), Clock::instance().now_ns());
}

void StateCourier::run() {
  std::unique_lock lock(mutex_);
  for (uint64_t due_ns = Clock::instance().deadline_ns(kLookEveryNs); !stop_;) {
    const uint64_t now_ns = Clock::instance().now_ns();
    if (arrived_.empty() && due_ns > now_ns) {
      wake_.wait_for(lock, std::chrono::nanoseconds(due_ns - now_ns));
      if (stop_) return;
    }
    std::deque<Arrival> arrivals;
    arrivals.swap(arrived_);
    lock.unlock();
    due_ns = serve(std::move(arrivals), Clock::instance().now_ns());
    lock.lock();
  }
}

uint64_t StateCourier::serve(std::deque<Arrival> arrivals, uint64_t now_ns) {
  const std::lock_guard serving(serving_);
  for (const Arrival& arrival : arrivals) take(arrival, now_ns);
  answer_asked(now_ns);
  for (const auto& post : posts_) {
    post->source.keep(now_ns);
    if (post->target.has_value()) post->target->turn(now_ns);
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
  status.wanted = received.wanted;
  status.bytes_per_s = received.bytes_per_s;
  status.attempts = received.attempts;
  if (given.peer.value != 0 || given.error.has_value()) status.serving = progress_of(given);
  return status;
}

}  // namespace caisson::engine
