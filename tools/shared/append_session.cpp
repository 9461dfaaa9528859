// SPDX-License-Identifier: BSD-3-Clause
#include "tools/shared/append_session.hpp"

#include <algorithm>

#include "base/chance.hpp"
#include "base/clock.hpp"
#include "base/text.hpp"
#include "core/log/anonymous_client.hpp"
#include "tools/shared/waiting.hpp"

namespace caisson::tools {

namespace {

using std::chrono::microseconds;
using std::chrono::milliseconds;

// The most payloads without an answer. A log remembers the latest 1024 sequences of a stream, so it
// can recognise each of these payloads when it is sent again.
constexpr size_t kPendingMax = 960;
constexpr uint64_t kPendingBytesMax = 16ull << 20;
// When a stream is resumed, so many of its latest payloads are compared with those in the log.
constexpr uint64_t kComparedMax = kPendingMax;
constexpr size_t kMessageEntriesMax = 256;
constexpr uint64_t kMessageBytesMax = 256ull << 10;
constexpr size_t kQueuedBytesMax = 4ull << 20;
static_assert(kMessageBytesMax <= protocol::kBatchBytesMax);

constexpr milliseconds kAppendCallTimeout{2'000};
constexpr milliseconds kSilence{
    150};  // after such a silence of the leader, ask the others about it
constexpr microseconds kPressurePause{500};
constexpr microseconds kPressurePauseMax{100'000};
constexpr microseconds kDrainWait{1'000};    // to wait for room in the connection's queue
constexpr milliseconds kLastAnswers{1'000};  // to wait for the last answers of a refused stream

}  // namespace

AppendSession::AppendSession(const Cluster& cluster, const AppendSessionOptions& options)
    : options_(options), links_(cluster, options.log, Stay::lasting) {
  if (options_.client == 0) options_.client = log::anonymous_client(random_word());
}

bool AppendSession::has_room() const {
  // Append nothing before all payloads that the log holds have been compared. If one differs, this
  // is another input.
  const bool comparing = !pending_.empty() && held(pending_.front());
  if (comparing && next_sequence_ > resumed_behind_) return false;
  return pending_.size() < kPendingMax && pending_bytes_ < kPendingBytesMax;
}

void AppendSession::push(std::span<const std::byte> payload) {
  const auto now = Clock::now();
  if (pending_.empty()) heard_ = now;
  pending_.push_back({next_sequence_++,
                      std::string(reinterpret_cast<const char*>(payload.data()), payload.size()),
                      now, 0, 0, false, false, 0});
  pending_bytes_ += payload.size();
}

Result<void> AppendSession::connect() {
  if (leader_ != nullptr) return {};
  const auto since = pending_.empty() ? Clock::now() : pending_.front().since;
  const auto link = links_.leader(since + options_.timeout);
  if (!link) return tl::unexpected(link.error());
  leader_ = *link;
  heard_ = Clock::now();
  rewind();
  return {};
}

Result<void> AppendSession::open() {
  const auto opened = open_stream(options_.resume, 0, 0);
  if (!opened && opened.error().code == Code::aged_out) {
    return fail(Code::aged_out,
                "this stream cannot be resumed: it is new, or the log has forgotten it since. "
                "Without --resume it begins again, and every line is appended");
  }
  if (!opened) return tl::unexpected(opened.error());
  incarnation_ = opened->incarnation;
  resumed_behind_ = opened->last_sequence;
  next_sequence_ = resumed_behind_ - std::min(resumed_behind_, kComparedMax) + 1;
  apologies_ = opened->apologies;
  if (options_.history) options_.history->attached(options_.client, incarnation_, apologies_);
  return {};
}

// Asks for the leader until a replica leads and answers.
Result<protocol::StreamOpened> AppendSession::open_stream(bool resume, uint32_t told_incarnation,
                                                          uint64_t told) {
  const auto deadline = Clock::now() + options_.timeout;
  const auto patience =
      std::max(kAppendCallTimeout, std::min(options_.timeout, 5 * kAppendCallTimeout));
  for (;;) {
    if (const auto connected = connect(); !connected) return tl::unexpected(connected.error());
    const auto log = leader_->open_log(options_.log, kAppendCallTimeout);
    if (log) {
      entry_bytes_max_ = log->entry_bytes_max;
      auto opened = leader_->call<protocol::StreamOpened>(
          protocol::OpenStream{leader_->log(), options_.client, resume, told_incarnation, told},
          patience, [&] { return links_.superseded(leader_->node(), log->term); });
      if (opened) return opened;
      const Code code = opened.error().code;
      const bool passing = code == Code::not_leader || code == Code::fenced ||
                           code == Code::closed || code == Code::indefinite ||
                           code == Code::timed_out || code == Code::not_appended ||
                           code == Code::again || code == Code::no_quorum;
      if (!passing || Clock::now() >= deadline) return opened;
    } else if (Clock::now() >= deadline) {
      return tl::unexpected(log.error());
    }
    lose_leader({});
  }
}

void AppendSession::lose_leader(ReplicaId suggestion) {
  if (leader_ != nullptr) links_.drop(leader_->node());
  leader_ = nullptr;
  if (suggestion.value != 0) links_.suggest(suggestion);
}

// Sends all unresolved payloads again, oldest first.
void AppendSession::rewind() { unsent_ = 0; }

// Sends this payload and all later ones again, because the log takes the payloads of a stream only
// in order.
void AppendSession::send_again(const Pending& pending) {
  unsent_ = std::min(unsent_, static_cast<size_t>(pending.sequence - pending_.front().sequence));
}

// Back-pressure: the longer it lasts, the rarer the attempts.
void AppendSession::hold_back() {
  hold_until_ = Clock::now() + next_pause(waited(), kPressurePause, kPressurePauseMax);
}

// False: the connection is gone.
bool AppendSession::send_some() {
  if (Clock::now() < hold_until_) return true;
  while (unsent_ < pending_.size() && leader_->queued_bytes() < kQueuedBytesMax) {
    if (pending_[unsent_].resolved) {
      ++unsent_;
      continue;
    }
    protocol::RequestBody body(std::in_place_type<protocol::Append>);
    auto& append = *std::get_if<protocol::Append>(&body);
    append.log = leader_->log();
    append.client = options_.client;
    append.incarnation = incarnation_;
    append.durability = options_.durability;
    append.first_sequence = pending_[unsent_].sequence;
    uint64_t bytes = 0;
    while (unsent_ < pending_.size() && append.payloads.size() < kMessageEntriesMax) {
      Pending& pending = pending_[unsent_];
      if (pending.resolved) break;  // a message holds consecutive sequences
      if (!append.payloads.empty() && bytes + pending.payload.size() > kMessageBytesMax) break;
      bytes += pending.payload.size();
      append.payloads.push_back(pending.payload);
      if (options_.history && pending.sent == 0 && !held(pending)) note_sending(pending);
      if (pending.sent++ > 0) ++retries_;
      ++pending.open;
      ++unsent_;
    }
    if (options_.history) (void)options_.history->flush();  // the last flush() reports a failure
    if (leader_->send(std::move(body)) == 0) return false;
  }
  return true;
}

Asked AppendSession::asked(const Pending& pending) const {
  return {{options_.client, incarnation_, pending.sequence}, pending.payload, pending.asked_ns};
}

void AppendSession::note_sending(Pending& pending) {
  pending.asked_ns = monotonic_ns();
  options_.history->asked(asked(pending));
}

AppendSession::Pending* AppendSession::find(uint64_t sequence) {
  if (pending_.empty() || sequence < pending_.front().sequence) return nullptr;
  const uint64_t index = sequence - pending_.front().sequence;
  return index < pending_.size() ? &pending_[index] : nullptr;
}

Error AppendSession::refused(const Pending& pending, Code code) const {
  if (held(pending) && code == Code::identity_reused) {
    return Error{
        code,
        formatted("line {} is not the line that the log holds under this number: the input was "
                  "changed or replaced, or this line was not complete when it was appended. "
                  "Nothing was appended. Append the missing lines under another --stream; or leave "
                  "out --resume, and the stream begins again, with every line",
                  pending.sequence)};
  }
  std::string why = formatted("line {} is refused: ", pending.sequence);
  switch (code) {
    case Code::stale_stream:
      why += "another client has opened this stream since; only one may append to it at a time";
      break;
    case Code::broken_stream: why += "a line before it is missing from the log"; break;
    case Code::identity_reused:
      why +=
          "the log holds other bytes under this number: the input is not the one that this stream "
          "began with";
      break;
    case Code::aged_out: why += "the log no longer remembers so old a number"; break;
    case Code::held: why += "a standby is as far behind as it may be"; break;
    case Code::too_large: why += "it is larger than an entry of this log may be"; break;
    default: why += std::string(name(code));
  }
  return Error{code, why};
}

void AppendSession::refuse(Pending& pending, Code code) {
  pending.differs = code == Code::identity_reused;
  if (!refusal_) refusal_ = refused(pending, code);
}

// Sets `moved` if another replica leads, or none, and `pressed` at back-pressure.
void AppendSession::take(const protocol::AppendOutcome& outcome, bool& moved, bool& pressed) {
  Pending* const pending = find(outcome.sequence);
  if (pending == nullptr || pending->resolved) return;  // answered already, by an earlier sending
  // After these four codes this sending of the payload may be in the log, or still get there.
  const bool settled = outcome.code != Code::indefinite && outcome.code != Code::timed_out &&
                       outcome.code != Code::fenced && outcome.code != Code::closed;
  if (settled && pending->open > 0) --pending->open;
  if (held(*pending) && (outcome.code == Code::ok || outcome.code == Code::aged_out)) {
    // The log holds this payload. aged_out: it is too old to be compared.
    pending->resolved = true;
    heard_ = Clock::now();
    ++recognised_;
    if (outcome.code == Code::aged_out) return;
    recognised_through_ = std::max(recognised_through_, outcome.sequence);
    return;
  }
  switch (outcome.code) {
    case Code::ok:
      if (options_.history) {
        options_.history->appended(asked(*pending), outcome.position, options_.durability,
                                   outcome.term);
      }
      pending->resolved = true;
      ++acknowledged_;
      told_ = std::max(told_, outcome.sequence);
      heard_ = Clock::now();
      terms_.insert(outcome.term);
      term_ = std::max(term_, outcome.term);
      if (first_.value == 0 || outcome.position < first_) first_ = outcome.position;
      last_ = std::max(last_, outcome.position);
      return;
    case Code::not_appended:
      if (options_.history && outcome.term.value != 0) {
        options_.history->attempt_refused(asked(*pending), outcome.term);
      }
      [[fallthrough]];
    case Code::again:
    case Code::timed_out:
      pressed = true;
      send_again(*pending);
      return;
    case Code::not_leader:
    case Code::fenced:
    case Code::closed:
    case Code::indefinite: moved = true; return;
    case Code::broken_stream:
      // The log lacks an earlier payload. That is an error only for the oldest unresolved payload.
      if (pending == &pending_.front()) return refuse(*pending, outcome.code);
      pressed = true;
      return send_again(*pending);
    default: return refuse(*pending, outcome.code);
  }
}

Result<void> AppendSession::take(const protocol::AppendResult& result) {
  if (result.client != options_.client || result.incarnation != incarnation_) return {};
  bool moved = false;
  bool pressed = false;
  for (const protocol::AppendOutcome& outcome : result.outcomes) take(outcome, moved, pressed);
  while (!pending_.empty() && pending_.front().resolved) {
    pending_bytes_ -= pending_.front().payload.size();
    pending_.pop_front();
    if (unsent_ > 0) --unsent_;
  }
  if (moved) {
    const ReplicaId next = result.hint.leader == leader_->node() ? ReplicaId{} : result.hint.leader;
    lose_leader(next);
  } else if (pressed) {
    hold_back();
  }
  return {};
}

Result<void> AppendSession::take(const protocol::Reply& reply) {
  if (const auto* result = std::get_if<protocol::AppendResult>(&reply.body)) return take(*result);
  if (const auto* failed = std::get_if<protocol::Failed>(&reply.body)) {
    switch (failed->code) {
      case Code::not_leader:
      case Code::fenced:
      case Code::closed:
      case Code::indefinite: lose_leader(failed->hint.leader); return {};
      case Code::again:
      case Code::timed_out:
        hold_back();
        rewind();
        return {};
      default: return fail(failed->code, leader_->who() + ": " + failed->message);
    }
  }
  return {};
}

Result<void> AppendSession::receive_some(microseconds wait) {
  while (leader_ != nullptr) {
    const auto reply = leader_->receive(wait);
    if (!reply) {
      const Code code = reply.error().code;
      if (code == Code::timed_out || code == Code::again) return {};
      if (code != Code::closed) return tl::unexpected(reply.error());
      lose_leader({});
      return {};
    }
    wait = microseconds(0);
    if (const auto taken = take(*reply); !taken) return taken;
  }
  return {};
}

// A paused leader neither answers nor hangs up. The other replicas know whether there is a newer
// leader.
Result<void> AppendSession::check_time() {
  if (pending_.empty()) return {};
  const auto now = Clock::now();
  if (now - pending_.front().since >= options_.timeout) {
    return fail(Code::timed_out,
                formatted("line {} was not acknowledged within {} s", pending_.front().sequence,
                          options_.timeout.count() / 1000));
  }
  if (leader_ != nullptr && now - heard_ >= kSilence) {
    heard_ = now;
    if (links_.superseded(leader_->node(), term_)) {
      links_.drop(leader_->node());
      leader_ = nullptr;
    }
  }
  return {};
}

// Sends nothing more, and waits for the outcome of the payloads that were sent.
Result<void> AppendSession::end_refused() {
  const auto until = Clock::now() + kLastAnswers;
  const auto open = [this] {
    return std::any_of(pending_.begin(), pending_.end(),
                       [](const Pending& one) { return !one.resolved && one.open > 0; });
  };
  while (leader_ != nullptr && open() && Clock::now() < until) {
    if (const auto received = receive_some(kPressurePause); !received) break;
  }
  if (refusal_->code == Code::broken_stream && options_.durability < Durability::persisted) {
    if (const auto heard = hear_apologies(); !heard) return heard;
  }
  return tl::unexpected(*refusal_);
}

// Acknowledged payloads were lost with their leader. Asks the log which ones, because it has noted
// them durably.
Result<void> AppendSession::hear_apologies() {
  const auto opened = open_stream(true, incarnation_, told_);
  if (!opened) return tl::unexpected(opened.error());
  if (opened->last_sequence >= told_) return tl::unexpected(*refusal_);  // none is lost
  apologies_ = opened->apologies;
  if (options_.history) {
    options_.history->attached(options_.client, opened->incarnation, apologies_);
  }
  lost_ = true;
  // The incarnation that sent these payloads has ended, so the log never appends those that it
  // lacks.
  for (Pending& pending : pending_) {
    if (pending.sequence > opened->last_sequence) pending.open = 0;
  }
  refusal_ = Error{Code::broken_stream,
                   formatted("lines {} to {} were acknowledged at '{}' and are lost with their "
                             "leader; the log holds the lines before. To append them again, run "
                             "the command with the same --stream and --resume",
                             opened->last_sequence + 1, told_, name(options_.durability))};
  return {};
}

void AppendSession::take_apologies() {
  if (apologies_.empty() || leader_ == nullptr) return;
  const Position through = apologies_.back().noted;
  const auto taken = leader_->call<protocol::Done>(
      protocol::TakeApologies{leader_->log(), options_.client, through}, kAppendCallTimeout);
  if (taken && options_.history) {
    options_.history->apologies_taken(options_.client, incarnation_, through);
  }
}

void AppendSession::end_history() const {
  if (options_.history == nullptr) return;
  for (const Pending& pending : pending_) {
    if (pending.resolved || pending.open > 0 || held(pending)) continue;
    Asked last = asked(pending);
    if (last.since_ns == 0) last.since_ns = monotonic_ns();  // never sent
    options_.history->not_appended(last);
  }
}

Result<void> AppendSession::turn(microseconds wait) {
  if (const auto connected = connect(); !connected) return connected;
  if (!send_some()) {
    lose_leader({});
    return check_time();
  }
  if (unsent_ < pending_.size()) {
    const auto held_back =
        std::chrono::duration_cast<microseconds>(hold_until_ - Clock::now()) + microseconds(1);
    wait = std::min(wait, std::max(held_back, kDrainWait));
  }
  if (const auto received = receive_some(wait); !received) return received;
  return refusal_ ? end_refused() : check_time();
}

std::vector<uint64_t> AppendSession::indefinite() const {
  std::vector<uint64_t> sequences;
  for (const Pending& pending : pending_) {
    if (!pending.resolved && pending.open > 0 && !held(pending)) {
      sequences.push_back(pending.sequence);
    }
  }
  return sequences;
}

std::vector<uint64_t> AppendSession::not_appended() const {
  std::vector<uint64_t> sequences;
  for (const Pending& pending : pending_) {
    if (pending.resolved || pending.open != 0) continue;
    if (!held(pending) || pending.differs) sequences.push_back(pending.sequence);
  }
  return sequences;
}

}  // namespace caisson::tools
