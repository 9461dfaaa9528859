// SPDX-License-Identifier: BSD-3-Clause
// A steady load of small appends with one outstanding, from the leader's own thread. Without a
// rate, each append is due when the one before is acknowledged. With a rate, appends are due at
// fixed intervals. A long call of Engine::poll() then counts as latency even if no append was under
// way.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "bench/harness/samples.hpp"
#include "caisson/caisson.hpp"

namespace caisson::bench {

struct PacedOptions {
  uint64_t payload_bytes = 64;
  uint64_t appends_per_s = 0;  // 0: as fast as they are acknowledged
  uint64_t ring_bytes = 0;
};

class PacedLoad {
 public:
  PacedLoad(const PacedOptions& options, Engine& engine, Log& log,
            std::unique_ptr<Appender> appender);

  // Appends at full speed until `held_bytes` of the ring are in use, and trims the rest.
  Result<void> fill(uint64_t held_bytes);
  // Appends steadily until `done()`, which is called every kAskEveryNs, returns true. Latencies go
  // to `samples`, each from when the append was due to its acknowledgement. Returns the longest
  // one. timed_out: not done within `patience_ns`. Trims nothing unless `trims`.
  Result<uint64_t> run_until(const std::function<bool()>& done, uint64_t patience_ns,
                             Samples* samples, bool trims);
  Result<uint64_t> run_for(uint64_t span_ns, Samples* samples, bool trims);

  uint64_t held_bytes() const;  // of the ring, by entries of this load
  uint64_t appended() const { return appended_; }

 private:
  Result<void> append_one();
  void trim_behind();  // leaves as much as fill() was told to keep
  std::string held_by();

  static constexpr uint64_t kAskEveryNs = 50'000;

  const PacedOptions options_;
  const uint64_t entry_bytes_;
  Engine& engine_;
  Log& log_;
  std::unique_ptr<Appender> appender_;
  std::vector<std::byte> payload_;
  uint64_t appended_ = 0;
  uint64_t trim_at_ = 0;  // appends
  Position last_;
  Position trimmed_;
  uint64_t kept_bytes_ = 0;
};

}  // namespace caisson::bench
