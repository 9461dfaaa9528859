// SPDX-License-Identifier: BSD-3-Clause
// A poller owns its logs. It runs on a thread of its own, pinned if the placement says so, as a
// task of the crew, or inline on the application's thread. Pollers share no data (R39). The thread
// that has a poller's turn counts as the poller's thread meanwhile.
#pragma once

#include <algorithm>
#include <array>
#include <atomic>
#include <cstdint>
#include <memory>
#include <thread>
#include <vector>

#include "base/files.hpp"
#include "caisson/options.hpp"
#include "core/control/failure_detector.hpp"
#include "core/engine/appends/lane_record.hpp"
#include "core/engine/fabrics/fabric.hpp"
#include "core/engine/messages/message_batcher.hpp"
#include "core/engine/poller/agenda.hpp"
#include "core/engine/reports/engine_events.hpp"
#include "core/threads/clock.hpp"
#include "core/threads/mailbox.hpp"
#include "core/threads/scheduling.hpp"
#include "core/threads/turn_loan.hpp"
#include "core/threads/waiting.hpp"
#include "transport/fabric.hpp"

namespace caisson::engine {

inline constexpr uint32_t kPollersMax = 63;
class DirectMessages;
class EndpointExchange;
class LogImpl;
class Poller;

struct PollerOptions {
  uint32_t index = 0;
  bool alone = true;  // the node has no other poller
  bool runs_inline = false;
  int core = -1;  // -1: not pinned
  Idle idle = Idle::adaptive;
  uint64_t spin_ns = 20'000;
  uint32_t priority = 0;  // 0: an ordinary thread
  control::FailureDetectorOptions detection;
  ReplicaId self;
  transport::ReplicaSet peers;  // without self
  transport::ReplicaSet far{};  // those at other sites
  bool keeps_turn = false;      // the user has pinned it, or its appends wait for disks anyway
};

// The one peer of `live` whose death ends a sleep of node `self`: the one with the next lower id,
// or else with the highest. The kernel wakes only one sleeper for a death, and voters stand for
// election in the order of their ids after the dead leader. 0 if `live` is empty.
ReplicaId watched_by(ReplicaId self, ReplicaSet live);

// Handles the direct messages that arrive. Called on the poller's thread.
class DirectMessageHandler {
 public:
  virtual ~DirectMessageHandler() = default;
  virtual void on_direct_message(ReplicaId from, const std::string& frame, Poller& here,
                                 uint64_t now_ns) = 0;
};

class Poller {
 public:
  // `heartbeats` are those of the fabric, as this poller may use them.
  Poller(const PollerOptions& options, Fabric& fabric, Crew& crew,
         std::unique_ptr<transport::Heartbeats> heartbeats);
  ~Poller();  // stops
  Poller(const Poller&) = delete;
  Poller& operator=(const Poller&) = delete;

  // ---- Set-up, before start() ----
  control::FailureDetector& detector() { return detector_; }
  // This poller receives the node's direct messages.
  void serve(DirectMessages& direct_messages, DirectMessageHandler& handler) {
    direct_messages_ = &direct_messages;
    direct_handler_ = &handler;
  }
  // Applications get the suspicions of the node's first poller, so that all logs report the same.
  void report_suspicions_of(const Poller& first) { first_ = &first; }
  // An inline poller runs `guest` at the end of each turn. Null: nothing.
  void host(std::function<void()> guest) { guest_ = std::move(guest); }
  // Messages of its logs to other nodes. They are sent on the poller's thread.
  MessageBatcher& outgoing() { return outgoing_; }
  // Called with each peer whose heartbeats have stopped, if they come by a socket.
  void on_silence(std::function<void(ReplicaId)> tell) { tell_silence_ = std::move(tell); }
  Result<void> start();

  // ---- [any thread] ----
  const MessageBatcher& outgoing() const { return outgoing_; }
  const PollerOptions& options() const { return options_; }
  bool runs_inline() const { return options_.runs_inline; }
  threads::Mailbox& mailbox() { return mailbox_; }
  threads::WaitingRoom& waiting_room() { return waiting_room_; }
  EventRing& events() { return events_; }  // one consumer: the housekeeper
  const threads::FastClock& clock() const { return clock_; }
  int running_on() const { return running_on_.load(std::memory_order_relaxed); }
  uint64_t turns() const { return turns_.load(std::memory_order_relaxed); }
  uint64_t naps() const { return naps_.load(std::memory_order_relaxed); }
  uint64_t borrowed_turns() const { return borrowed_turns_.load(std::memory_order_relaxed); }
  // Grows after each turn with mail, once the replies have left.
  uint64_t mail_round() const { return mail_round_.load(std::memory_order_relaxed); }
  // The time since its last turn began, or since the moment that note_alive() has named.
  uint64_t still_ns() const {
    const uint64_t alive_ns =
        std::max(turned_ns_.load(std::memory_order_relaxed), alive_ns_.load());
    return std::max(clock_.now_ns(), alive_ns) - alive_ns;
  }
  // For work that may hold a sound poller up: it counts as alive through this moment (R59).
  void note_alive(uint64_t through_ns) { alive_ns_.store(through_ns); }
  ReplicaSet suspected_by_node() const { return {first_->suspected_bits_.load()}; }
  // When this poller began to suspect `peer`; 0: it does not.
  uint64_t suspects_since_ns(ReplicaId peer) const { return suspects_since_ns_[peer.value].load(); }
  void on_link(ReplicaId peer, bool up);
  // Ends a sleep of the poller, because there is work in memory that it reads in every turn.
  void hint() {
    fence_for_bell();
    mailbox_.hint();
  }
  // The same for work of the log at this place of the agenda.
  void hint(uint32_t place) {
    if (sockets_) agenda_.ring(place);
    hint();
  }
  // Does the same after each append, and has to be cheap. It leaves short naps alone, which end
  // before a system call would end them.
  void wake_sleeper() {
    fence_for_bell();
    mailbox_.parking_place().wake_sleeper();
  }

  // True if the poller shares its core, and takes no more of it than it must: see idler.hpp.
  bool thrifty() const { return thrifty_; }
  // For a thread that appends: runs `first`, and then turns of `log`, on that thread, if the poller
  // lends its turn. False: the caller has to wake the poller instead.
  // `first` returns true if it has left nothing to do.
  template <class First>
  bool borrow_turn(LogImpl& log, First&& first) {
    if (!may_lend_.load(std::memory_order_relaxed)) return false;
    const auto work = [&] {
      look_at_clock();
      run_borrowed(log, first());
    };
    for (uint64_t until_ns = 0; !loan_.borrow(work);) {
      if (!may_lend_soon(until_ns)) return false;
    }
    // While the poller sleeps, so do the threads that wait for its entries.
    mailbox_.parking_place().end(transport::WokenBy::any_news);
    return true;
  }
  bool borrow_turn(LogImpl& log) {
    return borrow_turn(log, [] { return false; });
  }
  // A thread has asked for the turn lately, and the poller relies on such threads.
  bool lends() const { return clock_.now_ns() < lends_until_ns_.load(std::memory_order_relaxed); }
  // For a thread that waits at a follower, before each look: makes the poller look often.
  void await_entries() {
    if (!thrifty_) return;
    if (!awaited_.load(std::memory_order_relaxed)) awaited_.store(true, std::memory_order_relaxed);
    mailbox_.parking_place().end(transport::WokenBy::urgent_news);
  }

  // Runs `job(now_ns)` on the poller's thread, and waits for it. Before start(), the caller is that
  // thread. False: the poller is closed.
  template <class Job>
  bool call(Job&& job) {
    if (!has_thread_) {
      if (closed_) return false;
      job(look_at_clock());
      return true;
    }
    std::atomic<bool> done{false};
    if (!mailbox_.post_function([&](uint64_t now_ns) {
          job(now_ns);
          done.store(true, std::memory_order_release);
        })) {
      return false;
    }
    threads::Waiter waiter(waiting_room_, kNever);
    while (!done.load(std::memory_order_acquire)) waiter.step();
    return true;
  }

  // The same for a thread that never turns an inline poller, and so waits for its next turn.
  bool call_from_outside(const std::function<void(uint64_t now_ns)>& job);
  // Closes every log and ends the thread. Any thread but the poller's; idempotent.
  void stop();

  // ---- Poller's thread ----
  uint32_t turn();
  void set_peers(const transport::Reach& reach, const control::FailureDetectorOptions& detection);
  // The poller drives each of these from add() until remove().
  void add(LogImpl& log, EndpointExchange& exchange);
  void add(EndpointExchange& of_node) { exchanges_.push_back(&of_node); }
  void remove(LogImpl& log, EndpointExchange& exchange);
  Agenda* agenda() { return sockets_ ? &agenda_ : nullptr; }  // null: each turn visits all logs
  // True if a call that has waited so long keeps its core. On a network every append waits, and
  // would otherwise make a system call.
  bool spins_for_peers(uint64_t idle_ns) const {
    return !fabric_.traits().shared_memory &&
           (options_.idle == Idle::busy || idle_ns < options_.spin_ns);
  }
  // The seals of many logs may keep an adapter busy for longer than a suspicious silence.
  void beat_between_commands() {
    if (fabric_.traits().adapter) heartbeats_->beat();
  }
  // For a thread whose appends need no turn: true if the rest of the work has waited long enough.
  bool turn_due() const {
    return now_ns_ - turned_ns_.load(std::memory_order_relaxed) >= kTurnEveryNs;
  }
  // The time of this turn. It never goes back, even if a processor's counter does.
  uint64_t now_ns() const { return now_ns_; }
  uint64_t look_at_clock() {
    const uint64_t now = clock_.now_ns();
    if (now > now_ns_) now_ns_ = now;
    return now_ns_;
  }

 private:
  static constexpr uint64_t kTurnEveryNs = 20'000;
  class Idler;
  // A poller with a bell does not make other processors fence their stores when it sleeps.
  void fence_for_bell() const {
    if (sockets_ || bell_) threads::full_fence();
  }
  void run();
  void run_borrowed(LogImpl& log, bool settled) noexcept;
  bool may_lend_soon(uint64_t& until_ns);
  bool leads() const;
  uint32_t take_direct_messages(uint64_t now_ns);
  void tell_exchanges(uint64_t now_ns);
  void close_logs();
  bool detect(uint64_t now_ns);
  void report_suspicions();
  void hang_up_on_silent(uint64_t now_ns);
  void wake_peers(transport::Postbox::News news);
  void wake_followers();
  bool needs_own_thread() const;
  void join_crew();
  uint64_t take_turns();  // returns the pause after them
  uint64_t pause_ns();
  void run_with_sockets(threads::RealTimeShare& share);
  void await_news(uint64_t ns);

  PollerOptions options_;  // only the poller may use `peers` and `far`, which change
  Fabric& fabric_;
  const bool lender_;  // it lends its turn, at least at times
  const bool thrifty_;
  const bool sockets_;
  const Descriptor bell_;  // an eventfd that ends a wait for the fabric's news, or none
  const threads::FastClock& clock_;
  std::unique_ptr<transport::Heartbeats> heartbeats_;
  control::FailureDetector detector_;
  const uint64_t detection_interval_ns_;
  uint64_t now_ns_ = 0;
  std::atomic<uint64_t> turned_ns_{0};
  std::atomic<uint64_t> borrowed_turns_{0};
  uint64_t detect_at_ns_ = 0;
  std::function<void()> guest_;
  ReplicaSet silent_;  // suspected peers whose connections are still kept
  std::function<void(ReplicaId)> tell_silence_ = [](ReplicaId) {};
  uint64_t expects_until_ns_ = 0;  // a message of an election is about to arrive
  std::vector<LogImpl*> logs_;
  DirectMessages* direct_messages_ = nullptr;
  DirectMessageHandler* direct_handler_ = nullptr;
  std::string direct_frame_;
  bool unannounced_writes_ = false;  // sleeping peers may not have seen this poller's latest writes
  std::vector<EndpointExchange*> exchanges_;
  uint64_t introduce_at_ns_ = 0;
  bool alerted_ = false;  // by mail or by a suspicion, since the Idler has last looked
  alignas(kCacheLineBytes) std::atomic<bool> awaited_{false};  // see await_entries()
  std::atomic<uint64_t> lends_until_ns_{0};
  std::atomic<bool> may_lend_{thrifty_};
  std::atomic<uint64_t> unheard_in_turn_{0};  // turned_ns_, when a borrower last waited in vain
  threads::TurnLoan loan_;
  threads::Mailbox mailbox_;
  threads::WaitingRoom waiting_room_;
  MessageBatcher outgoing_;
  EventRing events_;
  // Written by the application's thread if inline, else by the thread that calls stop().
  bool closed_ = false;
  std::atomic<bool> stop_{false};
  const Poller* first_ = this;
  std::atomic<uint64_t> suspected_bits_{0};
  std::array<std::atomic<uint64_t>, kReplicaIdMax + 1> suspects_since_ns_{};
  std::atomic<uint64_t> alive_ns_{0};
  std::atomic<int> running_on_{-1};
  std::atomic<uint64_t> turns_{0};
  std::atomic<uint64_t> naps_{0};
  std::atomic<uint64_t> mail_round_{1};
  bool has_thread_ = false;  // constant after start()
  Crew& crew_;
  uint64_t worked_ns_ = 0;
  ReplicaSet unreachable_;
  Agenda agenda_;
  std::atomic<bool> started_{false};
  std::optional<Crew::Task> task_;
  std::thread thread_;
};

}  // namespace caisson::engine
