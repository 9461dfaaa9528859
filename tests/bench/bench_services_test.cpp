// SPDX-License-Identifier: BSD-3-Clause
// The benchmarks of the programs around a cluster: clients, mirrors and monitors.
#include <gmock/gmock.h>

#include "bench/client/client_run.hpp"
#include "bench/costs/metrics_run.hpp"
#include "tests/bench/bench_result.hpp"
#include "tests/support/program.hpp"

namespace caisson::test {
namespace {

using ::testing::HasSubstr;

TEST(Crowd_R48, KillOfTheLeaderUnderAThousandClientsLeavesEachEntryOnce) {
  const Scratch scratch;
  const std::string history = scratch.path() / "history.jsonl";
  const Outcome done = run({"bench", "client", "--json", "--seconds", "0.2", "--dir",
                            scratch.path(), "--history", history});
  if (done.errors.find("open files: lower --clients") != std::string::npos)
    GTEST_SKIP() << done.errors;
  ASSERT_EQ(done.exit, 0) << done.errors;
  expect_whole_result(done, bench::client_text);
  const Json crowd = done.json()["crowd"];
  EXPECT_EQ(crowd["clients"], 1000);
  EXPECT_EQ(crowd["verified_entries"], 20'000);
  const Outcome verdict = check({"--json", history});
  EXPECT_EQ(verdict.exit, 0) << verdict.output << verdict.errors;
  EXPECT_EQ(verdict.json()["acknowledged"], 20'000);
}

TEST(BenchMirrors_R57, MeasuresAndDrawsEachPart) {
  const Scratch scratch;
  const std::string page = scratch.path() / "mirrors.html";
  const Outcome done =
      run({"bench", "mirrors", "--copies", "3", "--simulated", "9", "--seconds", "0.5",
           "--link-share", "0.1", "--rounds", "1", "--html", page, "--json"});
  if (done.json()["error"]["code"] == "unsupported") GTEST_SKIP() << done.errors;
  ASSERT_EQ(done.exit, 0) << done.errors;
  const Json chain = done.json()["rates"][0];
  EXPECT_GT(chain["chain_bytes_per_s"], 0);
  EXPECT_LT(chain["star_bytes_per_s"], chain["link_bytes_per_s"]) << "the links are shaped";
  EXPECT_EQ(done.json()["rates"][1]["mirrors"], 9);
  EXPECT_GT(done.json()["delays"][1]["p50_ns"], 0);
  EXPECT_GT(done.json()["death"]["frozen_ns"], 0);
  EXPECT_GT(done.json()["cost"]["failover_ns"], 0);
  EXPECT_THAT(read_file(page), HasSubstr("Birman"));
}

TEST(BenchMetrics_R59, ReadsTheMetricsOfEachReplica) {
  const Outcome run_of = run({"bench", "metrics", "--json", "--logs", "2", "--rounds", "2",
                              "--every-ms", "50", "--ring-bytes", "4MiB"});
  ASSERT_EQ(run_of.exit, 0) << run_of.output;
  expect_whole_result(run_of, bench::metrics_text);
  EXPECT_GT(run_of.json()["ratio"], 0);
  EXPECT_GT(run_of.json()["read"]["p50_ns"], 0);
  EXPECT_GT(run_of.json()["text_bytes"], 10'000);
}

}  // namespace
}  // namespace caisson::test
