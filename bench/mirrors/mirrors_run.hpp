// SPDX-License-Identifier: BSD-3-Clause
// `caisson bench mirrors`: the rate, the delay and the cost of mirrors
// (bench/README.md).
#pragma once

#include <filesystem>
#include <functional>
#include <nlohmann/json.hpp>
#include <optional>
#include <string>
#include <vector>

#include "caisson/options.hpp"

namespace caisson::bench {

struct MirrorsRunOptions {
  std::filesystem::path directory = "/dev/shm";
  std::vector<size_t> copies{8, 32, 200};  // mirrors, measured and simulated
  std::vector<size_t> simulated{512};      // with the links of the longest chain
  std::string only;                        // rate, delay, death or cost; empty: all
  double seconds = 5;
  double link_share = 0.5;  // of the floor
  size_t fan_out = 2;       // of the tree
  uint32_t rounds = 9;
  PersistenceMode persistence = PersistenceMode::emulated;
  std::string html;
};

// All in bytes in a second. A voter's link is twice that of a mirror, because a leader sends two
// copies.
struct ChainRates {
  size_t mirrors = 0;
  std::optional<double> floor{};
  double link = 0;
  double voters_alone = 0;
  std::optional<double> chain{};  // at the last mirror
  std::optional<double> star{};
  double simulated = 0;
};

struct TreeDelay {
  size_t mirrors = 0;
  std::optional<double> p50_ns;
  double simulated_ns = 0;
};

// The longest time without an entry at the end of a chain, after a signal to a relay.
struct RelayDeath {
  size_t mirrors = 0;
  double killed_ns = 0;
  double frozen_ns = 0;
};

// Medians of voters alone, and with two mirrors and a far standby.
struct VotersCost {
  double p50_alone_ns = 0;
  double p50_ns = 0;
  double p50_ratio = 0;  // the median of the rounds
  double failover_alone_ns = 0;
  double failover_ns = 0;
};

struct MirrorsRunResult {
  MirrorsRunOptions options;
  std::vector<ChainRates> rates{};
  double tree_link = 0;
  std::vector<TreeDelay> delays{};
  std::optional<RelayDeath> death{};
  std::optional<VotersCost> cost{};
};

// The process must have no other thread yet, and leaves the network of the machine.
Result<MirrorsRunResult> run_mirrors(const MirrorsRunOptions& options,
                                     const std::function<void(const std::string&)>& progress);
nlohmann::ordered_json to_json(const MirrorsRunResult& result);
std::string html_of(const MirrorsRunResult& result);

}  // namespace caisson::bench
