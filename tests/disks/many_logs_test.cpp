// SPDX-License-Identifier: BSD-3-Clause
// R73: a quiet log costs nothing, and logs do not wait for each other's disks.
#include <fstream>

#include "core/links/open_files.hpp"
#include "tests/disks/kernel.hpp"

namespace caisson::engine_test {
namespace {

using namespace std::chrono_literals;

uint64_t of_this_process(const std::string& field) {
  std::ifstream status("/proc/self/status");
  uint64_t value = 0;
  for (std::string word; status >> word;) {
    if (word == field) status >> value;
  }
  return value;
}

bool takes_an_append(Cluster& cluster, const std::string& name) {
  for (int id = 1; id <= 3; ++id) {
    if (!cluster.is_open(id) || !cluster.log(id, name).leadership().is_self) continue;
    const auto appender = cluster.log(id, name).appender();
    if (appender && (*appender)->append(bytes_of(name), {.timeout_ns = kSecondNs}).code == Code::ok)
      return true;
  }
  return false;
}

void expect_appends_to_all(Cluster& cluster) {
  for (const std::string& name : cluster.shape().logs)
    ASSERT_TRUE(cluster.until([&] { return takes_an_append(cluster, name); }, 20 * kSecondNs))
        << name;
}

TEST(QuietLogs_R73, CostNoThreadNoMessageAndLittleMemory) {
  links::raise_open_files();
  g_kernel.flush_us = 1;
  ServedCluster cluster(on_disks(64));
  expect_appends_to_all(cluster);
  // Three nodes send about 80 heartbeats and reports in a second. The logs have 128 followers.
  uint64_t sends = 0;
  EXPECT_TRUE(cluster.until(
      [&] {
        const uint64_t before = g_kernel.sends;
        std::this_thread::sleep_for(1s);
        sends = g_kernel.sends - before;
        return sends < 128 && of_this_process("Threads:") <= 30;
      },
      20 * kSecondNs))
      << sends << " sends, threads: " << of_this_process("Threads:");
  EXPECT_LE(of_this_process("RssAnon:"), 3U * 96 * 1024);
}

TEST(SlowDisks_R70, ManyLogsElectWithTheDefaultLimits) {
  links::raise_open_files();
  g_kernel.flush_us = 1;
  Shape shape = on_disks(48);
  shape.adjust = [](EngineOptions& node) { node.round_trip_us = 5'000; };
  ServedCluster cluster(shape);
  expect_appends_to_all(cluster);  // the first term of a log needs all founders
  const int first = cluster.leader();
  cluster.close(first);
  g_kernel.flush_us = 20'000;
  expect_appends_to_all(cluster);
  g_kernel.flush_us = 1;
}

TEST(SlowDisks_R70, PromiseThatHangsStopsNeitherHeartbeatsNorOtherLogs) {
  g_kernel.flush_us = 1;
  ServedCluster cluster(on_disks(2));
  expect_appends_to_all(cluster);
  const int first = cluster.leader(), hung = first % 3 + 1, sound = hung % 3 + 1;
  {
    const HungFiles files(cluster.home(hung) + "/logs/main/");
    cluster.close(first);
    ASSERT_TRUE(cluster.until(HungFiles::hold_a_call));
    // Each append needs the node whose disk hangs.
    for (int look = 0; look < 15; ++look, std::this_thread::sleep_for(100ms))
      ASSERT_TRUE(cluster.until([&] { return takes_an_append(cluster, "log-1"); }, 10 * kSecondNs));
    EXPECT_FALSE(cluster.log(sound).leadership().is_self)
        << "without the promise of a second voter";
  }
  expect_appends_to_all(cluster);
}

}  // namespace
}  // namespace caisson::engine_test
