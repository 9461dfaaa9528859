// SPDX-License-Identifier: BSD-3-Clause
// `caisson bench qualify`: do the adapters of these hosts behave as caisson needs, and with which
// settings? docs/operate/measuring.md lists the members of the result.
#pragma once

#include <nlohmann/json.hpp>

#include "bench/hosts/hosts_file.hpp"

namespace caisson::bench {

struct QualifyOptions {
  HostsFile hosts;
  uint32_t logs = 1;
  uint32_t rounds = 1000;
  std::filesystem::path out;
};

// A check that fails is part of the result. The errors are those of run_cluster().
Result<nlohmann::ordered_json> run_qualify(const QualifyOptions& options,
                                           const std::function<void(const std::string&)>& progress);

// Adds `ok`, `settings` and `link_profile` to a result that has `pairs`, and perhaps `failover`.
void add_verdict(nlohmann::ordered_json& result, HostsFile hosts);

}  // namespace caisson::bench
