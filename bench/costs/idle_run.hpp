// SPDX-License-Identifier: BSD-3-Clause
// `caisson bench idle`: the processor time of nodes that have nothing to do (R60).
#pragma once

#include <cstdint>
#include <filesystem>
#include <functional>
#include <nlohmann/json.hpp>
#include <string>
#include <vector>

#include "bench/harness/media.hpp"
#include "caisson/types.hpp"

namespace caisson::bench {

struct IdleRunOptions {
  std::filesystem::path directory;
  Media media;
  uint32_t replicas = 3;
  double seconds = 10;
  bool watched = false;  // by a client with a subscription and with Events
};

struct IdleRunResult {
  IdleRunOptions options;
  std::vector<double> shares;  // of a processor, by replica
  double floor = 0;            // the share of as many threads that only wake as often
  double sum() const;
};

Result<IdleRunResult> run_idle(const IdleRunOptions& options,
                               const std::function<void(const std::string&)>& progress);
nlohmann::ordered_json to_json(const IdleRunResult& result);

}  // namespace caisson::bench
