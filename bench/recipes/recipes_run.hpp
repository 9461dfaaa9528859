// SPDX-License-Identifier: BSD-3-Clause
// `caisson bench recipes`: the map and the lock beside the bare appends that they stand on.
#pragma once

#include <functional>

#include "bench/harness/samples.hpp"

namespace caisson::bench {

struct RecipesRunOptions {
  std::filesystem::path directory;
  double seconds = 2;  // of each measurement
  uint32_t keys = 1000;
};

struct RecipesRunResult {
  RecipesRunOptions options;
  Percentiles append, put;                      // embedded, one at a time
  double appends_per_s = 0, puts_per_s = 0;     // embedded, in batches of 16
  Percentiles client_append, client_put, lock;  // through a client
};

Result<RecipesRunResult> run_recipes(const RecipesRunOptions& options,
                                     const std::function<void(const std::string&)>& progress);
nlohmann::ordered_json to_json(const RecipesRunResult& result);

}  // namespace caisson::bench
