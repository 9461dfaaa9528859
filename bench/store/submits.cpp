// SPDX-License-Identifier: BSD-3-Clause
#include <atomic>

#include "base/deadline.hpp"
#include "bench/harness/append_load.hpp"
#include "bench/harness/timing.hpp"
#include "bench/store/run.hpp"

namespace caisson::bench {

namespace {

// The two sides take turns, because a disk changes its pace within seconds.
constexpr uint64_t kStoreTurns = 5;
constexpr uint64_t kSingleTurnsPerTurn = 10;
constexpr uint32_t kStoreWindow = 1024;
constexpr size_t kStoreSamplesMax = size_t{1} << 18;

// The last command is answered after all others, so no callback outlives the call.
Result<void> submit_for(recipes::Store& store, std::string_view command, uint64_t turn_ns,
                        std::atomic<uint64_t>& answered) {
  Result<void> done;
  for (const uint64_t end_ns = deadline_in(turn_ns); done && !has_passed(end_ns);) {
    for (int i = 0; done && i < 64; ++i)
      done = store.submit_async(command, [&](const auto& answer) { answered += answer ? 1 : 0; });
  }
  const auto last = store.submit(command);
  if (last) return done;
  store.close();
  return tl::unexpected(last.error());
}

}  // namespace

Result<Json> measure_commands(StoreCluster& cluster) {
  const std::string payload(LoadOptions{}.payload_bytes, 'c');
  const uint64_t turn_ns = ns_of(cluster.options.seconds) / kStoreTurns;
  auto appender = cluster.bare->appender();
  if (!appender) return tl::unexpected(appender.error());
  const auto submit = [&] { return cluster.store->submit(payload).map([](const auto&) {}); };
  const auto append = [&] {
    return append_once(**appender, recipes::as_bytes(payload), kNoDeadline);
  };
  Samples appends(kStoreSamplesMax), commands(kStoreSamplesMax);
  Result<void> done = submit();
  for (uint64_t turn = 0; done && turn < kStoreTurns * kSingleTurnsPerTurn; ++turn) {
    cluster.progress("commands, one at a time");
    done = time_calls(turn_ns / kSingleTurnsPerTurn, appends, append);
    if (done) done = time_calls(turn_ns / kSingleTurnsPerTurn, commands, submit);
  }

  Load load({.inflight = kStoreWindow,
             .ring_bytes = cluster.layout().logs.back().ring_bytes,
             .trims = false},
            nullptr, *cluster.bare, std::move(*appender));
  std::atomic<uint64_t> answered{0};
  uint64_t appending_ns = 0;
  uint64_t submitting_ns = 0;
  for (uint64_t turn = 0; done && turn < kStoreTurns; ++turn) {
    cluster.progress("commands, pipelined");
    const uint64_t begun_ns = monotonic_ns();
    done = load.run_for(turn_ns, nullptr);
    const uint64_t between_ns = monotonic_ns();
    if (done) done = submit_for(*cluster.store, payload, turn_ns, answered);
    appending_ns += between_ns - begun_ns;
    submitting_ns += monotonic_ns() - between_ns;
  }
  if (!done) return tl::unexpected(done.error());
  const auto rate = [](uint64_t count, uint64_t ns) {
    return 1e9 * static_cast<double>(count) / static_cast<double>(ns);
  };
  return Json{{"append", latency_json(appends.percentiles())},
              {"command", latency_json(commands.percentiles())},
              {"appends_per_s", rate(load.appended(), appending_ns)},
              {"commands_per_s", rate(answered, submitting_ns)}};
}

}  // namespace caisson::bench
