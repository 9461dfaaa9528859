// SPDX-License-Identifier: BSD-3-Clause
#include "core/client/remote_appender.hpp"

#include "base/deadline.hpp"
#include "base/text.hpp"
#include "core/client/entry_wait.hpp"

namespace caisson::client {

namespace {

constexpr uint64_t kReopenPauseNs = 50'000'000;

}  // namespace

RemoteAppender::RemoteAppender(engine::RemoteLog& log, const AppenderOptions& options)
    : engine::AnyAppender(threads::OneCaller::Check::exact),
      log_(log),
      options_(options),
      link_(log.take_link()),
      client_(options.client != 0 ? options.client : engine::random_client()),
      opening_(
          Opening{{0, client_, options.resume, options.told.incarnation, options.told.sequence}}),
      window_(options.outstanding_max) {
  log.context().pending().watch({counts_, &counts_->pending_end, &counts_->settled});
}

RemoteAppender::~RemoteAppender() {
  log_.context().stop_pumping(*this);
  ending_ = true;
  if (!drive_until(deadline_in(kLingerNs), [&] { return window_.empty(); }))
    log_.context().pending().note_loss(Code::timed_out);
}

Result<std::unique_ptr<RemoteAppender>> RemoteAppender::open(engine::RemoteLog& log,
                                                             const AppenderOptions& options) {
  if (options.outstanding_max == 0 || options.outstanding_max > AppendWindow::kEntriesMax) {
    return fail(Code::invalid,
                formatted("AppenderOptions::outstanding_max is {}; allowed are 1 to {}",
                          options.outstanding_max, AppendWindow::kEntriesMax));
  }
  if (options.compare_last > (options.resume ? engine::kStreamWindow : 0)) {
    return fail(Code::invalid, formatted("AppenderOptions::compare_last needs `resume`, and is at "
                                         "most {}",
                                         engine::kStreamWindow));
  }
  auto appender = std::make_unique<RemoteAppender>(log, options);
  if (!appender->drive_until(deadline_in(options.timeout_ns),
                             [&] { return !appender->opening_; })) {
    if (appender->link_->connection(Needs::leader) == 0 || !appender->link_->answered())
      return tl::unexpected(appender->link_->failure());
    return fail(Code::timed_out,
                "cannot open a stream on log '" + log.name() +
                    "' in time: the log may be full, or lack a quorum; see caisson status");
  }
  if (appender->ended_ != Code::ok) return tl::unexpected(appender->refused_);
  return appender;
}

// ---- The connection ----

void RemoteAppender::send() {
  const uint64_t connection = link_->connection(Needs::leader);
  if (connection == 0) return;
  if (std::exchange(connection_, connection) != connection) {
    limits_ = link_->opened();
    window_.rewind();
    if (opening_) opening_->id = 0;
  }
  if (opening_) {
    if (opening_->id != 0 || monotonic_ns() < opening_->due_ns) return;
    opening_->id = link_->send(opening_->request);
    ++opening_->unanswered;
    return;
  }
  std::string_view packed;
  while (auto message = window_.next_message(packed)) {
    message->client = client_;
    message->incarnation = incarnation_;
    message->first_sequence -= skipped_;
    message->packed = packed;
    link_->send(std::move(*message));
  }
}

void RemoteAppender::take(const protocol::AppendResult& result) {
  if (result.client != client_ || result.incarnation != incarnation_) return;
  for (const protocol::AppendOutcome& each : result.outcomes) {
    if (!on_failed_attempt_) break;
    if (each.code == Code::not_appended && each.term != Term{})
      on_failed_attempt_(each.sequence + skipped_, each.term);
  }
  Term term;
  for (protocol::AppendOutcome outcome : result.outcomes) {
    outcome.sequence += skipped_;
    if (outcome.code == Code::ok) {
      term = outcome.term;
    } else if (passes_with_the_lead(outcome.code)) {
      link_->give_up({Code::not_leader, "it has lost the lead"});
      break;
    } else if (outcome.code != Code::broken_stream && !result.message.empty()) {
      refused_ = {outcome.code, result.message};
    }
    window_.answer(outcome, limits_.term);
  }
  log_.known_leader().note(term);
}

void RemoteAppender::take(const protocol::StreamOpened& opened) {
  if (!opening_) return;
  if (incarnation_ == 0) {
    if (window_.empty()) {  // else see begin_anew()
      resumed_after_ = opened.last_sequence;
      window_.begin_after(resumed_after_ -
                          std::min<uint64_t>(resumed_after_, options_.compare_last));
      window_.compare_through(resumed_after_);
      apologies_ = opened.apologies;
    }
  } else if (opened.incarnation > incarnation_ + opening_->unanswered) {
    return end({Code::stale_stream, {}});
  } else if (opened.last_sequence + skipped_ < window_.acknowledged()) {
    return end({Code::broken_stream, {}});
  } else {
    window_.settle(opened.last_sequence + skipped_);
  }
  incarnation_ = opened.incarnation;
  opening_.reset();
}

void RemoteAppender::take(uint64_t id, const protocol::Failed& failed) {
  if (passes_with_the_lead(failed.code) || failed.code == Code::timed_out)
    return link_->give_up({failed.code, failed.message});
  if (opening_ && opening_->id == id && incarnation_ != 0 && failed.code == Code::held) {
    *opening_ = {opening_->request, 0, opening_->unanswered - 1, deadline_in(kReopenPauseNs)};
    return;
  }
  end({failed.code, failed.message});
}

void RemoteAppender::end(const Error& why) {
  if (!why.message.empty()) refused_ = why;
  ended_ = why.code;
  if (why.code == Code::closed && has_pending()) {
    dropped_ = true;
    log_.context().pending().note_loss(Code::closed);
  }
  opening_.reset();
  // Without an answer, an entry that was sent may be in the log.
  if (window_.refusal() == Code::ok) window_.rewind();
  const bool says_it = why.code == Code::closed || window_.refusal() == Code::broken_stream;
  // After not_leader a program resumes its stream, which would fence the writer that has it now.
  const Code open = why.code == Code::stale_stream ? Code::fenced : Code::not_leader;
  window_.refuse_all(why.code, says_it ? why.code : open);
}

// The log has forgotten this stream, and has taken none of the outstanding entries. The application
// does not know the stream by its number, so a new one serves as well.
void RemoteAppender::begin_anew() {
  client_ = engine::random_client();
  incarnation_ = 0;
  skipped_ = window_.first() - 1;
  window_.settle(skipped_);
  opening_ = Opening{{0, client_, false}};
}

void RemoteAppender::conclude(Code refusal) {
  // A new stream would hide that an append which was acknowledged below `persisted` is lost.
  if (refusal == Code::aged_out && options_.client == 0 && !window_.in_doubt() &&
      window_.weakest() <= confirmed_)
    return begin_anew();
  if (options_.stop_at_refusal || options_.compare_last != 0) return end({refusal, {}});
  if (refusal == Code::stale_stream || refusal == Code::broken_stream || refusal == Code::aged_out)
    return end({refusal, {}});
  // An earlier connection may still deliver the refused entry. Its number can go to another entry
  // only after a new incarnation has shut that connection out.
  if (window_.in_doubt()) {
    if (std::exchange(reopened_on_, connection_) == connection_) return end({refusal, {}});
    opening_ = Opening{{0, client_, true}};
  } else {
    window_.refuse_all(refusal, refusal);
    // The program may not know of the refusal, and its next append would hide the gap (R4).
    if (window_.unseen_refusal() != Code::ok) ended_ = Code::broken_stream;
  }
}

void RemoteAppender::exchange(uint64_t deadline_ns) try {
  driven_ = true;
  if (ended_ != Code::ok) return link_->hang_up();
  if (link_->hopeless(Needs::leader)) return end(link_->failure());
  send();
  const bool refused = !opening_ && window_.refusal() != Code::ok;
  link_->run(refused ? 0 : std::min(deadline_ns, window_.next_deadline_ns()));
  while (const auto reply = link_->receive()) {
    if (const auto* const result = std::get_if<protocol::AppendResult>(&reply->body)) take(*result);
    if (const auto* const opened = std::get_if<protocol::StreamOpened>(&reply->body)) take(*opened);
    if (const auto* const failed = std::get_if<protocol::Failed>(&reply->body))
      take(reply->id, *failed);
  }
  if (const Code refusal = window_.refusal(); refusal != Code::ok && !opening_) conclude(refusal);
  send();
  if (window_.next_deadline_ns() != kNoDeadline) window_.expire(monotonic_ns());
} catch (const std::exception& error) {  // the process is out of memory, or of open files
  end({Code::io, error.what()});
}

void RemoteAppender::drive(uint64_t deadline_ns) {
  const size_t known = window_.completed.size();
  exchange(deadline_ns);
  if (PendingAppends& pending = log_.context().pending(); ending_ || pending.closing()) {
    for (size_t i = known; i < window_.completed.size(); ++i) {
      if (window_.completed[i].code != Code::ok) pending.note_loss(window_.completed[i].code);
    }
  }
  counts_->settled.store(added_ - window_.size(), std::memory_order_release);
  signal();
}

void RemoteAppender::signal() {
  using Wanted = LeaderLink::Wanted;
  link_->want(!window_.completed.empty() ? Wanted::now
              : window_.all_reported()   ? Wanted::not_at_all
                                         : Wanted::for_replies);
}

template <class Done>
bool RemoteAppender::drive_until(uint64_t deadline_ns, const Done& done) {
  while (!done()) {
    drive(deadline_ns);
    // A program that ends after Ctrl-C still gets its appends out.
    const bool over = ending_ ? monotonic_ns() >= deadline_ns : has_passed(deadline_ns);
    if (ended_ != Code::ok || over) return done();
  }
  return true;
}

void RemoteAppender::keep_going() try {
  log_.context().stir();
  if (!pumped_) log_.context().start_pumping(*this);
  pumped_ = true;
} catch (const std::exception&) {
  pumped_ = false;  // without a thread, the next call of the application sends
}

bool RemoteAppender::pump() {
  const std::unique_lock lock(mutex_, std::try_to_lock);
  if (!lock || std::exchange(driven_, false)) return true;
  const size_t outstanding = window_.size();
  drive(0);
  if (window_.size() != outstanding) log_.context().stir();
  driven_ = false;
  pumped_ = !window_.empty();
  return pumped_;
}

// ---- The application ----

Code RemoteAppender::admit(AppendWindow::Payloads payloads) const {
  if (log_.context().closed()) return Code::closed;
  if (ended_ != Code::ok) return ended_;
  if (payloads.empty()) return Code::invalid;
  uint64_t bytes = 0;
  for (const auto payload : payloads) {
    if (payload.size() > limits_.entry_bytes_max) return Code::too_large;
    bytes += log::entry_bytes(payload.size());
  }
  if (payloads.size() == 1) return Code::ok;
  const bool fits =
      payloads.size() <= std::min(engine::kBatchEntriesMax, options_.outstanding_max) &&
      bytes <= std::min<uint64_t>(limits_.details.batch_bytes_max, protocol::kBatchBytesMax);
  return fits ? Code::ok : Code::too_large;
}

Code RemoteAppender::add(AppendWindow::Payloads payloads, const uint64_t* tag,
                         const AppendOptions& options, uint64_t deadline_ns) try {
  if (const Code code = admit(payloads); code != Code::ok) return code;
  if (!window_.fits(payloads.size(), tag == nullptr)) return Code::again;
  if (tag != nullptr) keep_going();
  if (window_.empty()) link_->begin_waiting();
  window_.add(payloads, tag, options, deadline_ns);
  added_ += payloads.size();
  if (tag != nullptr) counts_->pending_end.store(added_, std::memory_order_release);
  return Code::ok;
} catch (const std::exception&) {
  return Code::no_space;
}

Code RemoteAppender::append_batch_async(AppendWindow::Payloads payloads, uint64_t tag,
                                        const AppendOptions& options) {
  const std::lock_guard lock(mutex_);
  const Code code = add(payloads, &tag, options, deadline_in(options.timeout_ns));
  if (code == Code::again || (code == Code::ok && window_.worth_sending())) drive(0);
  return code;
}

Completion RemoteAppender::append(std::span<const std::byte> payload,
                                  const AppendOptions& options) {
  const std::lock_guard lock(mutex_);
  const uint64_t deadline_ns = deadline_in(options.timeout_ns);
  Code code = Code::again;
  drive_until(deadline_ns, [&] {
    return (code = add({&payload, 1}, nullptr, options, deadline_ns)) != Code::again;
  });
  if (code != Code::ok) return {0, code, {}, {}};
  if (!drive_until(kNoDeadline, [&] { return window_.awaited.has_value(); }))
    window_.expire_awaited();
  if (!window_.empty()) {
    counts_->pending_end.store(added_, std::memory_order_release);  // it is sent after its timeout
    keep_going();
  }
  return *std::exchange(window_.awaited, std::nullopt);
}

size_t RemoteAppender::completions_wait(std::span<Completion> out, uint64_t timeout_ns) {
  const std::lock_guard lock(mutex_);
  auto& completed = window_.completed;
  // As with every appender of an inline engine, this call runs the engine.
  if (log_.context().meanwhile()) log_.context().meanwhile()();
  drive_until(deadline_in(timeout_ns), [&] { return out.empty() || !completed.empty(); });
  const size_t count = std::min(out.size(), completed.size());
  const auto end = completed.begin() + static_cast<ptrdiff_t>(count);
  std::copy(completed.begin(), end, out.begin());
  completed.erase(completed.begin(), end);
  signal();
  return count;
}

Code RemoteAppender::await_completions(uint64_t timeout_ns) {
  const std::lock_guard lock(mutex_);
  const bool reported =
      drive_until(deadline_in(timeout_ns), [&] { return window_.all_reported(); });
  if (has_dropped()) return Code::closed;
  return reported ? Code::ok : Code::timed_out;
}

Code RemoteAppender::shortfall() {
  const std::lock_guard lock(mutex_);
  if (window_.unseen_refusal() == Code::ok && !window_.empty()) drive(0);
  if (window_.unseen_refusal() != Code::ok) return window_.unseen_refusal();
  return window_.empty() ? Code::ok : Code::timed_out;
}

Code RemoteAppender::make_durable(uint64_t timeout_ns) try {
  const uint64_t deadline_ns = deadline_in(timeout_ns);
  const std::lock_guard lock(mutex_);
  if (!drive_until(deadline_ns, [&] { return window_.all_reported(); })) return Code::timed_out;
  if (log_.context().closed()) return Code::closed;
  if (window_.weakest() <= confirmed_) return Code::ok;
  const Code code = await_entry(log_, window_.weakest(), deadline_ns);
  if (code == Code::ok) confirmed_ = window_.weakest();
  // A client that may only append cannot read the entry at a trimmed position.
  const bool unproven = code == Code::not_appended || code == Code::trimmed || code == Code::denied;
  return unproven ? Code::fenced : code;
} catch (const std::exception&) {
  return Code::io;
}

EntryIdentity RemoteAppender::last_identity() const {
  const std::lock_guard lock(mutex_);
  return {client_, incarnation_, window_.last() - skipped_};
}

EntryIdentity RemoteAppender::acknowledged() const {
  const std::lock_guard lock(mutex_);
  return {client_, incarnation_, std::max(window_.acknowledged(), skipped_) - skipped_};
}

Code RemoteAppender::take_apologies(Position through, uint64_t timeout_ns) {
  if (apologies_.empty() || through < apologies_.front().noted) return Code::ok;
  const auto done =
      log_.call<protocol::Done>(protocol::TakeApologies{0, last_identity().client, through},
                                Needs::leader, deadline_in(timeout_ns));
  if (!done) return done.error().code == Code::no_quorum ? Code::timed_out : done.error().code;
  if (done->code == Code::ok)
    std::erase_if(apologies_, [&](const Apology& each) { return each.noted <= through; });
  return done->code;
}

std::string RemoteAppender::explain(Code code) const {
  const std::lock_guard lock(mutex_);
  if (code != Code::ok &&
      (code == refused_.code ||
       (code == Code::not_leader && ended_ != Code::ok && ended_ == refused_.code)))
    return refused_.message;
  if ((code == Code::timed_out || code == Code::again) && ended_ == Code::ok && !link_->served())
    return link_->failure().message;
  return why_refused(log_.name(), code, limits_.entry_bytes_max);
}

Result<int> RemoteAppender::descriptor() {
  const std::lock_guard lock(mutex_);
  return link_->descriptor();
}

// ---- Commands ----

Result<std::unique_ptr<RemoteAppender>> RemoteAppender::open_patiently(engine::RemoteLog& log,
                                                                       AppenderOptions options) {
  for (const uint64_t deadline_ns = deadline_in(options.timeout_ns);;) {
    auto opened = open(log, options);
    if (opened || (opened.error().code != Code::again && opened.error().code != Code::no_quorum))
      return opened;
    options.timeout_ns = time_left_ns(deadline_ns);
    if (options.timeout_ns <= 2 * kReopenPauseNs) return opened;
    options.timeout_ns -= kReopenPauseNs;
    std::this_thread::sleep_for(std::chrono::nanoseconds(kReopenPauseNs));
  }
}

RemoteAppender::Facts RemoteAppender::facts() const {
  const std::lock_guard lock(mutex_);
  return {link_->served() ? link_->node() : ReplicaId{}, limits_.entry_bytes_max, resumed_after_,
          window_.sent_again(), ended_};
}

Result<void> RemoteAppender::leader_found() const {
  const std::lock_guard lock(mutex_);
  if (link_->connection(Needs::leader) != 0) return {};
  return tl::unexpected(link_->failure());
}

void RemoteAppender::abandon() {
  const std::lock_guard lock(mutex_);
  if (ended_ == Code::ok) end({Code::not_appended, {}});
  drive(0);
}

void RemoteAppender::on_failed_attempt(OnFailedAttempt listener) {
  const std::lock_guard lock(mutex_);
  on_failed_attempt_ = std::move(listener);
}

}  // namespace caisson::client
