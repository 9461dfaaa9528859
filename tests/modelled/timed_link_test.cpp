// SPDX-License-Identifier: BSD-3-Clause
// The goals of RDMA, on the timed link with fixed costs.
#include <gtest/gtest.h>

#include <cstdio>
#include <filesystem>
#include <nlohmann/json.hpp>

#include "base/shell_word.hpp"

namespace caisson::test {
namespace {

class TimedLink : public testing::Test {
 protected:
  // Throws if the program prints no row.
  nlohmann::json row(const std::string& name) const {
    const std::string command = shell_word(program_.string()) + " --fixed --json " + name;
    const std::unique_ptr<FILE, int (*)(FILE*)> output(::popen(command.c_str(), "r"), ::pclose);
    return nlohmann::json::parse(output.get());
  }

 private:
  const std::filesystem::path program_ =
      std::filesystem::canonical("/proc/self/exe").parent_path() / "../bench/timed_link";
};

TEST_F(TimedLink, RunWithFixedCostsRepeatsExactly) { EXPECT_EQ(row("64B"), row("64B")); }

// The floor is two doorbells, and the 1.9 µs of a read.
TEST_F(TimedLink, SingleAppendIsNearTheBareLoop) {
  const auto figures = row("64B-singly");
  EXPECT_NEAR(figures.at("bare_p50_ns"), 2100, 50);
  EXPECT_LE(figures.at("ratio_p50"), 1.22);
  EXPECT_EQ(figures.at("yields_per_append"), 0);
}

// The fence of each batch waits for the wire twice, which takes 700 ns.
TEST_F(TimedLink, AdapterThatReordersCostsOneRoundTrip) {
  const double more_ns =
      row("64B-reordered").at("p50_ns").get<double>() - row("64B").at("p50_ns").get<double>();
  EXPECT_NEAR(more_ns, 700, 200);
}

TEST_F(TimedLink, ProfileOfQualifiedHostsSetsTheTimes) {
  const auto figures = row(R"(64B-singly --profile /dev/stdin <<END
{"link_profile": {"wire_ns": 850}}
END)");
  EXPECT_NEAR(figures.at("bare_p50_ns"), 3100, 50);
}

TEST_F(TimedLink, AppendThatWaitsInTurnsKeepsItsCore) {
  EXPECT_EQ(row("64B-all").at("yields_per_append"), 0);
}

TEST_F(TimedLink, AppendToDisksTakesOneFlush) {
  const auto figures = row("64B-disk");
  EXPECT_GT(figures.at("bare_p50_ns"), 100'000);
  EXPECT_LE(figures.at("ratio_p50"), 1.4);
}

TEST_F(TimedLink, LargeAppendsFillTheLink) {
  for (const auto& [name, gbit] : {std::pair{"4KiB-25G", 25},
                                   {"64KiB-25G", 25},
                                   {"64KiB-25G-lossy", 25},
                                   {"2-logs-100G", 100}}) {
    const auto figures = row(name);
    ASSERT_GE(figures.at("link_percent"), 90) << name;
    EXPECT_NEAR(2 * 8 * figures.at("gb_per_s").get<double>() / gbit, 0.95, 0.05)
        << name << ": payload to two followers";
  }
}

TEST_F(TimedLink, SixteenLogsFailOverWithOneGrantEach) {
  const auto figures = row("failover-16");
  EXPECT_LE(figures.at("ms"), 100);
  EXPECT_LE(figures.at("commands_per_log"), 10);
}

TEST_F(TimedLink, FailoverThatOutlastsASuspiciousSilenceEnds) {
  EXPECT_LE(row("failover-64").at("ms"), 400);
}

TEST_F(TimedLink, LostHeartbeatIsNoSuspiciousSilence) {
  const auto figures = row("heartbeats-lossy");
  EXPECT_GT(figures.at("lost_packets"), 0);
  EXPECT_LT(figures.at("longest_silence_ms"), 5);
}

}  // namespace
}  // namespace caisson::test
