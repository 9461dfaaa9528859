// SPDX-License-Identifier: BSD-3-Clause
// All that the metrics show of one node, at one moment (R59). Any thread may take a reading. It
// asks no poller, so it also works while one hangs.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "base/time_histogram.hpp"
#include "caisson/options.hpp"
#include "caisson/status.hpp"

namespace caisson::engine {
class EngineImpl;
}

namespace caisson::metrics {

struct FlushReading {
  const char* medium;
  TimeHistogram::Counts ended;
  uint64_t open_ns = 0;
};

struct StageReading {
  const char* stage;
  TimeHistogram::Counts times;
};

struct LogReading {
  monitoring::LogStatus status;
  // Since the log was opened. After a crash, a commit mark may be lower than before, and Prometheus
  // would take a counter that begins there for a burst of that size.
  uint64_t committed_entries = 0;
  uint64_t committed_bytes = 0;
  std::vector<StageReading> stages{};
  std::vector<FlushReading> flushes{};
};

struct Reading {
  monitoring::NodeStatus node;  // without its logs
  std::vector<LogReading> logs{};
  std::vector<uint64_t> pollers_still_ns{};
  bool live = true;
};

Reading reading_of(const engine::EngineImpl& engine);
// Of a node whose engine is not open.
Reading reading_of(const EngineOptions& options);

// Says which poller hangs; empty: the node is live.
std::string hang_of(const engine::EngineImpl& engine);

}  // namespace caisson::metrics
