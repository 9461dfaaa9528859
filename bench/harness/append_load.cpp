// SPDX-License-Identifier: BSD-3-Clause
#include "bench/harness/append_load.hpp"

#include <algorithm>
#include <chrono>
#include <cstring>
#include <thread>

#include "bench/harness/ticks.hpp"
#include "core/log/entry_format.hpp"

namespace caisson::bench {

namespace {

constexpr uint64_t kFullEighths = 6;
// With a poller thread, the load waits as an application does, and leaves its core to the pollers.
constexpr uint64_t kCompletionWaitNs = 1'000'000;
constexpr std::chrono::microseconds kRoomPause{50};

}  // namespace

Load::Load(const LoadOptions& options, Engine* inline_engine, Log& log,
           std::unique_ptr<Appender> appender)
    : options_(options),
      entry_bytes_(log::entry_bytes(options.payload_bytes)),
      trim_every_(std::max<uint64_t>(1, options.ring_bytes / options.trims_per_lap / entry_bytes_)),
      inline_engine_(inline_engine),
      log_(log),
      appender_(std::move(appender)),
      payload_(std::max<uint64_t>(options.payload_bytes * options.batch, sizeof(uint64_t))),
      submitted_at_(kTagsMax),
      trim_at_(trim_every_) {
  append_options_.durability = options.durability;
  for (size_t i = 0; i < payload_.size(); ++i) payload_[i] = static_cast<std::byte>(i * 131);
  for (size_t i = 0; i < options.batch; ++i) {
    batch_.emplace_back(payload_.data() + i * options.payload_bytes, options.payload_bytes);
  }
}

std::span<const std::byte> Load::next_payload() {
  std::memcpy(payload_.data(), &submitted_, sizeof submitted_);
  return {payload_.data(), options_.payload_bytes};
}

Error Load::failure(Code code) const {
  return Error{code, "append " + std::to_string(acknowledged_ + 1) + " ended with '" +
                         std::string(name(code)) + "'"};
}

bool Load::trim_behind(uint64_t kept_bytes) {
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
  if (trim_behind(options_.ring_bytes * kKeptEighths / 8)) return {};
  if ((last_ - trimmed_) * entry_bytes_ < options_.ring_bytes * kFullEighths / 8) return {};
  ++stalls_;
  return await_trim(options_.ring_bytes * kKeptEighths / 8);
}

Result<void> Load::make_room() {
  const uint64_t kept_bytes = options_.ring_bytes / 8;
  if (last_ - trimmed_ <= kept_bytes / entry_bytes_) return {};
  return await_trim(kept_bytes);
}

Result<void> Load::await_trim(uint64_t kept_bytes) {
  const uint64_t until = monotonic_ns() + kStallNs;
  while (!trim_behind(kept_bytes)) {
    let_engine_run();
    if (monotonic_ns() >= until) {
      return fail(Code::held,
                  "the followers have not applied the oldest entries for 5 s, so the ring is full");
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
  (void)trim_behind(options_.ring_bytes * kKeptEighths / 8);
}

template <class More>
Result<void> Load::run_synchronous(More more, Samples* samples) {
  uint64_t before = ticks();
  uint64_t stalled_since = 0;
  do {
    const Completion completion = appender_->append(next_payload(), append_options_);
    if (completion.code == Code::again) [[unlikely]] {
      if (stalled_since == 0) stalled_since = monotonic_ns();
      if (monotonic_ns() - stalled_since > kStallNs)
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

Code Load::take_completions(Samples* samples) {
  const bool waits = inline_engine_ == nullptr && acknowledged_ < submitted_;
  const size_t taken = waits ? appender_->completions_wait(completions_, kCompletionWaitNs)
                             : appender_->completions(completions_);
  if (taken == 0) {
    // A poller thread takes appends for which the ring has no room, and these wait for a trim.
    if (waits) (void)trim_behind(options_.ring_bytes * kKeptEighths / 8);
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

inline Code Load::submit() {
  if (options_.batch == 1)
    return appender_->append_async(next_payload(), submitted_, append_options_);
  (void)next_payload();
  return appender_->append_batch_async(batch_, submitted_, append_options_);
}

template <class More>
Result<void> Load::run_pipelined(More more, Samples* samples) {
  uint64_t now = 0;
  uint64_t stalled_since = 0;
  do {
    while (submitted_ - acknowledged_ + options_.batch <= options_.inflight) {
      if (submitted_ % kSampled == 0) submitted_at_[submitted_ % kTagsMax] = __rdtsc();
      const Code code = submit();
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
      if (monotonic_ns() - stalled_since > kStallNs)
        return tl::unexpected(failure(Code::timed_out));
      if (submitted_ == acknowledged_) await_room();
    }
    now = __rdtsc();
  } while (more(now));
  return drain(samples);
}

Result<void> Load::drain(Samples* samples) {
  const uint64_t until = monotonic_ns() + kStallNs;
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
  const auto slice = static_cast<uint64_t>(static_cast<double>(slice_ns) * ticks_per_ns());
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

Result<VerifiedRate> Load::run_offered(double entries_per_s, uint64_t run_ns, Samples& samples) {
  const double ticks_per_entry = ticks_per_ns() * 1e9 / entries_per_s;
  const uint64_t first = submitted_, since = ticks();
  const uint64_t end =
      first + 1 + static_cast<uint64_t>(entries_per_s * static_cast<double>(run_ns) / 1e9);
  const auto due = [&](uint64_t entry) {
    return since + static_cast<uint64_t>(static_cast<double>(entry - first) * ticks_per_entry);
  };
  const auto stall_ticks = static_cast<uint64_t>(kStallNs * ticks_per_ns());
  for (uint64_t now = since, moved = since; acknowledged_ < end;) {
    while (submitted_ < end && due(submitted_) <= now &&
           submitted_ - acknowledged_ + options_.batch <= options_.inflight) {
      const Code code = submit();
      if (code == Code::again) break;
      if (code != Code::ok) return tl::unexpected(failure(code));
      submitted_ += options_.batch;
    }
    // Waits as the full load does, but not beyond the next entry that it could submit.
    const bool full = submitted_ >= end || due(submitted_) <= now;
    const uint64_t wait_ns =
        full ? kCompletionWaitNs
             : static_cast<uint64_t>(static_cast<double>(due(submitted_) - now) / ticks_per_ns());
    const bool waits = inline_engine_ == nullptr && acknowledged_ < submitted_;
    const auto taken = std::span(completions_)
                           .first(waits ? appender_->completions_wait(completions_, wait_ns)
                                        : appender_->completions(completions_));
    now = __rdtsc();
    for (const Completion& completion : taken) {
      if (completion.code != Code::ok) return tl::unexpected(failure(completion.code));
      samples.add(now - due(completion.tag));
      acknowledged_ += options_.batch;
      last_ = completion.position;
      moved = now;
    }
    if (const auto trimmed = trim_if_due(); !trimmed) return tl::unexpected(trimmed.error());
    if (!taken.empty()) continue;
    const uint64_t waited = now - std::min(now, std::max(moved, due(acknowledged_)));
    if (waited > stall_ticks) return tl::unexpected(failure(Code::timed_out));
    if (waited > stall_ticks / (kStallNs / kCompletionWaitNs))
      (void)trim_behind(options_.ring_bytes * kKeptEighths / 8);
    if (inline_engine_ == nullptr) std::this_thread::yield();  // the poller may share this core
  }
  return await_verified(log_, inline_engine_, {since, acknowledged_ - first, last_},
                        options_.verification_patience_ns);
}

Result<void> Load::run_count(uint64_t count, Samples* samples) {
  const uint64_t until = acknowledged_ + count;
  return run([this, until](uint64_t) { return submitted_ < until; }, samples);
}

}  // namespace caisson::bench
