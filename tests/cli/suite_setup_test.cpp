// SPDX-License-Identifier: BSD-3-Clause
#include <gtest/gtest.h>

#include <algorithm>
#include <iterator>
#include <set>
#include <sstream>
#include <string>

#include "core/config/config.hpp"
#include "tests/engine/engine_cluster.hpp"
#include "tests/support/must.hpp"
#include "tests/support/program.hpp"

namespace caisson::test {
namespace {

// The lines of a node's file, without names, places, sizes and times.
std::set<std::string> settings_of(const EngineOptions& node) {
  const std::set<std::string> own{
      "uuid",         "directory",     "listen_host",   "listen_port",     "port",
      "ca",           "certificate",   "key",           "archive",         "level",
      "ring_bytes",   "segment_bytes", "salvage_bytes", "entry_bytes_max", "outstanding_max",
      "link_hint_us", "round_trip_us"};
  std::set<std::string> settings;
  std::istringstream lines(config::to_toml(node));
  for (std::string line; std::getline(lines, line);) {
    const std::string key = line.substr(0, line.find(' '));
    if (key == "archive") settings.insert(key);
    if (!own.contains(key)) settings.insert(line);
  }
  return settings;
}

TEST(SuiteSetup, InitHasTheSettingsOfClusterInit) {
  const Scratch scratch;
  const auto made = scratch.path() / "made";
  const Outcome init = run({"cluster", "init", "--dir", made.string(), "127.0.0.1:7001",
                            "127.0.0.1:7002", "127.0.0.1:7003"});
  ASSERT_EQ(init.exit, 0) << init.errors;
  EngineOptions of_users = must(read_configuration((made / "node-1/node.toml").string()));
  of_users.server.enabled = false;  // each test says itself whether its engines serve clients

  ASSERT_EQ(setenv("CAISSON_TEST_SETUP", "init", 1), 0);
  const engine_test::Cluster cluster;
  ASSERT_EQ(unsetenv("CAISSON_TEST_SETUP"), 0);
  std::vector<std::string> different;
  std::ranges::set_symmetric_difference(settings_of(cluster.options(1)), settings_of(of_users),
                                        std::back_inserter(different));
  EXPECT_EQ(different, std::vector<std::string>{});
}

}  // namespace
}  // namespace caisson::test
