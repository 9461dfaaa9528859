// SPDX-License-Identifier: BSD-3-Clause
// The thread of a poller, and how it waits between turns.
//
// On a shared core, each nap and each wake-up costs other threads many times as much as an append.
// A thrifty poller therefore lends its turn to threads that wait for their appends. It also dozes,
// instead of spinning and napping, while no thread waits for the rest of its work.
#include <sched.h>
#include <sys/prctl.h>

#include <algorithm>
#include <bit>

#include "core/control/rehearsal.hpp"
#include "core/engine/poller.hpp"
#include "core/threads/scheduling.hpp"

namespace caisson::engine {

namespace {

using transport::Rest;

// After this idle time, a poller sleeps until there is work. Before that it polls on, with short
// naps, because a longer sleep costs every processor a fence at its beginning.
constexpr uint64_t kRestAfterNs = 2'000'000;
// The bounds of a sleep. A shorter one costs more than it saves, and a longer one saves nothing
// more.
constexpr uint64_t kRestMinNs = 4 * kNapNs;
constexpr uint64_t kRestMaxNs = 10'000'000;
// After a sleep of this length without news, most wake-ups only serve the heartbeats. A turn with
// cold caches costs as much as the wake-up itself, so there is one only every kDeepTurnNs.
constexpr uint64_t kDeepAfterNs = 1'000'000'000;
constexpr uint64_t kDeepTurnNs = 50'000'000;
// The housekeeper is woken this long after a deep sleep, so that it delays no election or append.
constexpr uint64_t kHousekeeperAfterNs = 5'000'000;
constexpr uint64_t kDozeNs = 1'000'000;
// The time of yielding before the first nap. Appends with shorter pauses never meet a nap. On a
// shared core, yielding gives whole time slices to threads that never sleep, while a thread that
// has slept is preferred when it wakes. So only a pinned poller yields.
constexpr uint64_t kYieldNs = 1'000'000;

// A poller sends no heartbeat while it waits for a borrower that has lost its core. If that takes a
// tenth of a suspicious silence, the poller does not lend its turn for this long.
constexpr uint64_t kNoLoansNs = 1'000'000'000;
constexpr int kBorrowedTurnsMax = 16;  // in a row
// A borrower waits so long for a poller that only takes a look between two dozes.
constexpr uint64_t kLookBetweenDozesNs = 20'000;

// A follower that naps between entries rehearses an election this often, instead of one nap, so
// that the code stays in the caches.
constexpr uint64_t kRehearseEveryNs = 2'000'000;

constexpr uint64_t kTurnsPerReport = 4096;

// The longest sleep of a poller. It still sends several heartbeats within the shortest suspicious
// silence.
uint64_t rest_ns(const control::FailureDetectorOptions& options) {
  const uint64_t ns = std::min(options.suspect_after_ns / 5, kRestMaxNs);
  return ns >= kRestMinNs ? ns : 0;
}

}  // namespace

// Several pollers keep the shorter sleep, because their node's heartbeat may skip one of their
// wake-ups (BeatGate). A whole number of sleeps fills the time between two turns.
uint64_t deep_sleep_ns(const PollerOptions& options) {
  const uint64_t light_ns = rest_ns(options.detection);
  if (light_ns == 0) return 0;
  const uint64_t most_ns = options.alone ? (options.detection.suspect_after_ns + 2) / 3 : light_ns;
  const uint64_t sleeps = (kDeepTurnNs + most_ns - 1) / most_ns;
  return (kDeepTurnNs + sleeps - 1) / sleeps;
}

ReplicaId watched_by(ReplicaId self, ReplicaSet live) {
  if (live.empty()) return {};
  const uint64_t lower = live.bits & ((uint64_t{1} << self.value) - 1);
  return ReplicaId{static_cast<uint8_t>(std::bit_width(lower != 0 ? lower : live.bits) - 1)};
}

class Poller::Idler {
 public:
  Idler(Poller& poller, RealTimeShare& share) : poller_(poller), share_(share) {}
  // Waits, unless the turn has found work.
  void after(uint32_t work, uint64_t now_ns);

 private:
  bool is_alert(bool worked, uint64_t now_ns);
  bool may_doze(uint64_t now_ns);
  bool awaits_election() const {
    return poller_.now_ns_ < poller_.expects_until_ns_ && poller_.thrifty_ &&
           poller_.lost_leader_ && !poller_.leads();
  }
  bool is_calm() const { return std::ranges::all_of(poller_.logs_, &LogImpl::calm); }
  bool lies() const { return wake_word_ && own_.lies() && poller_.postbox_->lies(options_.index); }
  bool rest(Rest kind);
  bool sleep();
  bool sleep_deeply();
  void note_depth(bool deep);
  bool sleep_once(uint64_t ns, ReplicaId watched);
  ReplicaId watched() const;
  void nap(uint64_t ns = kNapNs);
  void make_way();
  void get_up();
  void offer_turn();
  void reclaim_turn();

  Poller& poller_;
  RealTimeShare& share_;
  const PollerOptions& options_ = poller_.options_;
  ParkingPlace& own_ = poller_.mailbox_.parking_place();
  const uint64_t give_way_ns_ = options_.core >= 0 ? kYieldNs : 0;
  // The longest sleep; 0: the poller only naps.
  uint64_t rest_ns_ = poller_.postbox_ != nullptr ? rest_ns(options_.detection) : 0;
  const uint64_t deep_sleep_ns_ = deep_sleep_ns(options_);
  std::optional<transport::WakeWord>
      wake_word_;            // peers wake this poller by it; empty: it is awake
  Rest kind_ = Rest::sleep;  // of wake_word_
  uint64_t lies_since_ns_ = 0;
  uint64_t idle_since_ns_ = 0;
  uint64_t spin_until_ns_ = 0;
  uint64_t alert_until_ns_ = 0;
  uint64_t lends_until_ns_ = 0;  // borrowers are expected to serve the appends so long
  uint64_t lend_from_ns_ = 0;    // no loans before this time
  uint64_t housekeeper_at_ns_ = kNever;
  bool offered_ = false;
};

void Poller::Idler::after(uint32_t work, uint64_t now_ns) {
  if (now_ns >= housekeeper_at_ns_) [[unlikely]] {
    housekeeper_at_ns_ = kNever;
    poller_.events_.wake_consumer();
  }
  const bool worked = work != 0 || options_.idle == Idle::busy;
  const bool demand = poller_.thrifty_ && poller_.loan_.take_demand();
  const bool lends = demand && now_ns >= lend_from_ns_;
  if (lends) lends_until_ns_ = now_ns + kRestAfterNs;
  const bool alert = !poller_.thrifty_ || is_alert(worked, now_ns);
  if (worked || demand) {
    idle_since_ns_ = now_ns;
    // A borrower would do the next work itself.
    spin_until_ns_ = alert && !lends ? now_ns + options_.spin_ns : 0;
    if (alert || kind_ == Rest::sleep) get_up();
    if (poller_.way_ns_ != 0) [[unlikely]]
      make_way();
    if (worked) return;
  }
  const uint64_t idle_ns = now_ns - idle_since_ns_;
  // A thread that yields may wait long behind a dying process. A woken one gets a free core.
  if (awaits_election() && rest(Rest::doze)) return;
  if (now_ns < spin_until_ns_) {
    _mm_pause();
  } else if (options_.idle == Idle::yield || idle_ns < give_way_ns_ ||
             now_ns < poller_.expects_until_ns_) {
    give_way();
  } else if (idle_ns >= kRestAfterNs) {
    if (!is_calm() || !rest(Rest::sleep)) nap();
  } else if (alert || !may_doze(now_ns) || !rest(Rest::doze)) {
    const bool due = now_ns - poller_.rehearsed_ns_ >= kRehearseEveryNs && !poller_.leads();
    due ? poller_.rehearse() : nap();
  }
}

// True if a thread or a peer has recently waited for this poller.
bool Poller::Idler::is_alert(bool worked, uint64_t now_ns) {
  const bool alerted = std::exchange(poller_.alerted_, false);
  const bool awaited = poller_.awaited_.load(std::memory_order_relaxed) &&
                       poller_.awaited_.exchange(false, std::memory_order_relaxed);
  const bool roused = wake_word_ && kind_ == Rest::doze && !lies();
  const bool appends = worked && now_ns >= lends_until_ns_ && poller_.leads();
  if (alerted || awaited || roused || appends) alert_until_ns_ = now_ns + kRestAfterNs;
  return now_ns < alert_until_ns_;
}

bool Poller::Idler::may_doze(uint64_t now_ns) {
  for (LogImpl* const log : poller_.logs_) {
    if (!log->can_pause(now_ns, kDozeNs)) alert_until_ns_ = now_ns + kRestAfterNs;
  }
  return now_ns >= alert_until_ns_;
}

// Sleeps until there is news, or the next look is due. The first call only announces the sleep. The
// next turn then finds work that came before the announcement, and for which no peer would wake
// this poller. False: it may not sleep, or cannot.
bool Poller::Idler::rest(Rest kind) {
  if (rest_ns_ == 0) return false;
  if (kind != kind_) get_up();
  kind_ = kind;
  if (!lies()) {
    own_.lie_down(kind);
    if (const auto word = poller_.postbox_->lie_down(options_.index, kind)) {
      wake_word_ = word;
      lies_since_ns_ = poller_.now_ns_;
      return true;
    }
  } else if (sleep()) {
    return true;
  }
  rest_ns_ = 0;  // this kernel cannot do it; sleeping peers are still woken
  return false;
}

// Sleeps until the next turn is due. False: this kernel cannot do that.
bool Poller::Idler::sleep() {
  if (poller_.stirred_) poller_.wake_followers();
  if (kind_ == Rest::doze) {
    const uint64_t ns = awaits_election() ? poller_.expects_until_ns_ - poller_.now_ns_ : kDozeNs;
    return sleep_once(std::min(ns, rest_ns_), watched());
  }
  poller_.waiting_room_.fall_silent();
  share_.pause();
  // A leader that misses a peer needs frequent turns to notice that its quorum is lost.
  const bool deep =
      poller_.now_ns_ - lies_since_ns_ >= kDeepAfterNs && poller_.suspected_bits_ == 0;
  note_depth(deep);
  return deep ? sleep_deeply() : sleep_once(rest_ns_, watched());
}

void Poller::Idler::note_depth(bool deep) {
  if (poller_.events_.producer_sleeps.load(std::memory_order_relaxed) == deep) return;
  poller_.events_.producer_sleeps.store(deep);
  if (!deep) housekeeper_at_ns_ = poller_.now_ns_ + kHousekeeperAfterNs;
}

bool Poller::Idler::sleep_deeply() {
  const uint64_t turn_at_ns = poller_.now_ns_ + kDeepTurnNs;
  // A word costs the kernel time in every sleep, and no death is urgent for a leader.
  const bool follows = std::ranges::any_of(
      poller_.logs_, [](const LogImpl* log) { return log->leading() == Term{}; });
  do {
    if (!sleep_once(deep_sleep_ns_, follows ? watched() : ReplicaId{})) return false;
    if (!lies() || poller_.detect(poller_.look_at_clock())) return true;
  } while (poller_.now_ns_ < turn_at_ns);
  for (LogImpl* const log : poller_.logs_) {
    if (lies()) log->replica().scrub(kDeepTurnNs / kRestMaxNs, poller_.now_ns_);
  }
  return true;
}

ReplicaId Poller::Idler::watched() const {
  return watched_by(options_.self, options_.peers - ReplicaSet{poller_.suspected_bits_});
}

// The death of `watched` ends the sleep, even if it came since the last look.
bool Poller::Idler::sleep_once(uint64_t ns, ReplicaId watched) {
  const auto death = poller_.heartbeats_->death_notice(watched);
  const std::array words{*wake_word_, death.value_or(transport::WakeWord{})};
  poller_.detect_at_ns_ = 0;  // the next turn has to see that death
  poller_.naps_.fetch_add(1, std::memory_order_relaxed);
  offer_turn();
  const bool slept = own_.sleep_on(std::span(words).first(death ? 2 : 1), ns);
  reclaim_turn();
  return slept;
}

void Poller::Idler::nap(uint64_t ns) {
  get_up();
  poller_.naps_.fetch_add(1, std::memory_order_relaxed);
  offer_turn();
  poller_.mailbox_.sleep(ns);
  reclaim_turn();
}

// The kernel may have queued the woken thread behind this one, which would spin first. That thread
// may also borrow the turn during this one nap, and then need not wait for the poller to wake.
void Poller::Idler::make_way() {
  if (options_.core < 0 && options_.idle == Idle::adaptive) nap(poller_.way_ns_);
  poller_.way_ns_ = 0;
}

void Poller::Idler::get_up() {
  if (!wake_word_) return;
  note_depth(false);
  own_.get_up();
  poller_.postbox_->get_up(options_.index);
  wake_word_.reset();
  poller_.waiting_room_.wake_all();
}

void Poller::Idler::offer_turn() {
  const bool lends =
      poller_.thrifty_ || (poller_.way_ns_ != 0 && options_.on_shm && poller_.leads());
  offered_ = lends && poller_.now_ns_ >= lend_from_ns_;
  if (offered_) poller_.loan_.offer();
}

void Poller::Idler::reclaim_turn() {
  if (!offered_) return;
  const uint64_t woken_ns = poller_.clock_.now_ns();
  poller_.loan_.reclaim();
  if (poller_.look_at_clock() > woken_ns + options_.detection.suspect_after_ns / 10)
    lend_from_ns_ = poller_.now_ns_ + kNoLoansNs;
}

// Mail and heartbeats stay with the poller's own thread, whose end is the node's death notice.
bool Poller::run_borrowed(LogImpl& log) noexcept {
  const auto turns = [&] {
    for (int turn = 0; turn < kBorrowedTurnsMax; ++turn) {
      if (log.turn(look_at_clock()) < LogImpl::kDrainedPerTurn) break;
    }
    stirred_ = true;
    // A sleeping poller is woken below, and then spares the borrower these system calls.
    if (!mailbox_.parking_place().holds(Rest::sleep)) wake_followers();
    borrowed_turns_.store(borrowed_turns() + 1, std::memory_order_relaxed);
  };
  for (uint64_t until_ns = 0; !loan_.borrow(turns); _mm_pause()) {
    if (!mailbox_.parking_place().lies()) return false;
    const uint64_t now_ns = clock_.now_ns();
    if (until_ns == 0) until_ns = now_ns + kLookBetweenDozesNs;
    if (now_ns >= until_ns) return false;
  }
  // While the poller sleeps, so do the threads that wait for its entries.
  mailbox_.parking_place().end(Rest::sleep);
  return true;
}

void Poller::run() {
  // Naps end on time. By default they may end 50 us late.
  prctl(PR_SET_TIMERSLACK, 1UL, 0UL, 0UL, 0UL);
  if (options_.priority == 0) prefer_short_turns();
  // The libraries of the codec bind their symbols at first use, which should not be in a failover.
  (void)control::rehearse_election();
  RealTimeShare share(options_.priority, throttling());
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

}  // namespace caisson::engine
