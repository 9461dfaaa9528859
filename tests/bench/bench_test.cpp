// SPDX-License-Identifier: BSD-3-Clause
// The benchmarks of one machine run, and report what they saw. No test judges a speed.
#include <gtest/gtest.h>
#include <signal.h>

#include <fstream>

#include "bench/append/append_run.hpp"
#include "bench/append/load_run.hpp"
#include "bench/costs/features_run.hpp"
#include "bench/costs/idle_run.hpp"
#include "bench/costs/reads_run.hpp"
#include "bench/costs/scan_run.hpp"
#include "bench/leadership/member_run.hpp"
#include "bench/leadership/succession.hpp"
#include "bench/recipes/recipes_run.hpp"
#include "tests/bench/bench_result.hpp"

namespace caisson::test {
namespace {

TEST(Bench, AppendsAreMeasuredWithTheDefaultPollerAndInline) {
  const Scratch scratch;
  const Outcome outcome =
      run({"bench", "append", "--inflight", "64", "--seconds", "0.1", "--laps", "0", "--ring-bytes",
           "4MiB", "--count-appends", "100", "--samples", scratch.path().string(), "--json"});
  if (outcome.errors.find("machine is too busy") != std::string::npos)
    GTEST_SKIP() << outcome.errors;
  ASSERT_EQ(outcome.exit, 0) << outcome.output << outcome.errors;
  const Json result = outcome.json();
  expect_whole_result(outcome, bench::append_text,
                      int{result["syscalls_per_append"].is_null()} +
                          int{result["allocations_per_append"].is_null()});
  for (const Json& poller : {result["default_poller"], result}) {
    EXPECT_GT(poller["p50_ns"], 0) << poller;
    EXPECT_GT(poller["appends"], 0) << poller;
    EXPECT_LE(poller["appends"], poller["verified_entries"]) << poller;
    EXPECT_DOUBLE_EQ(poller["appends_per_s"].get<double>() * poller["measured_s"].get<double>(),
                     poller["appends"].get<double>());
  }
  EXPECT_GT(result["follower_cpu_detail"]["acknowledged_while_stopped"], 0);
  for (const char* file : {"engine-default.u32", "engine.u32"}) {
    EXPECT_TRUE(std::filesystem::exists(scratch.path() / file)) << file;
  }
}

TEST(Bench, MembersComeAndGoUnderALoad) {
  const Scratch scratch;
  const Outcome outcome =
      run({"bench", "member", "--ring-bytes", "16MiB", "--rounds", "1", "--changes", "1",
           "--seconds", "0.1", "--samples", scratch.path().string(), "--json"});
  ASSERT_EQ(outcome.exit, 0) << outcome.output << outcome.errors;
  expect_whole_result(outcome, bench::member_text);
  const Json result = outcome.json();
  ASSERT_EQ(result["catch_ups"].size(), 1u);
  EXPECT_GE(result["catch_ups"][0]["bytes"], 10u << 20) << "five eighths of the ring";
  EXPECT_EQ(result["changes"].size(), 4u);
  EXPECT_GT(result["quiet_stall_max_ns"], 0u);
  EXPECT_GT(result["quiet"]["samples"], 0u);
  EXPECT_GT(result["catching_up"]["samples"], 0u);
  EXPECT_TRUE(std::filesystem::exists(scratch.path() / "member-catching-up.u32"));
}

TEST(Bench, TheLeadIsHandedOverUnderALoad) {
  const Outcome outcome =
      run({"bench", "transfer", "--rounds", "2", "--ring-bytes", "16MiB", "--json"});
  ASSERT_EQ(outcome.exit, 0) << outcome.output << outcome.errors;
  expect_whole_result(outcome, bench::succession_text);
  EXPECT_EQ(outcome.json()["latencies_ns"].size(), 2u);
  EXPECT_EQ(outcome.json()["default_poller"]["latencies_ns"].size(), 2u);
  EXPECT_EQ(outcome.json()["default_poller"]["poller_priority"], 0);
}

TEST(Bench, TheLeaderIsKilledAfterAPause) {
  const Outcome outcome = run({"bench", "failover", "--rounds", "1", "--ring-bytes", "16MiB",
                               "--idle-ms", "20", "--poller-priority", "0", "--json"});
  ASSERT_EQ(outcome.exit, 0) << outcome.output << outcome.errors;
  expect_whole_result(outcome, bench::succession_text);
  EXPECT_GT(outcome.json()["p50_ns"], 0);
  EXPECT_GT(outcome.json()["first_append_after_pause"]["p50_ns"], 0);
}

TEST(Bench, TheScanIsMeasuredBesideItsChecksum) {
  const Outcome outcome = run({"bench", "scan", "--ring-bytes", "1MiB", "--json"});
  ASSERT_EQ(outcome.exit, 0) << outcome.output << outcome.errors;
  expect_whole_result(outcome, bench::scan_text);
  const Json result = outcome.json();
  EXPECT_EQ(result["entries"], (1 << 20) / 128);
  EXPECT_NEAR(result["ratio"],
              bench::ratio_of(result["scan_bytes_per_s"], result["checksum_bytes_per_s"]), 1e-9);
}

TEST(Bench, RecipesAreMeasuredBesideBareAppends) {
  const Outcome outcome = run({"bench", "recipes", "--seconds", "0.01", "--json"});
  ASSERT_EQ(outcome.exit, 0) << outcome.output << outcome.errors;
  expect_whole_result(outcome, bench::recipes_text);
  EXPECT_GT(outcome.json()["put"]["p50_ns"], 0);
  EXPECT_GT(outcome.json()["batched_puts_per_s"], 0);
  EXPECT_GT(outcome.json()["client_lock"]["p50_ns"], 0);
}

// Where there is an adapter, the machines of scripts/guest measure it.
TEST(Bench, RevocationsNeedAnAdapter) {
  const Outcome outcome = run({"bench", "revoke", "--device", "none0", "--json"});
  EXPECT_EQ(outcome.exit, 8) << outcome.output << outcome.errors;
  EXPECT_EQ(outcome.json()["error"]["code"], "not_found") << outcome.output;
  EXPECT_NE((outcome.output + outcome.errors).find("RDMA device"), std::string::npos);
}

TEST(Bench, FeaturesAreComparedWithNone) {
  const Outcome outcome =
      run({"bench", "features", "--seconds", "0.2", "--ring-bytes", "16MiB", "--json"});
  ASSERT_EQ(outcome.exit, 0) << outcome.output << outcome.errors;
  expect_whole_result(outcome, bench::features_text);
  const Json result = outcome.json();
  ASSERT_EQ(result["sets"].size(), 5u);
  EXPECT_EQ(result["sets"][0]["name"], "none");
  EXPECT_EQ(result["sets"][4]["name"], "all");
  for (const Json& set : result["sets"]) EXPECT_GT(set["appends_per_s"], 0) << set["name"];
}

TEST(Bench, OfferedLoadIsTakenOrShedAndCounted) {
  const Outcome outcome = run({"bench", "load", "--percents", "10,300", "--seconds", "0.1",
                               "--ring-bytes", "16MiB", "--json"});
  ASSERT_EQ(outcome.exit, 0) << outcome.output << outcome.errors;
  expect_whole_result(outcome, bench::load_text);
  const Json result = outcome.json();
  EXPECT_GT(result["capacity_per_s"], 0);
  ASSERT_EQ(result["loads"].size(), 2u) << result;
  for (const Json& load : result["loads"]) {
    EXPECT_GT(load["taken_per_s"], 0) << load;
    EXPECT_GE(load["offered_per_s"].get<double>() * 1.001, load["taken_per_s"].get<double>());
    EXPECT_GT(load["p50_ns"], 0) << load;
  }
}

TEST(Bench, LoadGoesOnAfterAPausedFollowerHasLetTheRingFillUp) {
  const Scratch scratch;
  const std::filesystem::path output = scratch.path() / "output";
  Background bench(
      {"bench", "load", "--percents", "100", "--seconds", "0.4", "--ring-bytes", "16MiB", "--json"},
      {}, output);
  const std::string id = std::to_string(bench.pid());
  int pauses = 0;
  while (bench.runs()) {
    pid_t follower = 0;
    std::ifstream("/proc/" + id + "/task/" + id + "/children") >> follower;
    if (follower > 0 && kill(follower, SIGSTOP) == 0) {
      ++pauses;
      pause_ms(150);
      kill(follower, SIGCONT);
    }
    pause_ms(150);
  }
  EXPECT_GT(pauses, 0);
  ASSERT_EQ(bench.wait(), 0) << read_file(output);
  EXPECT_GT(Json::parse(read_file(output))["loads"][0]["taken_per_s"], 0) << read_file(output);
}

TEST(Bench, IdleNodesAreMeasuredBesideTheirBareWakeUps) {
  const Outcome outcome = run({"bench", "idle", "--seconds", "1", "--json"});
  ASSERT_EQ(outcome.exit, 0) << outcome.output << outcome.errors;
  expect_whole_result(outcome, bench::idle_text);
  const Json result = outcome.json();
  EXPECT_EQ(result["processor_share_of_each"].size(), 3u);
  ASSERT_GT(result["floor_share"], 0);
  EXPECT_DOUBLE_EQ(result["ratio"].get<double>() * result["floor_share"].get<double>(),
                   result["processor_share"].get<double>());
}

TEST(Bench, EveryWayToReadIsMeasuredOnLeaderAndFollower) {
  const Outcome outcome =
      run({"bench", "reads", "--rounds", "20", "--ring-bytes", "16MiB", "--json"});
  ASSERT_EQ(outcome.exit, 0) << outcome.output << outcome.errors;
  expect_whole_result(outcome, bench::reads_text);
  const Json ways = outcome.json()["ways"];
  ASSERT_EQ(ways.size(), 14u) << ways;
  for (const Json& way : ways) {
    EXPECT_EQ(way["samples"], 20) << way;
    EXPECT_GT(way["p50_ns"], 0) << way;
  }
}

}  // namespace
}  // namespace caisson::test
