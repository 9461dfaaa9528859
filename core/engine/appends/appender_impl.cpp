// SPDX-License-Identifier: BSD-3-Clause
#include "core/engine/appends/appender_impl.hpp"

#include <algorithm>
#include <bit>

#include "base/text.hpp"
#include "core/engine/logs/log_impl_await.hpp"

namespace caisson::engine {

namespace {

std::string cannot_open(const LogImpl& log, Code code, const AppenderOptions& options) {
  std::string why = "cannot open a stream on log '" + log.name() + "': ";
  switch (code) {
    case Code::not_leader: {
      const Leadership known = log.leadership();
      return why + (known.leader.value == 0
                        ? std::string("no leader is known; wait for one (Engine::wait_ready)")
                        : formatted("replica {} leads; open it there", known.leader));
    }
    case Code::closed: return why + "the engine is closed";
    case Code::aged_out:
      if (!options.resume) {
        return why +
               "the append that AppenderOptions::told names is too long ago to be compared with "
               "the log, which cannot say whether appends were lost. Open the stream without that "
               "option";
      }
      return why +
             "it cannot be resumed, because it is new, or the log has forgotten it since. Without "
             "AppenderOptions::resume it begins anew, with sequence 1";
    case Code::held:
      return why + (log.standbys().empty() ? "too many of its apologies wait; take them first"
                                           : log.standby_text());
    case Code::timed_out: return why + "no quorum confirmed it in time; see the replicas' status";
    default: return why + std::string(caisson::name(code));
  }
}

}  // namespace

AppenderImpl::AppenderImpl(LogImpl& log, uint64_t client, uint32_t outstanding_max)
    : log_(log),
      run_(log.inline_run()),
      poller_(log.poller()),
      clock_(log.poller().clock()),
      inline_(log.poller().runs_inline()),
      client_(client),
      outstanding_max_(outstanding_max),
      lane_(std::make_shared<Lane>(outstanding_max, inline_ ? 0 : log.entry_bytes_max())),
      kept_mask_(2 * std::bit_ceil(outstanding_max) - 1) {
  kept_ = std::make_unique<LaneCompletion[]>(kept_mask_ + 1);
}

AppenderImpl::~AppenderImpl() {
  abandon(claim_.number);
  log_.detach(lane_);
}

Result<std::unique_ptr<AppenderImpl>> AppenderImpl::open(LogImpl& log,
                                                         const AppenderOptions& options,
                                                         client::PendingAppends& pending) {
  if (options.outstanding_max == 0 || options.outstanding_max > kStreamWindow) {
    return fail(Code::invalid,
                formatted("AppenderOptions::outstanding_max is {}; allowed are 1 to {}",
                          options.outstanding_max, kStreamWindow));
  }
  const uint64_t client = options.client != 0 ? options.client : random_client();
  std::unique_ptr<AppenderImpl> impl(new AppenderImpl(log, client, options.outstanding_max));
  Lane::report_to(pending, impl->lane_);
  const uint64_t deadline_ns = log.poller().clock().deadline_ns(options.timeout_ns);
  LogImpl::Opening opening;
  opening.stream = {client, options.resume, options.told.incarnation, options.told.sequence};
  opening.await_leadership = options.await_leadership;
  opening.deadline_ns = deadline_ns;
  opening.lane = impl->lane_;
  replication::OpenedStream opened;
  const Code code = ask(log, std::move(opening), opened);
  if (code != Code::ok) return fail(code, cannot_open(log, code, options));
  impl->incarnation_ = opened.incarnation;
  impl->next_sequence_ = opened.last_sequence + 1;
  impl->apologies_ = std::move(opened.apologies);
  return impl;
}

Code AppenderImpl::ask(LogImpl& log, LogImpl::Opening opening, replication::OpenedStream& opened) {
  auto asked = std::make_shared<Asked>();
  const uint64_t deadline_ns = opening.deadline_ns;
  opening.done = [asked](Code code, replication::OpenedStream became) {
    asked->code = code;
    asked->opened = std::move(became);
    asked->done.store(true);
    asked->caller.wake();
  };
  const bool sleeps = opening.await_leadership && !log.poller().runs_inline();
  log.open_stream(std::move(opening));
  const auto answered = [&] { return asked->done.load(); };
  // The lead may be days away. A thread that napped meanwhile would keep taking its poller's core.
  while (sleeps && !answered()) {
    const uint64_t now_ns = log.poller().clock().now_ns();
    if (now_ns >= deadline_ns) return Code::timed_out;
    asked->caller.sleep(deadline_ns - now_ns, [&] { return !answered(); });
  }
  if (const Code code = log.await(answered, deadline_ns, LogImpl::Wait::to_its_end);
      code != Code::ok)
    return code;
  opened = std::move(asked->opened);
  return asked->code;
}

Code AppenderImpl::take_apologies(Position through, uint64_t timeout_ns) {
  if (apologies_.empty() || through < apologies_.front().noted) return Code::ok;
  LogImpl::Opening opening;
  opening.stream.client = client_;
  opening.taken_through = through;
  opening.deadline_ns = clock_.deadline_ns(timeout_ns);
  replication::OpenedStream now;
  const Code code = ask(log_, std::move(opening), now);
  if (code == Code::ok) apologies_ = std::move(now.apologies);
  return code;
}

// ---- Taking ----

// Returns why this stream takes no appends, apart from missing room.
Code AppenderImpl::ready() {
  if (claim_.number != 0) return Code::again;
  if (lost_) return Code::broken_stream;
  return doubtful_ ? mend() : Code::ok;
}

// Called after appends of this stream were lost or refused. As its entries are a prefix of what was
// submitted (R4), all later ones are lost, too. Once the outcome of each is known, the numbering
// goes on where the stream ends in the log. If the program may not know of the first refusal, the
// numbering keeps its gap instead. The leader then refuses every later append, and says why.
Code AppenderImpl::mend() {
  // idle() is read first, because the poller stores gone_from() before it settles the lane.
  const bool idle = lane_->idle();
  const uint64_t gone_from = lane_->gone_from();
  if (gone_from == kNever) {
    doubtful_ = !idle;
    return Code::ok;
  }
  if (!idle) return log_.leading() == Term{} ? Code::not_leader : Code::again;
  // The log may contain an entry that the lane counts as gone: an append at `all` that is
  // committed, but not known to be persisted by every voter. The log therefore says where the
  // stream ends.
  uint64_t after_the_log = gone_from;
  poller_.call([&](uint64_t) {
    if (log_.closed()) return;
    const replication::OpenedStream now = log_.replica().opened_stream(client_);
    if (now.incarnation != incarnation_) return;
    after_the_log = now.last_sequence + 1;
    // Acknowledged numbers are never used for other entries. The next session notes the lost ones
    // as apologies (R13).
    lost_ = now.last_sequence < lane_->acknowledged();
  });
  if (lost_) return Code::broken_stream;
  if (gone_from == std::exchange(seen_refusal_, 0)) {
    next_sequence_ = after_the_log;
    lane_->forget_gone();
  }
  doubtful_ = false;
  fresh_ = true;
  return Code::ok;
}

inline replication::Submission AppenderImpl::submission(replication::Payloads payloads,
                                                        const How& how) const {
  replication::Submission made{{client_, incarnation_, next_sequence_},
                               payloads,
                               lane_->tag_of(lane_->next_ticket()),
                               how.level};
  made.view = how.view;
  made.name = how.name;
  made.opened_in = lane_->opened_in;
  return made;
}

// For a thread that has the poller's turn. The log itself checks everything that is not of this
// stream alone.
inline Code AppenderImpl::submit_here(replication::Payload payload, uint64_t tag, const How& how,
                                      Completion* now) {
  lane_->start_over_if_empty();
  if (!lane_->fits(1, 0)) [[unlikely]]
    return closed_or(Code::again);
  replication::Submission one = submission({&payload, 1}, how);
  if (now != nullptr) one.waits_since_ns = poller_.now_ns();
  const replication::Taken taken = log_.submit(one);
  if (taken.code != Code::ok) [[unlikely]]
    return closed_or(taken.code);
  if (now != nullptr && taken.done.position.value != 0) {
    now->code = Code::ok;
    now->position = taken.done.position;
    now->term = taken.done.term;
    lane_->acknowledge(next_sequence_);
  } else if (how.waits) {
    lane_->admit_awaited(tag, how.deadline_ns, next_sequence_);
  } else {
    lane_->admit(tag, how.deadline_ns, next_sequence_, true);
  }
  took(1);
  return Code::ok;
}

// False: the append has to go through the lane, which also waits for room, and reports refusals.
bool AppenderImpl::submit_in_borrowed_turn(replication::Payload payload, uint64_t tag,
                                           const How& how, Completion* now) {
  bool taken = false;
  poller_.borrow_turn(log_, [&] {
    if (!lane_->clear()) log_.turn(poller_.now_ns());  // or all later appends would queue up, too
    taken = lane_->clear() && !log_.holds_appends_back() &&
            submit_here(payload, tag, how, now) == Code::ok;
    // A poller that stands by goes on with an append for which the caller does not wait.
    return now != nullptr ? now->code == Code::ok : taken && !poller_.thrifty();
  });
  return taken;
}

inline void AppenderImpl::announce(size_t entries, const How& how) {
  if (!has_agenda_) return poller_.wake_sleeper();
  pushing_ = true;
  log_.note_pushed(static_cast<int64_t>(entries), how.level);
}

// The application looks for outcomes in vain, so no further entry is worth waiting for.
void AppenderImpl::end_pushing() {
  if (std::exchange(pushing_, false) && lane_->waits_for_a_turn())
    log_.note_pushed(Gathering::kAll, Durability::persisted);
}

inline Code AppenderImpl::take(replication::Payload payload, uint64_t tag, const How& how,
                               Completion* now) {
  if (payload.size() > log_.entry_bytes_max()) [[unlikely]]
    return Code::too_large;
  if (claim_.number != 0 || doubtful_ || lost_) [[unlikely]] {
    if (const Code code = ready(); code != Code::ok) return closed_or(code);
  }
  if (inline_) return submit_here(payload, tag, how, now);
  if (log_.closed()) return Code::closed;
  if (log_.leading() == Term{}) return Code::not_leader;
  // A turn costs more than the copy of a short payload, unless the caller needs one anyway.
  const bool worth_a_turn = how.waits || payload.size() >= kWorthATurnBytes;
  past_the_lane_ = worth_a_turn && submit_in_borrowed_turn(payload, tag, how, now);
  if (past_the_lane_) return Code::ok;
  const size_t bytes = payload.size() + how.name.size();
  if (!lane_->fits(1, Lane::ring_bytes_of(bytes))) return Code::again;
  LaneRecord one = record(tag, how, next_sequence_, bytes);
  if (!how.name.empty()) one.end_with_name(how.name.size());
  lane_->push(one, payload, how.name);
  lane_->publish();
  if (!how.waits) announce(1, how);  // else await() sees to that
  took(1);
  return Code::ok;
}

Code AppenderImpl::append_async(std::span<const std::byte> payload, uint64_t tag,
                                const AppendOptions& options) {
  if (!inline_ || !run_.takes(*lane_) || !fits_a_run(payload, options)) {
    return append_outside_run(payload, tag, options);
  }
  lane_->admit(tag, kNever, next_sequence_++, true);
  run_.add(payload);
  return Code::ok;
}

Code AppenderImpl::append_outside_run(std::span<const std::byte> payload, uint64_t tag,
                                      const AppendOptions& options) {
  if (full()) [[unlikely]]
    return closed_or(Code::again);
  const Code code = take(payload, tag, how(options));
  if (code == Code::ok && inline_ && !doubtful_ && fits_a_run(payload, options)) {
    const auto room = static_cast<uint32_t>(outstanding_max_ - outstanding());
    run_.begin(*lane_, {client_, incarnation_, next_sequence_},
               std::min(room, lane_->tickets_left()));
  }
  return code;
}

inline LaneRecord AppenderImpl::record(uint64_t tag, const How& how, uint64_t sequence,
                                       size_t payload_bytes) const {
  LaneRecord record;
  record.tag = tag;
  record.deadline_ns = how.deadline_ns;
  record.identity = {client_, incarnation_, sequence};
  record.payload_bytes = static_cast<uint32_t>(payload_bytes);
  record.level = how.level;
  record.view = how.view;
  if (fresh_) record.flags |= LaneRecord::kFresh;
  if (how.waits) record.flags |= LaneRecord::kOffer;
  return record;
}

Code AppenderImpl::append_batch_async(std::span<const std::span<const std::byte>> payloads,
                                      uint64_t tag, const AppendOptions& options) {
  if (payloads.empty()) return Code::invalid;
  uint64_t lane_bytes = 0;
  for (const auto payload : payloads) {
    if (payload.size() > log_.entry_bytes_max()) return Code::too_large;
    lane_bytes += Lane::ring_bytes_of(payload.size());
  }
  const size_t entries_max =
      std::min({kBatchEntriesMax, outstanding_max_, log_.options().outstanding_max});
  if (payloads.size() > entries_max || lane_bytes > log_.ring_bytes() / 4) return Code::too_large;
  if (const Code code = ready(); code != Code::ok) return closed_or(code);
  if (full()) return closed_or(Code::again);
  const How how = this->how(options);
  if (inline_) return take_batch_inline(payloads, tag, how);
  if (lane_bytes > lane_->batch_ring_bytes_max()) return Code::too_large;
  if (log_.closed()) return Code::closed;
  if (log_.leading() == Term{}) return Code::not_leader;
  if (!lane_->fits(static_cast<uint32_t>(payloads.size()), lane_bytes)) return Code::again;
  for (size_t i = 0; i < payloads.size(); ++i) {
    LaneRecord entry = record(tag, how, next_sequence_ + i, payloads[i].size());
    if (i == 0) {
      entry.batch_count = static_cast<uint16_t>(payloads.size());
    } else {
      entry.flags &= static_cast<uint8_t>(~LaneRecord::kFresh);
    }
    if (i + 1 != payloads.size()) entry.flags &= static_cast<uint8_t>(~LaneRecord::kReports);
    lane_->push(entry, payloads[i]);
  }
  lane_->publish();
  announce(payloads.size(), how);
  past_the_lane_ = false;
  took(payloads.size());
  return Code::ok;
}

Code AppenderImpl::take_batch_inline(std::span<const std::span<const std::byte>> payloads,
                                     uint64_t tag, const How& how) {
  if (!lane_->fits(1, 0)) return closed_or(Code::again);
  replication::Submission batch = submission(payloads, how);
  batch.grouping = replication::Grouping::batch_resolved_once;
  if (const Code code = log_.replica().submit(batch).code; code != Code::ok) return closed_or(code);
  const auto count = static_cast<uint32_t>(payloads.size());
  // The whole batch has one ticket. If it is lost, its first number is the lowest lost one.
  lane_->admit(tag, how.deadline_ns, next_sequence_, true, count);
  took(count);
  return Code::ok;
}

// ---- Completions ----

size_t AppenderImpl::completions(std::span<Completion> out) {
  if (inline_) poller_.turn();
  size_t count = 0;
  while (count < out.size() && kept_read_ != kept_written_) {
    tell(kept_[kept_read_++ & kept_mask_], out[count++]);
  }
  const auto take = [&](const LaneCompletion& next) {
    heed(next);
    tell(next, out[count++]);
  };
  while (count < out.size() && lane_->pop_some(out.size() - count, take) != 0) {
  }
  // A poller with its own core empties the lane while this thread fills it, which is faster.
  if (count == 0 && past_the_lane_ && !poller_.thrifty() && lane_->unfinished() != 0 &&
      poller_.borrow_turn(log_))
    lane_->pop_some(out.size(), take);
  if (count == 0) end_pushing();
  pushing_ = false;
  return count;
}

size_t AppenderImpl::completions_wait(std::span<Completion> out, uint64_t timeout_ns) {
  size_t count = 0;
  const auto taken = [&] {
    if (poller_.thrifty() && lane_->waits_for_a_turn()) poller_.borrow_turn(log_);
    return out.empty() || (count = completions(out)) != 0;
  };
  (void)log_.await(taken, clock_.deadline_ns(timeout_ns));
  return count;
}

void AppenderImpl::keep(const LaneCompletion& completion) {
  kept_[kept_written_++ & kept_mask_] = completion;
}

Completion AppenderImpl::append(std::span<const std::byte> payload, const AppendOptions& options) {
  How how = this->how(options);
  how.waits = true;
  // Every path returns this object, so that it is built in the caller's memory and never copied.
  Completion done{0, Code::again, {}, {}};
  Code code = take(payload, 0, how, &done);
  if (done.code == Code::ok) [[likely]] {
    // The usual case: the entry is placed, persisted and counted at once.
    if (inline_ && appends_++ % kAppendsPerLook == 0) [[unlikely]] {
      poller_.look_at_clock();
      if (poller_.turn_due()) poller_.turn();
    }
    return done;
  }
  if (code == Code::again) [[unlikely]] {
    // Back-pressure: wait until the log makes room. Completions of other appends that arrive
    // meanwhile are kept apart, and need none of this room.
    const Code waited = log_.await(
        [&] {
          code = take(payload, 0, how);
          if (code != Code::again) return true;
          while (const LaneCompletion* const other = pop()) keep(*other);
          return false;
        },
        how.deadline_ns);
    if (waited == Code::closed) code = Code::closed;
  }
  if (code != Code::ok) [[unlikely]] {
    done.code = code;
    return done;
  }
  done = await(lane_->next_ticket() - 1);
  if (done.code == Code::again) [[unlikely]]
    --next_sequence_;  // taken back, so the next append gets this number
  else if (done.code != Code::ok && done.code != Code::timed_out) [[unlikely]]
    seen_refusal_ = next_sequence_ - 1;
  return done;
}

Completion AppenderImpl::await(uint32_t ticket) {
  Completion result;
  bool borrowed = poller_.borrow_turn(log_);
  if (borrowed && turn_for(ticket, result)) return result;
  // The caller would otherwise wait for the end of the poller's nap.
  log_.hint();
  const auto resolved = [&] {
    if (turn_for(ticket, result)) return true;
    // A poller that was awake may have begun its nap without this append.
    borrowed = (borrowed && poller_.thrifty()) || poller_.borrow_turn(log_);
    return false;
  };
  // The lane ends the append at its deadline, so the wait needs no deadline.
  if (log_.await(resolved, kNever, LogImpl::Wait::to_its_end) == Code::closed) {
    result.code = Code::closed;
  }
  return result;
}

// Looks for the final completion of `ticket`; keeps the others.
bool AppenderImpl::turn_for(uint32_t ticket, Completion& out) {
  while (const LaneCompletion* const next = pop()) {
    if (next->ticket != ticket) {
      keep(*next);
    } else if (next->final) {
      tell(*next, out);
      return true;
    }
  }
  return false;
}

Code AppenderImpl::await_completions(uint64_t timeout_ns) {
  end_pushing();
  if (inline_ && !log_.closed()) log_.replica().flush();
  const Code code = log_.await(
      [&] {
        while (const LaneCompletion* const next = pop()) keep(*next);
        return lane_->unfinished() == 0;
      },
      clock_.deadline_ns(timeout_ns));
  return lane_->dropped() ? Code::closed : code;
}

Code AppenderImpl::shortfall() {
  if (inline_ && !lane_->idle()) poller_.turn();
  const bool idle = lane_->idle();  // it is read first, as in mend()
  const uint64_t gone_from = lane_->gone_from();
  if (gone_from != kNever && gone_from != seen_refusal_) return lane_->gone_with();
  return idle ? Code::ok : Code::timed_out;
}

Code AppenderImpl::make_durable(uint64_t timeout_ns) {
  const uint64_t deadline_ns = clock_.deadline_ns(timeout_ns);
  if (const Code awaited = await_completions(timeout_ns); awaited != Code::ok) return awaited;
  // All entries of this stream lie at or below the leader's tail, or are lost. So wait until that
  // tail is committed.
  Term term;
  Position tail;
  const auto look = [&](uint64_t) {
    if (log_.closed()) return;
    const replication::OpenedStream now = log_.replica().opened_stream(client_);
    const bool whole =
        now.incarnation == incarnation_ && now.last_sequence >= lane_->acknowledged();
    term = whole ? log_.replica().leading() : Term{};
    tail = log_.state().tail().position;
  };
  if (!poller_.call(look)) return Code::closed;
  const Term asked = term;
  if (asked == Term{}) return Code::fenced;
  const Position target = tail;
  const Code waited = log_.await(
      [&] { return log_.state().committed() >= target || log_.leading() != asked; }, deadline_ns);
  if (waited != Code::ok) return waited;
  if (!poller_.call(look)) return Code::closed;
  return term == asked && log_.state().committed() >= target ? Code::ok : Code::fenced;
}

// ---- Claims ----

Result<replication::Claim> AppenderImpl::claim(uint32_t payload_bytes) {
  if (payload_bytes > log_.entry_bytes_max()) {
    return fail(Code::too_large, formatted("a claim of {} bytes: log '{}' takes at most {}",
                                           payload_bytes, log_.name(), log_.entry_bytes_max()));
  }
  if (claim_.number != 0)
    return fail(Code::again, "a claim of this appender is open: submit or abandon it");
  if (doubtful_) {
    if (const Code code = mend(); code != Code::ok)
      return fail(closed_or(code), "the stream is recovering");
  }
  if (full() || !lane_->fits(1, 0)) {
    return fail(closed_or(Code::again), "too many appends are outstanding: take completions first");
  }
  Result<replication::Claim> result = fail(Code::closed, "the engine is closed");
  poller_.call([&](uint64_t now_ns) {
    if (log_.closed()) return;
    if (!inline_ && lane_->front() != nullptr) {
      result = fail(Code::again, "earlier appends of this stream are still waiting to be taken");
    } else {
      result = log_.replica().claim(payload_bytes, now_ns);
    }
  });
  if (result) claim_ = *result;
  return result;
}

Code AppenderImpl::submit(uint64_t number, uint32_t payload_bytes, uint64_t tag,
                          const AppendOptions& options) {
  if (number == 0 || number != claim_.number) return Code::fenced;
  if (payload_bytes > claim_.payload_bytes) return Code::too_large;
  const replication::Claim claim = claim_;
  claim_ = {};
  const How how = this->how(options);
  Code code = Code::closed;
  // The caller waits until this job is done, so the job may use both ends of the lane.
  poller_.call([&](uint64_t) {
    if (log_.closed()) return;
    const replication::Payload payload{claim.payload, payload_bytes};
    code = log_.replica().submit_claim(claim, submission({&payload, 1}, how));
    if (code == Code::ok) return lane_->admit(tag, how.deadline_ns, next_sequence_, true);
    // The caller has given up this claim. It must not stay open, because the log takes no append
    // while a claim is open.
    log_.replica().abandon_claim(claim);
  });
  if (code == Code::ok) took(1);
  return code;
}

void AppenderImpl::abandon(uint64_t number) {
  if (number == 0 || number != claim_.number) return;
  const replication::Claim claim = std::exchange(claim_, {});
  poller_.call([&](uint64_t) {
    if (!log_.closed()) log_.replica().abandon_claim(claim);
  });
}

}  // namespace caisson::engine
