// SPDX-License-Identifier: BSD-3-Clause
// The part that the commands `caisson bench failover` and `caisson bench transfer` share.
#pragma once

#include <nlohmann/json.hpp>
#include <optional>

#include "bench/bench_command.hpp"
#include "core/threads/scheduling.hpp"

namespace caisson::tools {

template <class Run>
struct SuccessionRuns {
  Run ordinary;  // with the default options, whose pollers have no priority
  std::optional<Run> real_time;
};

template <class Run>
nlohmann::ordered_json to_json(const SuccessionRuns<Run>& runs) {
  nlohmann::ordered_json json = to_json(runs.real_time.value_or(runs.ordinary));
  json["default_poller"] = to_json(runs.ordinary);
  return json;
}

// Measures with the priority that `options` names. If they name none, it measures with the default
// options, and then with a real-time priority if that is allowed.
template <class Options, class Run, class Progress, class Print>
Exit play_succession(bool json, Options options, Result<Run> (*run)(const Options&, Progress),
                     const Print& print) {
  if (options.poller_priority) {
    return play_benchmark(
        json, [&](const auto& progress) { return run(options, progress); }, print);
  }
  const auto both = [&](const auto& progress) -> Result<SuccessionRuns<Run>> {
    options.poller_priority = 0;
    const auto ordinary = run(options, progress);
    if (!ordinary) return tl::unexpected(ordinary.error());
    if (!engine::priority_allowed()) return SuccessionRuns<Run>{*ordinary, std::nullopt};
    options.poller_priority = 1;
    return run(options, progress).map([&](const Run& real_time) {
      return SuccessionRuns<Run>{*ordinary, real_time};
    });
  };
  return play_benchmark(json, both, [&](const SuccessionRuns<Run>& runs) {
    print(runs.ordinary);
    if (runs.real_time) print(*runs.real_time);
  });
}

}  // namespace caisson::tools
