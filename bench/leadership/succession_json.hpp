// SPDX-License-Identifier: BSD-3-Clause
// The members that `caisson bench failover` and `caisson bench transfer` have in common in their
// JSON.
#pragma once

#include <nlohmann/json.hpp>

#include "bench/append/append_run.hpp"
#include "core/config/config.hpp"

namespace caisson::bench {

template <class Result>
nlohmann::ordered_json succession_json(const char* benchmark, const Result& result,
                                       const char* what) {
  return {{"ok", true},
          {"benchmark", benchmark},
          {"rounds", result.latencies_ns.size()},
          {"replicas", result.options.replicas},
          {"ring_bytes", result.options.ring_bytes},
          {"poller_priority", result.options.poller_priority.value_or(0)},
          {"fabric", engine::name(result.options.media.fabric())},
          {"persistence", engine::name(result.options.media.persistence)},
          {"cpu", processor_name()},
          {"p50_ns", result.latency.p50_ns},
          {"p90_ns", result.latency.p90_ns},
          {"p99_ns", result.latency.p99_ns},
          {"max_ns", result.latency.max_ns},
          {"min_ns", result.latency.min_ns},
          {"what", what},
          {"acknowledged", result.acknowledged},
          {"latencies_ns", result.latencies_ns}};
}

}  // namespace caisson::bench
