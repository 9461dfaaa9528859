// SPDX-License-Identifier: BSD-3-Clause
// `caisson bench append`: measures appends with the default options, and then with an inline
// poller. Each is one run without a pause. The floor (floor.hpp) is measured before and after each.
#pragma once

#include <cstdint>
#include <filesystem>
#include <functional>
#include <nlohmann/json.hpp>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "bench/baselines/floor.hpp"
#include "bench/harness/bench_cluster.hpp"
#include "bench/harness/samples.hpp"
#include "bench/harness/system_calls.hpp"
#include "bench/harness/verified_rate.hpp"
#include "caisson/caisson.hpp"

namespace caisson::bench {

struct AppendRunOptions {
  std::filesystem::path directory;  // regions of the log and of the floor
  std::filesystem::path samples;    // where the raw samples go
  uint32_t replicas = 3;
  uint64_t payload_bytes = 64;
  uint32_t inflight = 1;  // 1: synchronous; more: pipelined
  uint32_t batch = 1;     // entries of one atomic append
  Durability durability = Durability::persisted;
  uint64_t ring_bytes = 64ull << 20;
  bool default_poller = true;
  bool inline_poller = true;
  bool pinned_pollers = false;  // by the default, and by the user
  double seconds = 5;           // of each of the two
  uint64_t laps_min = 10;       // continues after `seconds` until the ring was lapped this often
  uint64_t counted_appends = 1'000'000;  // of the phase that counts system calls and allocations
};

// The appends with one kind of poller.
struct PollerRun {
  Percentiles latency;
  VerifiedRate rate;
  double laps = 0;
  uint64_t stalls = 0;            // times an append met back-pressure first
  uint64_t verified_entries = 0;  // validated and delivered by every follower, with the warm-up
  bool all_verified = false;
  Term term;
};

// The figures of one run, divided by those of the floor.
struct FloorRatios {
  double p50 = 0;
  double p99 = 0;
  double bytes = 0;
};

struct AppendRunResult {
  AppendRunOptions options;
  std::optional<PollerRun> default_poller;
  uint32_t leads_lost = 0;  // runs with the default poller that were repeated for this reason
  std::optional<PollerRun> inline_poller;
  std::optional<PollerRun> own_core_poller;
  std::optional<PollerRun> named_core_poller;
  std::string persistence;

  // With the inline poller.
  uint64_t counted = 0;
  std::optional<double> system_calls_per_append;  // of the appending thread
  std::string system_calls_how;
  nlohmann::ordered_json system_calls_by_thread;
  std::optional<double> allocations_per_append;  // of the appending thread

  uint64_t acknowledged_while_stopped = 0;
  double follower_cpu_while_stopped_s = 0;
  double follower_cpu_s = 0;  // in the timed run: validation and delivery
  int leader_core = -1;
  std::vector<int> follower_cores;

  std::vector<FloorVariant> floor;
  size_t floor_latency = 0;  // index of the variant with the lowest median
  size_t floor_rate = 0;     // … with the most entries a second

  // Of batches: entries that one core verifies in a second, as `bench scan` measures it.
  std::optional<double> verified_per_s;

  // The runs that were measured, with their titles. The default poller is the first.
  std::vector<std::pair<std::string, PollerRun>> runs() const;
  bool all_verified() const;
  FloorRatios ratios(const PollerRun& run) const;
  // The inline poller's share of the lower of two limits: the floor, and two followers that verify
  // on one core.
  std::optional<double> ratio_attainable() const;
};

// `progress` gets a line now and then.
Result<AppendRunResult> run_append(const AppendRunOptions& options,
                                   const std::function<void(const std::string&)>& progress);

nlohmann::ordered_json to_json(const AppendRunResult& result);
// One page that loads nothing from elsewhere.
std::string to_html(const AppendRunResult& result);
std::string processor_name();

}  // namespace caisson::bench
