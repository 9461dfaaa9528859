// SPDX-License-Identifier: BSD-3-Clause
// `caisson bench idle`: the processor time of nodes that have nothing to do.
#pragma once

#include <cstdint>
#include <filesystem>
#include <string>

#include "bench/harness/media.hpp"
#include "bench/harness/report.hpp"

namespace caisson::bench {

struct IdleRunOptions {
  std::filesystem::path directory;
  Media media;
  uint32_t replicas = 3;
  double seconds = 10;
  bool watched = false;  // by a client with a subscription and with Events
};

Result<Json> run_idle(const IdleRunOptions& options, const ShowProgress& progress);
std::string idle_text(const Json& result);

}  // namespace caisson::bench
