// SPDX-License-Identifier: BSD-3-Clause
#include "core/engine/poller/poller.hpp"

#include <pthread.h>
#include <sched.h>
#include <sys/eventfd.h>

#include <algorithm>
#include <cstring>
#include <future>
#include <string>
#include <system_error>

#include "base/own_thread.hpp"
#include "base/text.hpp"
#include "core/engine/logs/log_impl.hpp"
#include "core/engine/messages/direct_messages.hpp"
#include "core/engine/messages/endpoint_exchange.hpp"
#include "core/engine/poller/idler.hpp"

namespace caisson::engine {

namespace {

// A poller looks at the heartbeats of its peers at least this often, but not in every turn. On
// shared memory, each look waits for a cache line that another processor has changed. The time is
// far below every silence that counts as suspicious, so it hardly delays a suspicion.
constexpr uint64_t kDetectionIntervalMaxNs = 50'000;

// After a new suspicion, a poller takes no nap for this long, or until a message arrives. A nap
// hears no message, so each one would delay the election.
constexpr uint64_t kExpectNs = 300'000;

constexpr uint64_t kIntroductionIntervalNs = 2'000'000;

constexpr int kBorrowedTurnsMax = 16;  // in a row
// A borrower waits so long for a poller that only takes a look between two sleeps.
constexpr uint64_t kLookBetweenSleepsNs = 20'000;

constexpr uint64_t kTurnsPerReport = 4096;

// Flushes begin, and other tasks run, after so many turns in a row at the latest.
constexpr int kTurnsInARowMax = 4;
constexpr uint64_t kHousekeeperRestsAfterNs = 1'000'000'000;

uint64_t detection_interval_ns(const control::FailureDetectorOptions& options) {
  return std::min(
      {kDetectionIntervalMaxNs, options.suspect_after_ns / 8, options.link_hint_ns / 8});
}

// A commit over an adapter needs a later turn, which only a poller with its own core takes in time.
bool lends_turns(const Fabric& fabric, const PollerOptions& options) {
  return (fabric.traits().shared_memory || (fabric.traits().adapter && options.core >= 0)) &&
         !options.runs_inline && !options.keeps_turn && options.idle == Idle::adaptive &&
         options.priority == 0;
}

bool needs_bell(const Fabric& fabric, const PollerOptions& options) {
  return (fabric.traits().sockets || fabric.traits().events) && !options.runs_inline;
}

}  // namespace

Poller::Poller(const PollerOptions& options, Fabric& fabric, Crew& crew,
               std::unique_ptr<transport::Heartbeats> heartbeats)
    : options_(options),
      fabric_(fabric),
      lender_(lends_turns(fabric, options)),
      thrifty_(lender_ && options.core < 0),
      sockets_(fabric.traits().sockets),
      bell_(needs_bell(fabric, options) && needs_own_thread()
                ? eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK)
                : -1),
      clock_(threads::FastClock::instance()),
      heartbeats_(std::move(heartbeats)),
      detector_(options.detection, *heartbeats_, options.peers),
      detection_interval_ns_(detection_interval_ns(options.detection)),
      crew_(crew) {
  fabric.keep_alive(options.index, [this] {
    crew_.hand_out();
    heartbeats_->beat();
  });
  if (!needs_bell(fabric, options)) return;
  if (sockets_) waiting_room_.promise_calls();
  if (needs_own_thread()) {
    mailbox_.parking_place().ring_instead([bell = bell_.fd()] { (void)eventfd_write(bell, 1); });
  } else {
    join_crew();
  }
}

Poller::~Poller() { stop(); }

Result<void> Poller::start() {
  note_alive(clock_.now_ns());
  if (options_.runs_inline) {
    started_.store(true, std::memory_order_release);
    return {};
  }
  if (task_) {
    return crew_.start().map([this] {
      has_thread_ = true;
      started_.store(true, std::memory_order_release);
      task_->ring();
    });
  }
  if (needs_bell(fabric_, options_) && !bell_)
    return fail(Code::io, "a poller gets no descriptor: raise the limit on open files (ulimit -n)");
  try {
    thread_ = own_thread(formatted("caisson-poll-{}", options_.index), [this] { run(); });
  } catch (const std::system_error& error) {
    return fail(Code::io, std::string("cannot start a poller thread: ") + error.what() +
                              "; raise the limit on threads (ulimit -u)");
  }
  has_thread_ = true;
  if (options_.priority != 0) {
    if (const int error = threads::set_priority(thread_.native_handle(), options_.priority);
        error != 0) {
      stop();
      return fail(Code::denied,
                  formatted("poller {} cannot have the real-time priority {}: {}; raise the limit "
                            "(ulimit -r, or LimitRTPRIO= of the unit), or set poller.priority = 0",
                            options_.index, options_.priority, std::strerror(error)));
    }
  }
  if (options_.core < 0) return {};
  cpu_set_t set;
  CPU_ZERO(&set);
  CPU_SET(static_cast<size_t>(options_.core), &set);
  if (const int error = pthread_setaffinity_np(thread_.native_handle(), sizeof set, &set);
      error != 0) {
    stop();
    return fail(
        Code::invalid,
        formatted(
            "cannot pin poller {} to core {}: {}; choose a core this process may run on, or -1",
            options_.index, options_.core, std::strerror(error)));
  }
  return {};
}

void Poller::add(LogImpl& log, EndpointExchange& exchange) {
  logs_.push_back(&log);
  if (sockets_) return agenda_.add(log.parts().place, log, exchange);
  exchanges_.push_back(&exchange);
}

void Poller::remove(LogImpl& log, EndpointExchange& exchange) {
  std::erase(logs_, &log);
  std::erase(exchanges_, &exchange);
  if (sockets_) agenda_.remove(log.parts().place);
}

bool Poller::call_from_outside(const std::function<void(uint64_t)>& job) {
  if (!options_.runs_inline || !started_.load(std::memory_order_acquire)) return call(job);
  const auto done = std::make_shared<std::promise<void>>();
  const std::future<void> end = done->get_future();
  const bool posted = mailbox_.post_function([&job, done](uint64_t now_ns) {
    job(now_ns);
    done->set_value();
  });
  if (posted) end.wait();
  return posted;
}

void Poller::set_peers(const transport::Reach& reach,
                       const control::FailureDetectorOptions& detection) {
  for_each(options_.peers - reach.peers,
           [&](ReplicaId gone) { suspects_since_ns_[gone.value].store(0); });
  suspected_bits_ &= reach.peers.bits;
  silent_ = silent_ & reach.peers;
  options_.peers = reach.peers;
  options_.far = reach.far;
  detector_.set_peers(detection, reach.peers);
  fabric_.set_peers(options_.index, reach);
  detect_at_ns_ = introduce_at_ns_ = 0;
  for (LogImpl* const log : logs_) log->note_condition();
}

void Poller::on_link(ReplicaId peer, bool up) {
  mailbox_.post_function([this, peer, up](uint64_t) {
    detector_.on_link(peer, up);
    detect_at_ns_ = 0;
    agenda_.call_all();
    // The peer may only be asleep. Once woken, it sends its heartbeat in time.
    if (!up) fabric_.postbox().wake(peer, transport::Postbox::News::urgent);
  });
}

uint32_t Poller::turn() {
  if (closed_) [[unlikely]]
    return 0;
  const uint64_t now_ns = look_at_clock();
  turned_ns_.store(now_ns, std::memory_order_relaxed);
  if (sockets_) fabric_.gather(options_.index);
  uint32_t work = fabric_.serve(options_.index);
  // Heartbeats are read before the mail is handled, so that a question about a leader gets the
  // present state.
  const bool mail = mailbox_.pending();
  const bool direct = direct_messages_ != nullptr && direct_messages_->pending();
  if (mail || direct || now_ns >= detect_at_ns_) {
    detect(now_ns);
    if (unannounced_writes_) wake_followers();
  }
  if (now_ns >= introduce_at_ns_) tell_exchanges(now_ns);
  const bool gather = logs_.size() > 1;
  if (gather) outgoing_.begin();
  if (direct) work += take_direct_messages(now_ns);
  if (mail) work += mailbox_.run(now_ns);
  if (sockets_) {
    work += agenda_.turn(now_ns);
    fabric_.send(options_.index);
  } else {
    for (LogImpl* const log : logs_) work += log->turn(now_ns);
    unannounced_writes_ |= work != 0;
  }
  if (gather) outgoing_.end();
  if (mail) mail_round_.store(mail_round() + 1, std::memory_order_relaxed);
  alerted_ |= mail || direct;
  if (sockets_ && (agenda_.plan(now_ns) || mail) && waiting_room_.calls()) waiting_room_.wake_all();
  if (guest_) [[unlikely]]
    guest_();
  return work;
}

// Advances the own heartbeat, and reads the peers'. True if a suspicion has begun or ended.
bool Poller::detect(uint64_t now_ns) {
  detect_at_ns_ = now_ns + detection_interval_ns_;
  const bool changed = detector_.poll(now_ns) != 0;
  if (sockets_ &&
      (std::exchange(unreachable_, detector_.unreachable()) != detector_.unreachable() || changed))
    agenda_.call_all();
  if (changed) report_suspicions();
  if (!silent_.empty()) hang_up_on_silent(now_ns);
  return changed;
}

// A peer whose machine acknowledges the heartbeats is likely to be overloaded, and new connections
// would wait there behind those of its clients. But a broken proxy acknowledges them, too.
void Poller::hang_up_on_silent(uint64_t now_ns) {
  for_each(ReplicaSet(silent_), [&](ReplicaId peer) {
    if (now_ns < suspects_since_ns(peer) + options_.detection.unreachable_after_ns &&
        fabric_.reaches_machine(options_.index, peer))
      return;
    silent_.remove(peer);
    fabric_.hang_up(options_.index, peer);
    tell_silence_(peer);
  });
}

void Poller::wake_peers(transport::Postbox::News news) {
  for_each(options_.peers, [&](ReplicaId peer) { fabric_.postbox().wake(peer, news); });
}

// Wakes followers that sleep, because they have not seen the latest writes of their leader.
void Poller::wake_followers() {
  unannounced_writes_ = false;
  if (leads()) wake_peers(transport::Postbox::News::entries);
}

bool Poller::leads() const {
  return std::ranges::any_of(logs_, [](const LogImpl* log) { return log->leading() != Term{}; });
}

void Poller::tell_exchanges(uint64_t now_ns) {
  introduce_at_ns_ = now_ns + kIntroductionIntervalNs;
  for (EndpointExchange* const each : exchanges_) each->tell(now_ns);
  if (options_.index == 0) fabric_.look_at_probes(options_.peers);
}

uint32_t Poller::take_direct_messages(uint64_t now_ns) {
  uint32_t taken = 0;
  ReplicaId from;
  while (taken <= kReplicaIdMax && direct_messages_->receive(from, direct_frame_)) {
    direct_handler_->on_direct_message(from, direct_frame_, *this, now_ns);
    expects_until_ns_ = 0;
    ++taken;
  }
  return taken;
}

void Poller::report_suspicions() {
  for_each(options_.peers, [&](ReplicaId peer) {
    const uint64_t bit = uint64_t{1} << peer.value;
    const bool suspected = detector_.suspected(peer);
    if (suspected == ((suspected_bits_ & bit) != 0)) return;
    suspected_bits_ ^= bit;
    suspects_since_ns_[peer.value].store(suspected ? now_ns_ : 0);
    if (suspected) {
      // The kernel may have woken only this node to report a death, so wake the others.
      wake_peers(transport::Postbox::News::urgent);
      alerted_ = true;
      expects_until_ns_ = now_ns_ + kExpectNs;
    }
    if (detector_.evidence(peer) == control::Evidence::silence &&
        (sockets_ || options_.far.has(peer)) && heartbeats_->read(peer).connected) {
      silent_.add(peer);
    } else {
      silent_.remove(peer);
    }
    Event event;
    event.kind = suspected ? Event::Kind::suspect : Event::Kind::recovered;
    event.replica = peer;
    event.evidence = detector_.evidence(peer);
    events_.put(event);
  });
  for (LogImpl* const log : logs_) log->note_condition();
}

void Poller::close_logs() {
  const uint64_t now_ns = look_at_clock();
  for (LogImpl* const log : logs_) log->close(now_ns);
  mailbox_.close_and_run(now_ns);
  waiting_room_.wake_all();
}

void Poller::stop() {
  if (!options_.runs_inline && thread_.joinable()) {
    stop_.store(true, std::memory_order_seq_cst);
    hint();
    thread_.join();
    closed_ = true;  // the thread has closed the logs before it ended
    return;
  }
  if (closed_) return;
  // An inline poller, a task, or a poller whose thread never started.
  if (task_) task_->stop();
  closed_ = true;
  close_logs();
}

// Mail and heartbeats stay with the poller's own thread, whose end is the node's death notice.
void Poller::run_borrowed(LogImpl& log, bool settled) noexcept {
  unannounced_writes_ = true;
  borrowed_turns_.store(borrowed_turns() + 1, std::memory_order_relaxed);
  if (settled && !turn_due()) return log.note_held();
  turned_ns_.store(now_ns_, std::memory_order_relaxed);
  for (int turn = 1; log.turn(now_ns_) >= Intake::kDrainedPerTurn && turn < kBorrowedTurnsMax;
       ++turn)
    look_at_clock();
  // A sleeping poller is woken next, and then spares the borrower these system calls.
  if (!mailbox_.parking_place().holds(transport::WokenBy::any_news)) wake_followers();
}

// One step of a borrower's wait. `until_ns` is 0 at first.
bool Poller::may_lend_soon(uint64_t& until_ns) {
  const threads::ParkingPlace& place = mailbox_.parking_place();
  if (thrifty_ ? !place.sleep_announced() : !place.empty()) return false;
  // A poller that has lost its core, perhaps to this very thread, is awaited only once.
  if (!thrifty_ && until_ns == 0 && unheard_in_turn_.load() == turned_ns_.load()) return false;
  const uint64_t now_ns = clock_.now_ns();
  if (until_ns == 0) until_ns = now_ns + kLookBetweenSleepsNs;
  if (now_ns >= until_ns) unheard_in_turn_.store(turned_ns_.load());
  _mm_pause();
  return now_ns < until_ns;
}

void Poller::run() {
  threads::end_waits_on_time();
  if (options_.priority == 0) threads::prefer_short_turns();
  threads::RealTimeShare share(options_.priority, threads::throttling());
  if (sockets_) run_with_sockets(share);
  Idler idler(*this, share);
  uint64_t turns = 0;
  while (!stop_.load(std::memory_order_relaxed)) {
    const uint32_t work = turn();
    if (turns++ % kTurnsPerReport == 0) {
      turns_.store(turns, std::memory_order_relaxed);
      running_on_.store(sched_getcpu(), std::memory_order_relaxed);
    }
    share.keep(now_ns_);
    idler.after(work, now_ns_);
  }
  close_logs();
}

// A poller with sockets gets all its news through the kernel, and sleeps until there is some, or
// until a deadline. It is a task of the node's crew, unless it needs a thread of its own.
bool Poller::needs_own_thread() const {
  return !sockets_ || options_.core >= 0 || options_.priority != 0 ||
         options_.idle != Idle::adaptive;
}

void Poller::join_crew() {
  task_.emplace(crew_, Crew::Kind::poller, [this](SocketEvents events) {
    if (!started_.load(std::memory_order_acquire)) return Crew::kUntilRung;
    fabric_.note(options_.index, events);
    return take_turns();
  });
  fabric_.join(options_.index, *task_);
  mailbox_.parking_place().ring_instead([this] { task_->ring(); });
}

// The sleep is announced before each turn, so that no news falls between the two.
uint64_t Poller::take_turns() {
  threads::ParkingPlace& place = mailbox_.parking_place();
  running_on_.store(sched_getcpu(), std::memory_order_relaxed);
  for (int turns = 0; turns < kTurnsInARowMax; ++turns) {
    place.announce_sleep(transport::WokenBy::any_news);
    if (turn() != 0 || std::exchange(alerted_, false)) worked_ns_ = now_ns_;
    turns_.store(this->turns() + 1, std::memory_order_relaxed);
    const bool rests = now_ns_ - worked_ns_ >= kHousekeeperRestsAfterNs;
    if (events_.producer_sleeps.load() != rests && events_.producer_sleeps.exchange(rests))
      events_.wake_consumer();
    if (const uint64_t ns = pause_ns(); ns != 0 && place.begin_sleep()) {
      naps_.store(naps() + 1, std::memory_order_relaxed);
      detect_at_ns_ = 0;
      return ns;
    }
  }
  return 0;
}

uint64_t Poller::pause_ns() {
  const uint64_t due_ns = std::min(agenda_.due_ns(), detector_.due_ns());
  if (due_ns <= now_ns_) return 0;
  // The heartbeat of a node waits for a turn of each poller (BeatGate).
  const uint64_t most_ns = options_.detection.suspect_after_ns / (options_.alone ? 5 : 20);
  return std::min(
      {due_ns - std::min(due_ns, look_at_clock()), most_ns, fabric_.pause_ns(options_.index)});
}

void Poller::run_with_sockets(threads::RealTimeShare& share) {
  while (!stop_.load()) {
    uint64_t ns = take_turns();
    share.keep(now_ns_);
    const bool spins =
        options_.idle == Idle::busy || ((options_.core >= 0 || options_.idle == Idle::yield) &&
                                        now_ns_ - worked_ns_ < options_.spin_ns);
    if (!spins && options_.idle == Idle::yield) threads::give_way();
    if (spins || options_.idle == Idle::yield || stop_.load()) {
      ns = 0;
      mailbox_.parking_place().end_sleep();
    }
    if (ns > threads::kSleepMaxNs) share.pause();
    await_news(ns);
  }
}

void Poller::await_news(uint64_t ns) {
  eventfd_t rings = 0;
  if (fabric_.await_news(options_.index, bell_.fd(), ns)) (void)eventfd_read(bell_.fd(), &rings);
}

}  // namespace caisson::engine
