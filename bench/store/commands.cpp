// SPDX-License-Identifier: BSD-3-Clause
#include <atomic>

#include "base/deadline.hpp"
#include "bench/harness/append_load.hpp"
#include "bench/store/run.hpp"

namespace caisson::bench {

namespace {

// The two sides take turns, because a disk changes its pace within seconds.
constexpr uint64_t kStoreTurns = 5;
constexpr uint64_t kSingleTurnsPerTurn = 10;
constexpr uint32_t kStoreWindow = 1024;

template <class Call>
Result<void> time_each(uint64_t turn_ns, std::vector<uint64_t>& times_ns, const Call& call) {
  for (const uint64_t end_ns = deadline_in(turn_ns); !has_passed(end_ns);) {
    const uint64_t begun_ns = monotonic_ns();
    if (auto done = call(); !done) return done;
    times_ns.push_back(monotonic_ns() - begun_ns);
  }
  return {};
}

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

Result<StoreCommands> measure_commands(StoreCluster& cluster) {
  const std::string payload(LoadOptions{}.payload_bytes, 'c');
  const uint64_t turn_ns = static_cast<uint64_t>(cluster.options.seconds * 1e9) / kStoreTurns;
  auto appender = cluster.bare->appender();
  if (!appender) return tl::unexpected(appender.error());
  const auto submit = [&] { return cluster.store->submit(payload).map([](const auto&) {}); };
  const auto append = [&]() -> Result<void> {
    const Code code = (*appender)->append(recipes::as_bytes(payload)).code;
    return code == Code::ok ? Result<void>() : fail(code, (*appender)->explain(code));
  };

  std::vector<uint64_t> appends_ns;
  std::vector<uint64_t> commands_ns;
  Result<void> done = submit();
  for (uint64_t turn = 0; done && turn < kStoreTurns * kSingleTurnsPerTurn; ++turn) {
    cluster.progress("commands, one at a time");
    done = time_each(turn_ns / kSingleTurnsPerTurn, appends_ns, append);
    if (done) done = time_each(turn_ns / kSingleTurnsPerTurn, commands_ns, submit);
  }

  Load load({.inflight = kStoreWindow,
             .ring_bytes = cluster.layout.logs.back().ring_bytes,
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
  return StoreCommands{percentiles_of(appends_ns), percentiles_of(commands_ns),
                       rate(load.appended(), appending_ns), rate(answered, submitting_ns)};
}

}  // namespace caisson::bench
