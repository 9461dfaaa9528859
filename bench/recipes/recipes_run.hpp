// SPDX-License-Identifier: BSD-3-Clause
// `caisson bench recipes`: the map and the lock beside the bare appends that they stand on.
#pragma once

#include <cstdint>
#include <filesystem>
#include <string>

#include "bench/harness/report.hpp"

namespace caisson::bench {

struct RecipesRunOptions {
  std::filesystem::path directory;
  double seconds = 2;  // of each measurement
  uint32_t keys = 1000;
};

Result<Json> run_recipes(const RecipesRunOptions& options, const ShowProgress& progress);
std::string recipes_text(const Json& result);

}  // namespace caisson::bench
