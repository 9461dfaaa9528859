// SPDX-License-Identifier: BSD-3-Clause
// The benchmarks over TCP and disks run, and report what they saw. No test judges a speed.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "bench/append/tcp_run.hpp"
#include "bench/archive/archive_run.hpp"
#include "bench/harness/resident_memory.hpp"
#include "bench/harness/scratch_directory.hpp"
#include "bench/store/run.hpp"
#include "tests/bench/bench_result.hpp"
#include "tools/shared/exit_codes.hpp"

namespace caisson::test {
namespace {

using ::testing::HasSubstr;

void expect_ratios_to_floor(const Json& row, const std::string& floor) {
  EXPECT_GT(row["appends"], 0) << row;
  EXPECT_THAT(row["floor"]["what"].get<std::string>(), HasSubstr(floor));
  EXPECT_DOUBLE_EQ(row["ratio_rate"].get<double>() * row["floor"]["appends_per_s"].get<double>(),
                   row["appends_per_s"].get<double>());
  ASSERT_EQ(row.contains("ratio_p50"), row["inflight"] == 1) << row;
  if (row["inflight"] != 1) return;
  EXPECT_DOUBLE_EQ(row["ratio_p50"].get<double>() * row["floor"]["p50_ns"].get<double>(),
                   row["p50_ns"].get<double>());
}

TEST(BenchTcp, EachLoadOnDisksIsMeasuredBesideItsFloor) {
  bench::ScratchDirectory disk("/var/tmp", "caisson-bench-test");
  ASSERT_TRUE(disk.make());
  const Outcome outcome = run({"bench", "tcp", "--persistence", "disk", "--dir", disk.path(),
                               "--ring-bytes", "8MiB", "--seconds", "0.05", "--json"});
  ASSERT_EQ(outcome.exit, 0) << outcome.output << outcome.errors;
  expect_whole_result(outcome, bench::tcp_text, 8);  // the floors of two loads have no latencies
  const Json result = outcome.json();
  EXPECT_EQ(result["persistence"], "disk");
  EXPECT_EQ(result["tls"], true);
  ASSERT_EQ(result["rows"].size(), 3u);
  expect_ratios_to_floor(result["rows"][0], "three flushes");
  expect_ratios_to_floor(result["rows"][1], "three flushes");
  expect_ratios_to_floor(result["rows"][2], "three writers");
  ASSERT_EQ(result["follower_resident_bytes"].size(), 2u);
  EXPECT_GT(result["follower_resident_bytes"][0], 0);
  EXPECT_TRUE(std::filesystem::is_empty(disk.path()));
}

TEST(BenchArchive, AppendsAndBothHistoriesAreMeasuredBesideTheirFloors) {
  bench::ScratchDirectory disk("/var/tmp", "caisson-bench-test");
  ASSERT_TRUE(disk.make());
  const Outcome outcome = run({"bench", "archive", "--dir", disk.path(), "--ring-bytes", "4MiB",
                               "--history", "32MiB", "--seconds", "0.05", "--json"});
  ASSERT_EQ(outcome.exit, 0) << outcome.output << outcome.errors;
  expect_whole_result(outcome, bench::archive_text);
  const Json result = outcome.json();
  EXPECT_GT(result["ratio_p50"], 0);
  EXPECT_GT(result["ratio_rate"], 0);
  ASSERT_EQ(result["history"].size(), 2U);
  EXPECT_GE(result["history"][1]["history_bytes"], 32 << 20);
  EXPECT_GT(result["history"][1]["ratio_read"], 0);
  EXPECT_TRUE(std::filesystem::is_empty(disk.path()));
}

TEST(BenchTcp, EachLoadWithoutTlsAndDisksIsMeasuredBesideItsFloor) {
  const Outcome outcome =
      run({"bench", "tcp", "--plain", "--ring-bytes", "16MiB", "--seconds", "0.05", "--json"});
  ASSERT_EQ(outcome.exit, 0) << outcome.output << outcome.errors;
  const Json result = outcome.json();
  EXPECT_EQ(result["persistence"], "emulated");
  EXPECT_EQ(result["tls"], false);
  ASSERT_EQ(result["rows"].size(), 3u);
  expect_ratios_to_floor(result["rows"][0], "both followers");
  expect_ratios_to_floor(result["rows"][1], "two receivers");
  expect_ratios_to_floor(result["rows"][2], "two receivers");
}

TEST(BenchTcp, DirectoryInMemoryIsRefusedAsADisk) {
  const Scratch scratch;
  for (const char* command : {"tcp", "failover", "transfer", "idle"}) {
    const Outcome outcome =
        run({"bench", command, "--persistence", "disk", "--dir", scratch.path()});
    EXPECT_EQ(outcome.exit, code(tools::Exit::unsupported)) << command << outcome.errors;
    EXPECT_THAT(outcome.errors, HasSubstr("lies on tmpfs")) << command;
    EXPECT_TRUE(std::filesystem::is_empty(scratch.path())) << command;
  }
}

TEST(BenchTcp, ImpossibleLoadIsRefused) {
  EXPECT_THAT(run({"bench", "tcp", "--batch", "2"}).errors, HasSubstr("more than --inflight 1"));
  EXPECT_THAT(run({"bench", "tcp", "--size", "2MiB"}).errors, HasSubstr("more than 1MiB"));
  EXPECT_THAT(run({"bench", "tcp", "--size", "1MiB", "--ring-bytes", "4MiB"}).errors,
              HasSubstr("larger --ring-bytes"));
}

TEST(BenchTcp, ResidentMemoryLeavesOutEveryMappingOfARing) {
  EXPECT_EQ(bench::resident_beyond_rings(
                "1000-2000 r-xp 00000000 fe:00 1 /usr/bin/caisson\nSize: 90 kB\nRss: 3 kB\n"
                "2000-3000 rw-s 00000000 00:01 2 /memfd:caisson-ring (deleted)\nRss: 100 kB\n"
                "3000-4000 rw-s 00000000 00:01 2 /memfd:caisson-ring (deleted)\nRss: 100 kB\n"
                "4000-5000 rw-p 00000000 00:00 0 \nRss: 20 kB\nPss: 7 kB\nVmFlags: rd wr\n"
                "5000-6000 rw-s 00000000 00:1a 3 /dev/shm/data/logs/main/region\nRss: 100 kB\n"),
            23u << 10);
}

TEST(BenchStore, CommandsAndAJoinAreMeasuredBesideTheirFloors) {
  bench::ScratchDirectory disk("/var/tmp", "caisson-bench-test");
  ASSERT_TRUE(disk.make());
  const Outcome outcome = run({"bench", "store", "--dir", disk.path(), "--state-bytes", "32MiB",
                               "--seconds", "0.05", "--json"});
  ASSERT_EQ(outcome.exit, 0) << outcome.output << outcome.errors;
  expect_whole_result(outcome, bench::store_text);
  const Json result = outcome.json();
  EXPECT_GT(result["appends_per_s"], 0);
  EXPECT_GT(result["commands_per_s"], 0);
  const Json& join = result["joins"].at(0);
  EXPECT_EQ(join["transfers"], 1);
  EXPECT_GT(join["bare_bytes_per_s"], 0);
  EXPECT_GT(join["load"]["commands"], 0);
  EXPECT_EQ(join["load"]["failed"], 0);
  EXPECT_TRUE(std::filesystem::is_empty(disk.path()));
  EXPECT_THAT(run({"bench", "store", "--state-bytes", "1"}).errors, HasSubstr("at least 32MiB"));
}

}  // namespace
}  // namespace caisson::test
