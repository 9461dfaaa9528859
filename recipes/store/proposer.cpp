// SPDX-License-Identifier: BSD-3-Clause
#include "recipes/store/proposer.hpp"

#include <array>
#include <future>

#include "base/text.hpp"

namespace caisson::recipes::store {

namespace {

// The stream takes 1,024 of them. The others wait for it, or are being applied.
constexpr size_t kWindowCommands = 4096;
constexpr uint64_t kWindowBytes = 16 << 20;
// While commands are outstanding, a failed stream is noticed after this time at the latest.
constexpr uint64_t kTendNs = kSecondNs / 100;
constexpr uint64_t kRestNs = 60 * kSecondNs;
// An attempt to open the stream ends after this time, so that it follows a change of the leader.
constexpr uint64_t kOpeningNs = 5 * kSecondNs;

tl::unexpected<Error> not_sent(const std::string& why) {
  return fail(Code::again, "the command was not sent in time: " + why);
}

tl::unexpected<Error> not_answered(const std::string& why) {
  return fail(Code::timed_out, "the command has no answer, and may be applied or not: " + why);
}

}  // namespace

void Proposer::start() {
  worker_.start("caisson-submit", [this] { return tend(); });
}

Result<Answer> Proposer::submit(std::string_view command) {
  const uint64_t deadline_ns = deadline_in(shared_.options.timeout_ns);
  const auto promise = std::make_shared<std::promise<Result<Answer>>>();
  auto answer = promise->get_future();
  const auto keep = [promise](Result<Answer> given) { promise->set_value(std::move(given)); };
  if (auto taken = take({std::string(command), keep, deadline_ns}, true); !taken)
    return tl::unexpected(taken.error());
  const auto comes_within = [&](uint64_t ns) {
    return answer.wait_for(std::chrono::nanoseconds(ns)) == std::future_status::ready;
  };
  while (const uint64_t left_ns = time_left_ns(deadline_ns)) {
    if (comes_within(std::min(left_ns, kInterruptLookNs))) return answer.get();
  }
  expire();
  // Another thread may be ending the command just now.
  return comes_within(kTendNs) ? answer.get() : not_answered(shared_.why_behind());
}

Result<void> Proposer::submit_async(std::string_view command, Store::Done done) {
  return take({std::string(command), std::move(done), deadline_in(shared_.options.timeout_ns)},
              false);
}

Result<void> Proposer::take(Command command, bool awaited) {
  if (const uint64_t most = shared_.command_bytes_max; command.bytes.size() > most) {
    return fail(Code::too_large, formatted("the command has {} bytes, and an entry of log '{}' at "
                                           "most {}. Split it, or raise entry_bytes_max",
                                           command.bytes.size(), shared_.options.log, most));
  }
  std::unique_lock lock(mutex_);
  const auto may_go_on = [this] {
    return closed_ || (window_.size() < kWindowCommands && window_bytes_ < kWindowBytes);
  };
  if (!may_go_on()) {
    collect();
    if (InApplication::of(&shared_.machine))
      return fail(Code::busy,
                  "too many commands are outstanding, and a callback cannot wait. Submit from "
                  "another thread");
    if (!await(room_, lock, command.deadline_ns, may_go_on)) return not_sent(shared_.why_behind());
  }
  if (closed_) return fail(Code::closed, "the store is closed");
  if (forwards_ && window_.empty() && shared_.log().leadership().is_self) failed_ = true;
  window_bytes_ += command.bytes.size();
  window_.push_back(std::move(command));
  ++taken_;
  hand_over();
  if (awaited || (handed_ + 1 == window_.size() && !barrier_)) collect();
  if (std::exchange(rests_, false)) worker_.wake();
  return {};
}

void Proposer::hand_over() {
  if (barrier_ && applied_ >= *barrier_) {
    handed_ = 0;
    first_sequence_ = 1;
    handed_after_ = *std::exchange(barrier_, std::nullopt);
  }
  for (; !failed_ && !barrier_ && handed_ < window_.size(); ++handed_) {
    const Code code = stream_->append_async(as_bytes(window_[handed_].bytes), 0);
    if (code == Code::again) return;
    if (code != Code::ok) return fail_stream(code);
  }
}

// A look that finds no completion also tells the stream that no further command is worth waiting
// for.
void Proposer::collect() {
  std::array<Completion, 128> done;
  while (const size_t count = failed_ ? 0 : stream_->completions_wait(done, 0)) {
    for (const Completion& each : std::span(done).first(count)) {
      if (each.code != Code::ok) return fail_stream(each.code);
    }
    hand_over();
  }
}

void Proposer::fail_stream(Code code) {
  failed_ = true;
  trouble_ = stream_->explain(code);
}

void Proposer::end_first(Result<Answer> answer, Calls& calls) {
  calls.emplace_back(std::move(window_.front().done), std::move(answer));
  window_bytes_ -= window_.front().bytes.size();
  window_.pop_front();
  if (handed_ == 0) return;
  --handed_;
  ++first_sequence_;
}

void Proposer::make(Calls& calls) const {
  const InApplication inside(&shared_.machine);
  for (auto& [done, answer] : calls) {
    if (done) done(std::move(answer));
  }
}

void Proposer::refill() {
  const std::lock_guard lock(mutex_);
  if (handed_ < window_.size()) collect();
}

void Proposer::deliver(std::vector<Outcome>& outcomes, Position applied) {
  Calls calls;
  calls.reserve(outcomes.size());
  {
    const std::lock_guard lock(mutex_);
    for (Outcome& each : outcomes) {
      // Other commands have timed out, or are applied for a second time after a load.
      if (handed_ == 0 || each.sequence != first_sequence_ || each.token.position <= handed_after_)
        continue;
      end_first(std::move(each.answer).map([&](std::string&& bytes) {
        return Answer{std::move(bytes), each.token};
      }),
                calls);
    }
    applied_ = std::max(applied_, applied);
    hand_over();
    if (handed_ < window_.size()) collect();
  }
  outcomes.clear();
  room_.notify_all();
  make(calls);
}

void Proposer::skip_to(Position position) {
  Calls calls;
  {
    const std::lock_guard lock(mutex_);
    if (position <= applied_) return;
    failed_ = true;
    while (handed_ != 0)
      end_first(not_answered("this replica has gone on from the snapshot of another one"), calls);
  }
  make(calls);
}

void Proposer::hold_back() {
  const std::lock_guard lock(mutex_);
  if (!barrier_) failed_ = true;
}

void Proposer::expire() {
  Calls calls;
  {
    const std::lock_guard lock(mutex_);
    const uint64_t now_ns = monotonic_ns();
    while (!window_.empty() && window_.front().deadline_ns <= now_ns) {
      const std::string why = trouble_.empty() ? shared_.why_behind() : trouble_;
      if (handed_ != 0 && !barrier_) failed_ = true;
      end_first(handed_ != 0 ? not_answered(why) : not_sent(why), calls);
    }
  }
  make(calls);
}

uint64_t Proposer::tend() {
  expire();
  std::unique_lock lock(mutex_);
  rests_ = std::exchange(taken_, 0) == 0 && window_.empty();
  if (window_.empty()) return rests_ ? kRestNs : kTendNs;
  hand_over();
  collect();
  if (!failed_) return kTendNs;
  const uint64_t deadline_ns = std::min(window_.front().deadline_ns, deadline_in(kOpeningNs));
  lock.unlock();
  reopen(deadline_ns);
  return kTendNs;
}

// No other thread uses a stream that has failed. It ends first, because one that forwards goes on
// sending by itself.
void Proposer::reopen(uint64_t deadline_ns) {
  stream_.reset();
  Log& log = shared_.log();
  const Leadership known = log.leadership();
  if (known.leader == ReplicaId{}) {
    const std::lock_guard lock(mutex_);
    trouble_.clear();  // the end of the stream is no longer the reason
    return;
  }
  const bool forwards = !known.is_self;
  auto opened = log.appender(
      {.client = client_, .timeout_ns = time_left_ns(deadline_ns), .forward = forwards});
  const auto point = opened ? log.read_point(ReadPath::leader, time_left_ns(deadline_ns))
                            : tl::unexpected(opened.error());
  const std::lock_guard lock(mutex_);
  trouble_ = point ? "" : point.error().message;
  if (!point) return;
  stream_ = std::move(*opened);
  forwards_ = forwards;
  failed_ = false;
  barrier_ = *point;
  hand_over();
  collect();
}

void Proposer::drain() {
  std::unique_lock lock(mutex_);
  closed_ = true;
  await(room_, lock, deadline_in(kSecondNs), [this] { return window_.empty(); });
}

void Proposer::stop() {
  worker_.stop();
  Calls calls;
  {
    const std::lock_guard lock(mutex_);
    while (!window_.empty())
      end_first(fail(Code::closed, "the store has closed; the command may be applied or not"),
                calls);
  }
  make(calls);
}

}  // namespace caisson::recipes::store
