// SPDX-License-Identifier: BSD-3-Clause
#include "core/engine/poller/idler.hpp"

#include <algorithm>
#include <bit>

#include "core/engine/logs/log_impl.hpp"
#include "core/engine/messages/direct_messages.hpp"

namespace caisson::engine {

namespace {

using transport::WokenBy;

// The housekeeper is woken this long after a deep sleep, so that it delays no election or append.
constexpr uint64_t kHousekeeperAfterNs = 5'000'000;

// A poller sends no heartbeat while it waits for a borrower that has lost its core. If that takes a
// tenth of a suspicious silence, the poller does not lend its turn for this long.
constexpr uint64_t kNoLoansNs = 1'000'000'000;

// A poller that stands by looks so often for the borrower, to which each look costs a cache miss.
constexpr uint64_t kStandByLookNs = 4'000;
// It takes a turn of its own after this time, which moves the log's state between two cores.
constexpr uint64_t kStandByMaxNs = 250'000;

}  // namespace

ReplicaId watched_by(ReplicaId self, ReplicaSet live) {
  if (live.empty()) return {};
  const uint64_t lower = live.bits & ((uint64_t{1} << self.value) - 1);
  return ReplicaId{static_cast<uint8_t>(std::bit_width(lower != 0 ? lower : live.bits) - 1)};
}

void Poller::Idler::after(uint32_t work, uint64_t now_ns) {
  if (now_ns >= housekeeper_at_ns_) [[unlikely]] {
    housekeeper_at_ns_ = kNever;
    poller_.events_.wake_consumer();
  }
  note(work != 0, now_ns);
  if (poller_.lender_ && rules_.pinned && stand_by(now_ns)) return;
  // A thread that asks for the turn would do the same work without moving each entry between two
  // cores. It serves only its own log.
  if (work != 0 && !(lent_ && poller_.logs_.size() == 1 && poller_.leads())) return;
  const threads::Pause pause = threads::pause_for(rules_, state(now_ns));
  switch (pause.kind) {
    case threads::Pause::Kind::spin:
      if (rules_.idle != Idle::busy) _mm_pause();
      return;
    case threads::Pause::Kind::yield: return threads::give_way();
    case threads::Pause::Kind::wait:
      end_sleep();
      return lend_turn_during([&] { poller_.mailbox_.sleep(pause.ns); });
    case threads::Pause::Kind::sleep:
      // The next turn finds work that came before the announcement, and for which no peer would
      // wake this poller. If the kernel cannot do one of the steps, peers are still woken.
      const bool announced = undisturbed() && announced_->woken_by == pause.woken_by;
      rules_.wakeable = announced ? sleep(pause) : announce(pause.woken_by);
  }
}

// Notes who has needed this poller since the last turn.
void Poller::Idler::note(bool worked, uint64_t now_ns) {
  const bool demand = poller_.thrifty_ && poller_.loan_.take_demand();
  const bool lends = demand && now_ns >= lend_from_ns_;
  if (lends)
    poller_.lends_until_ns_.store(now_ns + threads::kSleepAfterNs, std::memory_order_relaxed);
  if (poller_.thrifty_) {
    const bool alerted = std::exchange(poller_.alerted_, false);
    const bool watched = poller_.awaited_.load(std::memory_order_relaxed) &&
                         poller_.awaited_.exchange(false, std::memory_order_relaxed);
    const bool woken = announced_ && announced_->woken_by == WokenBy::urgent_news && !undisturbed();
    const bool appends = worked && now_ns >= poller_.lends_until_ns_ && poller_.leads();
    if (alerted || watched || woken || appends) awaited_until_ns_ = now_ns + threads::kSleepAfterNs;
  }
  if (!worked && !demand) return;
  worked_ns_ = now_ns;
  lent_ = lends;
  // A short sleep stays announced over work that nobody waits for, which saves its fence.
  if (announced_ && (awaited(now_ns) || announced_->woken_by == WokenBy::any_news)) end_sleep();
}

// False: no thread has asked for the turn. Other logs would have to wait for a borrower, and
// several appenders are faster in the poller's batches than in a race for its turn.
bool Poller::Idler::stand_by(uint64_t now_ns) {
  const bool may_lend = poller_.logs_.size() == 1 && poller_.leads() &&
                        poller_.logs_.front()->has_one_appender() && now_ns >= lend_from_ns_;
  if (poller_.may_lend_.load(std::memory_order_relaxed) != may_lend)
    poller_.may_lend_.store(may_lend, std::memory_order_relaxed);
  threads::TurnLoan& loan = poller_.loan_;
  if (!may_lend || !loan.take_demand()) return false;
  end_sleep();
  poller_.lends_until_ns_.store(now_ns + threads::kSleepAfterNs, std::memory_order_relaxed);
  // These lie beside data that the borrower writes, so they are read only once.
  const threads::FastClock& clock = poller_.clock_;
  const DirectMessages* const messages = poller_.direct_messages_;
  const uint64_t until_ns = now_ns + std::min({kStandByMaxNs, rules_.suspect_after_ns / 8,
                                               options_.detection.link_hint_ns / 8});
  const auto called = [&] {
    return poller_.mailbox_.pending() || (messages != nullptr && messages->pending());
  };
  loan.offer();
  for (uint64_t look_ns = clock.now_ns() + kStandByLookNs; !called(); _mm_pause()) {
    now_ns = clock.now_ns();
    if (now_ns < look_ns) continue;
    if (now_ns >= until_ns || !(loan.borrowed() || loan.take_demand())) break;
    threads::give_way();  // other programs may share this core
    look_ns = clock.now_ns() + kStandByLookNs;
  }
  reclaim_turn();
  worked_ns_ = poller_.now_ns_;
  return true;
}

threads::IdleState Poller::Idler::state(uint64_t now_ns) {
  threads::IdleState state;
  state.idle_ns = now_ns - worked_ns_;
  if (state.idle_ns >= threads::kSleepAfterNs) {
    state.calm = threads::may_sleep(rules_) && std::ranges::all_of(poller_.logs_, &LogImpl::calm);
    // No peer can wake this poller to hear a heartbeat.
    if (rules_.events && poller_.detector_.hint_pending()) state.calm = false;
  } else if (!awaited(now_ns)) {
    for (LogImpl* const log : poller_.logs_) {
      if (!log->can_pause(now_ns, threads::kUnawaitedSleepNs))
        awaited_until_ns_ = now_ns + threads::kSleepAfterNs;
    }
  }
  state.asleep_ns = undisturbed() ? now_ns - announced_->at_ns : 0;
  state.awaited = awaited(now_ns);
  state.lent = lent_;
  state.expects_message = now_ns < poller_.expects_until_ns_;
  state.suspects = poller_.suspected_bits_ != 0;
  state.answers_marks =
      rules_.events && std::ranges::any_of(poller_.logs_, [](LogImpl* log) {
        return log->leading() == Term{} && log->endpoint().persists_by() == "target_flush";
      });
  return state;
}

// False: peers have no way to wake this poller.
bool Poller::Idler::announce(WokenBy woken_by) {
  if (announced_ && announced_->woken_by != woken_by) end_sleep();
  own_.announce_sleep(woken_by);
  const auto word = postbox_.announce_sleep(options_.index, woken_by);
  if (word) announced_ = {*word, woken_by, poller_.now_ns_};
  return word.has_value();
}

// False: this kernel cannot do that.
bool Poller::Idler::sleep(const threads::Pause& pause) {
  if (poller_.unannounced_writes_) poller_.wake_followers();
  if (pause.woken_by == WokenBy::any_news) {
    poller_.waiting_room_.fall_silent();
    share_.pause();
  }
  note_depth(pause.deep());
  const ReplicaId watched = watched_by(
      options_.self, options_.peers - options_.far - ReplicaSet{poller_.suspected_bits_});
  if (!pause.deep()) return sleep_once(pause.ns, watched);
  // A word costs the kernel time in every sleep, and no death is urgent for a leader.
  const bool follows = std::ranges::any_of(
      poller_.logs_, [](const LogImpl* log) { return log->leading() == Term{}; });
  const uint64_t turn_at_ns = poller_.now_ns_ + pause.ns;
  do {
    if (!sleep_once(pause.heartbeat_ns, follows ? watched : ReplicaId{})) return false;
    if (!undisturbed() || poller_.detect(poller_.look_at_clock())) return true;
  } while (poller_.now_ns_ < turn_at_ns);
  const auto turns_left_out = static_cast<uint32_t>(pause.ns / threads::kSleepMaxNs);
  for (LogImpl* const log : poller_.logs_) {
    if (undisturbed()) log->replica().scrub(turns_left_out, poller_.now_ns_);
  }
  return true;
}

// The death of `watched` ends the sleep, even if it came since the last look.
bool Poller::Idler::sleep_once(uint64_t ns, ReplicaId watched) {
  poller_.detect_at_ns_ = 0;  // the next turn has to see that death
  if (rules_.events) {
    lend_turn_during([&] {
      if (own_.begin_sleep()) poller_.await_news(ns);
      own_.interrupt_sleep();
    });
    return true;
  }
  const auto death = poller_.heartbeats_->death_notice(watched);
  const std::array words{announced_->word, death.value_or(transport::WakeWord{})};
  bool slept = false;
  lend_turn_during([&] { slept = own_.sleep_on(std::span(words).first(death ? 2 : 1), ns); });
  return slept;
}

void Poller::Idler::end_sleep() {
  if (!announced_) return;
  note_depth(false);
  own_.end_sleep();
  postbox_.end_sleep(options_.index);
  announced_.reset();
  poller_.waiting_room_.wake_all();
}

void Poller::Idler::note_depth(bool deep) {
  if (poller_.events_.producer_sleeps.load(std::memory_order_relaxed) == deep) return;
  poller_.events_.producer_sleeps.store(deep);
  if (!deep) housekeeper_at_ns_ = poller_.now_ns_ + kHousekeeperAfterNs;
}

template <class Block>
void Poller::Idler::lend_turn_during(Block block) {
  poller_.naps_.fetch_add(1, std::memory_order_relaxed);
  if (!poller_.thrifty_ || poller_.now_ns_ < lend_from_ns_) return block();
  poller_.loan_.offer();
  block();
  reclaim_turn();
}

void Poller::Idler::reclaim_turn() {
  const uint64_t woken_ns = poller_.clock_.now_ns();
  poller_.loan_.reclaim();
  if (poller_.look_at_clock() > woken_ns + options_.detection.suspect_after_ns / 10)
    lend_from_ns_ = poller_.now_ns_ + kNoLoansNs;
}

}  // namespace caisson::engine
