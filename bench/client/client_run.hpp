// SPDX-License-Identifier: BSD-3-Clause
// `caisson bench client`: appends through the client library to three nodes of this machine.
#pragma once

#include <cstdint>
#include <filesystem>
#include <string>

#include "bench/harness/report.hpp"

namespace caisson::bench {

struct ClientRunOptions {
  std::filesystem::path directory;
  double seconds = 3;  // of each measurement
  uint32_t clients = 1000;
  std::string redis;  // the program; empty: Redis is not measured
  std::string history;
  std::string only;  // "small", "large" or "crowd"; empty: all three parts

  bool has(std::string_view part) const { return only.empty() || only == part; }
};

Result<Json> run_client(const ClientRunOptions& options, const ShowProgress& progress);
std::string client_text(const Json& result);

}  // namespace caisson::bench
