// SPDX-License-Identifier: BSD-3-Clause
// The common part of the load generators of all peers: options, the clock, and the result.
//
// Each program appends to one system for a given time and prints one JSON object, so that every
// system is measured alike.
#pragma once

#include <CLI/CLI.hpp>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <string>
#include <vector>

#include "bench/harness/samples.hpp"
#include "bench/harness/ticks.hpp"
#include "caisson/types.hpp"

namespace caisson::bench::peers {

struct LoadOptions {
  uint64_t size_bytes = 64;
  uint64_t outstanding = 1;  // appends that are submitted and not acknowledged
  uint64_t batch = 1;        // entries that one append writes, all or none
  uint64_t timed_every = 1;  // one in so many is timed; a look at the clock takes time, too
  double seconds = 1;
};

// Counts and times the entries that are acknowledged between the warm-up and the end.
class Measurement {
 public:
  explicit Measurement(const LoadOptions& options);
  const LoadOptions& options() const { return options_; }

  // Begins the warm-up. Call this once the system is ready to append.
  void begin();

  // False once the time is up.
  bool running(uint64_t now) const { return now < end_; }
  // `entries` were submitted at `since` and are acknowledged now.
  void acknowledged(uint64_t since, uint64_t now, uint64_t entries = 1) {
    if (now < start_ || now >= end_) return;
    entries_ += entries;
    times_.add(now - since);
  }
  // Repeats a call that returns when its entries are persisted, until the time is up. Times one
  // call in `timed_every`.
  Result<void> run_calls(const std::function<Result<void>()>& append);
  // For a system that has work left after its acknowledgements: only `entries` count, and they
  // took `seconds`.
  void correct(uint64_t entries, double seconds) {
    entries_ = entries;
    seconds_ = seconds;
  }
  uint64_t start() const { return start_; }
  uint64_t entries() const { return entries_; }
  // Adds what another thread has measured at the same time.
  void merge(const Measurement& other);

  nlohmann::ordered_json result() const;

 private:
  LoadOptions options_;
  double seconds_;
  uint64_t start_ = 0;
  uint64_t end_ = 0;
  uint64_t entries_ = 0;
  Samples times_;
};

// Bytes that no peer can compress to nothing.
std::vector<char> payload_of(uint64_t bytes);

struct Peer {
  std::string description;
  std::function<void(CLI::App&)> add_options;
  // Appends while the measurement is running, and returns the version of the peer.
  std::function<Result<std::string>(Measurement&)> run;
};
// The main function of a load generator: exit code 0, or 1 with the reason on standard error.
int run_load(int argc, char** argv, const Peer& peer);

}  // namespace caisson::bench::peers
