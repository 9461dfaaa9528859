// SPDX-License-Identifier: BSD-3-Clause
#include "core/metrics/reading.hpp"

#include <algorithm>
#include <utility>

#include "base/text.hpp"
#include "core/config/config.hpp"
#include "core/engine/archive/archivist.hpp"
#include "core/engine/engine_impl.hpp"
#include "core/engine/logs/hosted_log.hpp"

namespace caisson::metrics {

namespace {

// A poller hangs after this time without a turn, or after a suspicious silence if that is longer.
// Its longest sleep is 50 ms, or a tenth of that silence.
constexpr uint64_t kHangMinNs = 3'000'000'000;

FlushReading flush_reading(const char* medium, const FlushTimer& timer) {
  return {medium, timer.ended().counts(), timer.open_ns()};
}

void add_times(const engine::LogImpl& log, LogReading& reading) {
  const engine::LogParts& parts = log.parts();
  reading.committed_entries = log.state().committed().value - parts.committed_at_open.value;
  reading.committed_bytes = log.state().committed_end() - parts.committed_end_at_open;
  const engine::StageTimes& stages = log.stage_times();
  reading.stages = {{"replicated", stages.replicated.counts()},
                    {"committed", stages.committed.counts()}};
  if (!log.options().auto_apply) reading.stages.push_back({"applied", stages.applied.counts()});
  if (parts.flushes != nullptr) reading.flushes.push_back(flush_reading("disk", *parts.flushes));
  if (!log.options().archive.empty())
    reading.flushes.push_back(flush_reading("archive", parts.archivist->flushes()));
}

}  // namespace

Reading reading_of(const engine::EngineImpl& engine) {
  Reading reading{engine.published_status()};
  for (monitoring::LogStatus& status : std::exchange(reading.node.logs, {})) {
    const auto hosted = engine.logs().find(status.id);
    if (hosted == nullptr) continue;  // removed meanwhile
    reading.logs.push_back({std::move(status)});
    add_times(hosted->log, reading.logs.back());
  }
  for (const auto& poller : engine.pollers())
    reading.pollers_still_ns.push_back(poller->still_ns());
  reading.live = hang_of(engine).empty();
  return reading;
}

Reading reading_of(const EngineOptions& options) {
  Reading reading;
  reading.node.version = version();
  reading.node.cluster = config::to_hex(options.cluster);
  reading.node.replica = options.replica;
  reading.node.fabric = config::name(options.fabric);
  reading.node.persistence = config::name(options.persistence);
  return reading;
}

std::string hang_of(const engine::EngineImpl& engine) {
  const uint64_t hang_ns = std::max(kHangMinNs, engine.options().suspect_after_us * 1000);
  for (const auto& poller : engine.pollers()) {
    const uint64_t still_ns = poller->still_ns();
    if (still_ns < hang_ns) continue;
    return formatted("poller {} has taken no turn for {} ms", poller->options().index,
                     still_ns / 1'000'000);
  }
  return "";
}

}  // namespace caisson::metrics
