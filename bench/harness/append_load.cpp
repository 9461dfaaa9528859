// SPDX-License-Identifier: BSD-3-Clause
#include "bench/harness/append_load.hpp"

#include <algorithm>
#include <chrono>
#include <cstring>
#include <thread>

#include "base/text.hpp"
#include "bench/harness/timing.hpp"
#include "core/log/entry_format.hpp"

namespace caisson::bench {

namespace {

constexpr uint64_t kFullEighths = 6;
constexpr std::chrono::microseconds kRoomPause{50};
constexpr uint64_t kAskEveryNs = 50'000;

}  // namespace

Load::Load(const LoadOptions& options, Engine* inline_engine, Log& log,
           std::unique_ptr<Appender> appender)
    : options_(options),
      entry_bytes_(log::entry_bytes(options.payload_bytes)),
      trim_every_(std::max<uint64_t>(1, options.ring_bytes / options.trims_per_lap / entry_bytes_)),
      kept_bytes_(options.kept_bytes != 0 ? options.kept_bytes
                                          : options.ring_bytes * kKeptEighths / 8),
      inline_engine_(inline_engine),
      log_(log),
      appender_(std::move(appender)),
      payload_(std::max<uint64_t>(options.payload_bytes * options.batch, sizeof(uint64_t))),
      submitted_at_(kTagsMax),
      completions_(options.completions_max),
      trim_at_(trim_every_) {
  (void)ticks_per_ns();  // its first call takes 20 ms, which no run may count
  append_options_.durability = options.durability;
  for (size_t i = 0; i < payload_.size(); ++i) payload_[i] = static_cast<std::byte>(i * 131);
  for (size_t i = 0; i < options.batch; ++i) {
    batch_.emplace_back(payload_.data() + i * options.payload_bytes, options.payload_bytes);
  }
}

Result<Load> Load::open(const LoadOptions& options, Engine* inline_engine, Log& log) {
  AppenderOptions stream;
  stream.outstanding_max = std::max(stream.outstanding_max, options.inflight);
  return log.appender(stream).map([&](std::unique_ptr<Appender> appender) {
    return Load(options, inline_engine, log, std::move(appender));
  });
}

std::span<const std::byte> Load::next_payload() {
  std::memcpy(payload_.data(), &submitted_, sizeof submitted_);
  return {payload_.data(), options_.payload_bytes};
}

Error Load::failure(Code code) const {
  return Error{code, formatted("append {} ended with '{}': {}", acknowledged_ + 1, name(code),
                               appender_->explain(code))};
}

bool Load::trim_behind(uint64_t kept_bytes) {
  if (options_.trims_all) return log_.trim(log_.trimmable()) == Code::ok;
  const uint64_t kept = kept_bytes / entry_bytes_;
  if (!options_.trims || last_.value <= kept || Position{last_.value - kept} <= trimmed_)
    return false;
  if (log_.trim(Position{last_.value - kept}) != Code::ok)
    return false;  // held: the next trim covers it
  trimmed_ = Position{last_.value - kept};
  return true;
}

// Never lets the ring fill up, because a synchronous append would then wait for a trim that only
// this thread makes.
Result<void> Load::trim_if_due() {
  if (acknowledged_ < trim_at_ || !options_.trims) return {};
  trim_at_ = acknowledged_ + trim_every_;
  if (trim_behind(kept_bytes_) || options_.trims_all) return {};
  if (held_bytes() < options_.ring_bytes * kFullEighths / 8) return {};
  ++stalls_;
  return await_trim(kept_bytes_);
}

// Never waits, because appends are due meanwhile.
void Load::try_trim_if_due() {
  if (acknowledged_ < trim_at_) return;
  trim_at_ = acknowledged_ + trim_every_;
  (void)trim_behind(kept_bytes_);
}

Result<void> Load::make_room() {
  const uint64_t kept_bytes = options_.ring_bytes / 8;
  if (last_ - trimmed_ <= kept_bytes / entry_bytes_) return {};
  return await_trim(kept_bytes);
}

Result<void> Load::await_trim(uint64_t kept_bytes) {
  const uint64_t until = monotonic_ns() + options_.stall_ns;
  while (!trim_behind(kept_bytes)) {
    let_engine_run();
    if (monotonic_ns() >= until) {
      return fail(
          Code::held,
          formatted(
              "the followers have not applied the oldest entries for {} s, so the ring is full",
              options_.stall_ns / 1'000'000'000));
    }
  }
  return {};
}

void Load::let_engine_run() {
  if (inline_engine_ != nullptr) {
    inline_engine_->poll();
  } else {
    std::this_thread::sleep_for(kRoomPause);
  }
}

// After back-pressure: lets the followers catch up, and trims what they have applied.
void Load::await_room() {
  ++stalls_;
  let_engine_run();
  (void)trim_behind(kept_bytes_);
}

template <class More>
Result<void> Load::run_synchronous(More more, Samples* samples) {
  uint64_t before = ticks();
  uint64_t stalled_since = 0;
  do {
    const Completion completion = appender_->append(next_payload(), append_options_);
    if (completion.code == Code::again) [[unlikely]] {
      if (stalled_since == 0) stalled_since = monotonic_ns();
      if (monotonic_ns() - stalled_since > options_.stall_ns)
        return tl::unexpected(failure(Code::timed_out));
      await_room();
      continue;  // the wait is part of this append's latency
    }
    if (completion.code != Code::ok) [[unlikely]]
      return tl::unexpected(failure(completion.code));
    stalled_since = 0;
    ++submitted_;
    ++acknowledged_;
    last_ = completion.position;
    term_ = completion.term;
    if (const auto trimmed = trim_if_due(); !trimmed) return trimmed;
    const uint64_t after = ticks();
    if (samples != nullptr) samples->add(after - before);
    before = after;
  } while (more(before));
  return {};
}

// With a poller thread, the load waits as an application does, and leaves its core to the pollers.
Code Load::take_completions(Samples* samples) {
  const bool waits = inline_engine_ == nullptr && acknowledged_ < submitted_;
  const size_t taken = waits ? appender_->completions_wait(completions_, options_.starved_ns)
                             : appender_->completions(completions_);
  if (taken == 0) {
    // A poller thread takes appends for which the ring has no room, and these wait for a trim.
    if (waits) (void)trim_behind(kept_bytes_);
    return Code::again;
  }
  const uint64_t now = __rdtsc();
  for (size_t i = 0; i < taken; ++i) {
    const Completion& completion = completions_[i];
    if (completion.code != Code::ok) [[unlikely]]
      return completion.code;
    if (samples != nullptr && completion.tag % kSampled == 0) {
      samples->add(now - submitted_at_[completion.tag % kTagsMax]);
    }
  }
  acknowledged_ += taken * options_.batch;
  last_ = completions_[taken - 1].position;
  term_ = completions_[taken - 1].term;
  return Code::ok;
}

inline Code Load::submit(uint64_t tag) {
  if (options_.batch == 1) return appender_->append_async(next_payload(), tag, append_options_);
  (void)next_payload();
  return appender_->append_batch_async(batch_, tag, append_options_);
}

template <class More>
Result<void> Load::run_pipelined(More more, Samples* samples) {
  uint64_t now = 0;
  uint64_t stalled_since = 0;
  do {
    while (submitted_ - acknowledged_ + options_.batch <= options_.inflight) {
      if (submitted_ % kSampled == 0) submitted_at_[submitted_ % kTagsMax] = __rdtsc();
      const Code code = submit(submitted_);
      if (code == Code::again) break;
      if (code != Code::ok) [[unlikely]]
        return tl::unexpected(failure(code));
      submitted_ += options_.batch;
    }
    const Code code = take_completions(samples);
    if (code == Code::ok) {
      stalled_since = 0;
      if (const auto trimmed = trim_if_due(); !trimmed) return trimmed;
    } else if (code != Code::again) {
      return tl::unexpected(failure(code));
    } else {
      if (stalled_since == 0) stalled_since = monotonic_ns();
      if (monotonic_ns() - stalled_since > options_.stall_ns)
        return tl::unexpected(failure(Code::timed_out));
      if (submitted_ == acknowledged_) await_room();
    }
    now = __rdtsc();
  } while (more(now));
  return drain(samples);
}

Result<void> Load::drain(Samples* samples) {
  const uint64_t until = monotonic_ns() + options_.stall_ns;
  while (acknowledged_ < submitted_) {
    const Code code = take_completions(samples);
    if (code == Code::ok) continue;
    if (code != Code::again) return tl::unexpected(failure(code));
    if (monotonic_ns() >= until) return tl::unexpected(failure(Code::timed_out));
  }
  return {};
}

template <class More>
Result<void> Load::run(More more, Samples* samples) {
  return options_.inflight == 1 ? run_synchronous(more, samples) : run_pipelined(more, samples);
}

Result<void> Load::run_for(uint64_t slice_ns, Samples* samples) {
  const uint64_t slice = ticks_of(slice_ns);
  const uint64_t until = __rdtsc() + slice;
  return run([until](uint64_t now) { return now < until; }, samples);
}

Result<VerifiedRate> Load::run_verified(uint64_t run_ns, Samples* samples,
                                        const std::function<bool()>& more) {
  const uint64_t before = acknowledged_;
  const uint64_t since = ticks();
  do {
    if (const auto ran = run_for(run_ns, samples); !ran) return tl::unexpected(ran.error());
  } while (more && more());
  return await_verified(log_, inline_engine_, {since, acknowledged_ - before, last_},
                        options_.verification_patience_ns);
}

// The tag of an append is the time at which it was due.
Result<VerifiedRate> Load::run_offered(double entries_per_s, uint64_t run_ns, Samples& samples) {
  const double ticks_per_entry = ticks_per_ns() * 1e9 / entries_per_s;
  const uint64_t count =
      1 + static_cast<uint64_t>(entries_per_s * static_cast<double>(run_ns) / 1e9);
  const uint64_t before = acknowledged_, since = ticks();
  const auto time_of = [&](uint64_t entry) {
    return since + static_cast<uint64_t>(static_cast<double>(entry) * ticks_per_entry);
  };
  const uint64_t stall_ticks = ticks_of(options_.stall_ns);
  const uint64_t starved_ticks = ticks_of(options_.starved_ns);
  const uint64_t end = options_.backlog_max ? since + ticks_of(run_ns) : since;
  uint64_t next = 0, untimed = 0;
  for (uint64_t now = since, moved = since;
       next < count || acknowledged_ < submitted_ || now < end;) {
    const uint64_t due = std::min(
        count, 1 + static_cast<uint64_t>(static_cast<double>(now - since) / ticks_per_entry));
    if (options_.backlog_max) {
      const uint64_t shed = due - std::min(due, next + *options_.backlog_max);
      shed_ += shed;
      next = now >= end && submitted_ > before ? count : next + shed;
    }
    while (next < due && submitted_ - acknowledged_ + options_.batch <= options_.inflight) {
      const Code code = submit(std::min(now, time_of(next)));
      if (code == Code::again) break;
      if (code != Code::ok) return tl::unexpected(failure(code));
      submitted_ += options_.batch;
      next += options_.batch;
    }
    // Waits as the full load does, but not beyond the next entry that it could submit.
    const bool full = next >= count || next < due;
    const auto ahead = static_cast<double>(std::max(now, time_of(next)) - now);
    const bool waits = inline_engine_ == nullptr && acknowledged_ < submitted_;
    const size_t taken =
        waits ? appender_->completions_wait(
                    completions_,
                    full ? options_.starved_ns : static_cast<uint64_t>(ahead / ticks_per_ns()))
              : appender_->completions(completions_);
    now = std::max<uint64_t>(now, options_.backlog_max ? ticks() : __rdtsc());
    for (const Completion& completion : std::span(completions_).first(taken)) {
      if (completion.code != Code::ok) return tl::unexpected(failure(completion.code));
      if (untimed-- == 0) {
        samples.add(now - completion.tag);
        untimed = options_.timed_one_in - 1;
      }
      acknowledged_ += options_.batch;
      last_ = completion.position;
    }
    if (options_.backlog_max) {
      try_trim_if_due();
    } else if (const auto trimmed = trim_if_due(); !trimmed) {
      return tl::unexpected(trimmed.error());
    }
    if (taken != 0 || (acknowledged_ == submitted_ && next >= due)) moved = now;
    if (taken != 0) continue;
    if (now - moved > stall_ticks) return tl::unexpected(failure(Code::timed_out));
    const bool refused = acknowledged_ == submitted_ && next < due;
    if (refused || now - moved > starved_ticks) (void)trim_behind(kept_bytes_);
    if (inline_engine_ == nullptr) std::this_thread::yield();  // the poller may share this core
  }
  return await_verified(log_, inline_engine_, {since, acknowledged_ - before, last_},
                        options_.verification_patience_ns);
}

// It must not wait for room inside the library, because only this thread trims the log.
Result<void> Load::append_polled() {
  Code code = submit(submitted_);
  if (code == Code::again) [[unlikely]] {
    const uint64_t until = monotonic_ns() + options_.stall_ns;
    for (; code == Code::again && monotonic_ns() < until; code = submit(submitted_)) await_room();
  }
  if (code != Code::ok) return tl::unexpected(failure(code));
  submitted_ += options_.batch;
  return drain(nullptr);
}

Result<uint64_t> Load::run_steady(const Steady& how, const std::function<bool()>& done,
                                  Samples* samples) {
  const uint64_t interval =
      how.appends_per_s != 0 ? ticks_of(1'000'000'000 / how.appends_per_s) : 0;
  const uint64_t end = ticks() + ticks_of(how.patience_ns);
  uint64_t longest = 0;
  for (uint64_t due = ticks() + interval, ask_at = 0;;) {
    uint64_t now = ticks();
    if (now >= ask_at) {
      if (done()) return static_cast<uint64_t>(static_cast<double>(longest) / ticks_per_ns());
      if (now >= end) return fail(Code::timed_out, "the benchmark waited too long");
      if (how.trims) try_trim_if_due();
      // The benchmark itself has caused this delay, so no append was due meanwhile.
      const uint64_t asked = ticks();
      due += asked - now;
      now = asked;
      ask_at = now + ticks_of(kAskEveryNs);
    }
    if (interval == 0) {
      due = ticks();
    } else if (now < due) {
      let_engine_run();
      continue;
    }
    if (const auto appended = append_polled(); !appended) return tl::unexpected(appended.error());
    const uint64_t took = ticks() - due;
    longest = std::max(longest, took);
    if (samples != nullptr) samples->add(took);
    due += interval;
  }
}

Result<void> Load::fill() {
  trimmed_ = std::max(trimmed_, log_.marks().trimmed);
  last_ = std::max(last_, log_.marks().committed);
  const uint64_t lacking = (kept_bytes_ - std::min(kept_bytes_, held_bytes())) / entry_bytes_;
  return (lacking != 0 ? run_count(lacking, nullptr) : Result<void>()).map([&] {
    (void)trim_behind(kept_bytes_);
  });
}

Result<void> Load::run_count(uint64_t count, Samples* samples) {
  const uint64_t until = acknowledged_ + count;
  return run([this, until](uint64_t) { return submitted_ < until; }, samples);
}

}  // namespace caisson::bench
