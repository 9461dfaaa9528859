// SPDX-License-Identifier: BSD-3-Clause
// ib_write_bw, ib_write_lat and ib_read_lat (perftest) between hosts, as a floor.
#pragma once

#include <cstdint>
#include <filesystem>
#include <nlohmann/json.hpp>
#include <optional>
#include <string>
#include <vector>

#include "bench/hosts/hosts_file.hpp"

namespace caisson::bench {

// Measures writes of `bytes` from the first host to each of the other `replicas - 1` at the same
// time, and the latency to the second host alone. Returns {"replicas", "bytes", "bw_bytes_per_s":
// of all of them together, "lat": {"typical_ns", "p99_ns", …}}, or "why_not". Keeps the tools'
// output in `kept`.
nlohmann::ordered_json run_perftest(const HostsFile& hosts, uint32_t replicas, uint64_t bytes,
                                    const std::filesystem::path& kept);

// The options with which perftest on `host` sends to `other` as the node does.
std::string perftest_path(const BenchHost& host, const BenchHost& other);

// Returns the last figure with this name in a report. Reports are almost JSON: some versions leave
// out commas, or write too many, and those of Debian 12 write names without quotes.
std::optional<double> perftest_figure(const std::string& report, const std::string& name);

// The bandwidth in a report of ib_write_bw, which ran with the options `words`. If its clock has
// failed, the rate follows from its count of writes and its duration; 0: it had no duration.
std::optional<double> perftest_bytes_per_s(const std::string& report,
                                           const std::vector<std::string>& words);

}  // namespace caisson::bench
