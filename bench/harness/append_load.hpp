// SPDX-License-Identifier: BSD-3-Clause
// The load of the benchmarks. It appends, at the leader or through a client, and trims in between,
// so that the ring is lapped again and again.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <vector>

#include "bench/harness/samples.hpp"
#include "bench/harness/verified_rate.hpp"
#include "caisson/caisson.hpp"

namespace caisson::bench {

// Back-pressure that lasts longer is a failure.
inline constexpr uint64_t kStallNs = 5'000'000'000;
inline constexpr uint64_t kTrimsPerLap = 32;
// Eighths of the ring that a trim keeps behind the tail, because followers publish their applied
// position only every sixteenth of a ring.
inline constexpr uint64_t kKeptEighths = 3;

// Each offered load runs for this share of the time of its point.
inline constexpr double kOfferedShareOfTime = 0.25;

struct LoadOptions {
  uint64_t payload_bytes = 64;
  uint32_t inflight = 1;
  uint32_t batch = 1;  // entries of one atomic append; at most inflight
  Durability durability = Durability::persisted;
  uint64_t ring_bytes = 0;
  uint64_t verification_patience_ns = kVerificationPatienceNs;
  uint64_t trims_per_lap = kTrimsPerLap;  // 4 at least, or the ring fills up between two trims
  bool trims = true;                      // false: an archive makes the room
  uint64_t kept_bytes = 0;                // behind the tail, by a trim; 0: kKeptEighths
  uint64_t stall_ns = kStallNs;
  // After so long without a completion, the ring may be full, and the load tries a trim.
  uint64_t starved_ns = 1'000'000;
  // Of Load::run_offered(). A load with a backlog sheds an entry once so many later ones are due,
  // and drops the rest at the end of its time.
  std::optional<uint64_t> backlog_max{};
  uint64_t timed_one_in = 1;
  bool trims_all = false;  // a trim takes all that may go, keeps nothing, and is never awaited
  uint32_t completions_max = 256;  // of one call
};

// Of Load::run_steady().
struct Steady {
  uint64_t appends_per_s = 0;  // 0: each is due when the one before is acknowledged
  uint64_t patience_ns = 0;
  bool trims = true;
};

class Load {
 public:
  // The load polls `inline_engine`; null: the engine has a poller thread.
  Load(const LoadOptions& options, Engine* inline_engine, Log& log,
       std::unique_ptr<Appender> appender);
  // With a new appender.
  static Result<Load> open(const LoadOptions& options, Engine* inline_engine, Log& log);

  // Appends for about this long; latencies go to `samples`, unless null. All appends are resolved
  // on return.
  Result<void> run_for(uint64_t slice_ns, Samples* samples);
  // As run_for(), again and again while `more` says so, and then waits for the followers.
  Result<VerifiedRate> run_verified(uint64_t run_ns, Samples* samples,
                                    const std::function<bool()>& more = {});
  // Entries are due at even intervals, whatever the log does. Each latency counts from that moment,
  // and without `backlog_max` the run takes longer if the log cannot keep up.
  Result<VerifiedRate> run_offered(double entries_per_s, uint64_t run_ns, Samples& samples);
  // `count` appends, and fewer than `inflight` more.
  Result<void> run_count(uint64_t count, Samples* samples);
  // One append at a time at an inline leader, until `done`, which is asked every 50 µs. Each
  // latency counts from when the append was due, so with a rate a long Engine::poll() shows even if
  // no append was under way. Returns the longest one in nanoseconds. timed_out: never done.
  Result<uint64_t> run_steady(const Steady& how, const std::function<bool()>& done,
                              Samples* samples);
  // Appends until the ring holds what a trim keeps.
  Result<void> fill();

  // Trims all but an eighth of the ring. A load takes all entries to be as long as its own, so the
  // next one could otherwise fill the ring unawares.
  Result<void> make_room();

  uint64_t appended() const { return acknowledged_; }
  uint64_t stalls() const { return stalls_; }
  uint64_t shed() const { return shed_; }
  uint64_t held_bytes() const { return (last_ - trimmed_) * entry_bytes_; }
  Position last() const { return last_; }
  Term term() const { return term_; }
  uint64_t entry_bytes() const { return entry_bytes_; }

 private:
  static constexpr uint64_t kSampled = 16;  // pipelined: one append in 16 is timed
  static constexpr size_t kTagsMax = 1u << 16;

  template <class More>
  Result<void> run(More more, Samples* samples);
  template <class More>
  Result<void> run_synchronous(More more, Samples* samples);
  template <class More>
  Result<void> run_pipelined(More more, Samples* samples);
  Result<void> append_polled();
  Result<void> drain(Samples* samples);
  Code take_completions(Samples* samples);
  void await_room();
  void let_engine_run();
  bool trim_behind(uint64_t kept_bytes);
  Result<void> await_trim(uint64_t kept_bytes);
  Result<void> trim_if_due();
  void try_trim_if_due();
  std::span<const std::byte> next_payload();
  Code submit(uint64_t tag);
  Error failure(Code code) const;

  const LoadOptions options_;
  const uint64_t entry_bytes_;
  const uint64_t trim_every_;  // appends
  const uint64_t kept_bytes_;
  Engine* const inline_engine_;
  Log& log_;
  std::unique_ptr<Appender> appender_;
  AppendOptions append_options_;
  std::vector<std::byte> payload_;
  std::vector<std::span<const std::byte>> batch_;  // pieces of payload_
  std::vector<uint64_t> submitted_at_;             // by tag, of those that are timed
  std::vector<Completion> completions_;
  uint64_t submitted_ = 0;
  uint64_t acknowledged_ = 0;
  uint64_t trim_at_ = 0;
  Position trimmed_;
  uint64_t stalls_ = 0;
  uint64_t shed_ = 0;
  Position last_;
  Term term_;
};

}  // namespace caisson::bench
