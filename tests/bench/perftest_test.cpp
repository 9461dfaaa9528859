// SPDX-License-Identifier: BSD-3-Clause
// Reports as versions of perftest write them.
#include "bench/hosts/perftest.hpp"

#include <gtest/gtest.h>

namespace caisson::test {
namespace {

using bench::perftest_figure;

TEST(Perftest, FiguresAreFoundWithAndWithoutQuotes) {
  const std::string debian12 =
      "{\ntest_info: {\ntest: \"RDMA_Write_BW_Test\",\n},\nresults: "
      "{\nMsgSize: 65536,\n"
      "n_iterations: 5000,\nBW_peak: 96.10,\nBW_average: 95.72,\nMsgRate: "
      "0.182571,\n}\n}\n";
  const std::string later =
      "{\n\"results\": {\n\"MsgSize\": 64,\n\"t_min\": 0.91,\n\"t_typical\": "
      "1.02,\n"
      "\"percentile_99\": 1.31,\n\"percentile_99.9\": 2.44\n}\n}\n";
  EXPECT_EQ(perftest_figure(debian12, "BW_average"), 95.72);
  EXPECT_EQ(perftest_figure(later, "t_typical"), 1.02);
  EXPECT_EQ(perftest_figure(later, "percentile_99"), 1.31);
  EXPECT_EQ(perftest_figure(later, "percentile_99.9"), 2.44);
  EXPECT_EQ(perftest_figure("t_min: 0.91,\npercentile_99: 1.31,\npercentile_99.9: 2.44,\n",
                            "percentile_99"),
            1.31);
  EXPECT_FALSE(perftest_figure(later, "BW_average"));
  EXPECT_FALSE(perftest_figure(later, "min"));
  EXPECT_FALSE(perftest_figure("BW_average", "BW_average"));
  EXPECT_FALSE(perftest_figure("\"BW_average\": none", "BW_average"));
}

TEST(Perftest, RateFollowsFromTheCountIfTheClockHasFailed) {
  const std::string counted = "MsgSize: 65536,\nn_iterations: 600,\nBW_average: ";
  EXPECT_EQ(bench::perftest_bytes_per_s(counted + "8.00,", {"-D", "12"}), 1e9);
  EXPECT_EQ(bench::perftest_bytes_per_s(counted + "0.00,", {"-D", "12"}), 100 * 65536);
  EXPECT_EQ(bench::perftest_bytes_per_s(counted + "-nan,", {"-f", "1", "-D", "12"}), 60 * 65536);
  EXPECT_EQ(bench::perftest_bytes_per_s(counted + "0.00,", {"-n", "600"}), 0);
  EXPECT_FALSE(bench::perftest_bytes_per_s("MsgSize: 65536,", {"-D", "12"}));
}

}  // namespace
}  // namespace caisson::test
