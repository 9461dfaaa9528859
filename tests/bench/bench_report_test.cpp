// SPDX-License-Identifier: BSD-3-Clause
// The text of a benchmark is made from its JSON.
#include <gtest/gtest.h>

#include "bench/harness/report.hpp"

namespace caisson::test {
namespace {

TEST(BenchReport, FieldsHaveTheUnitsOfTheirNames) {
  const auto result = bench::Json::parse(R"({"read": {"p50_ns": 1500}, "size_bytes": 64,
    "held_bytes": [2048, 1048576], "bytes_per_s": 3072, "appends_per_s": 2500000, "took_s": 0.25,
    "rounds": 12345, "ratio": 1.5, "calls": 0.00012, "name": "{rounds}", "none": null, "zero": 0})");
  const auto text = [&](const char* pattern) { return bench::filled(result, pattern); };
  EXPECT_EQ(text("{read.p50_ns}, {took_s}"), "1.50 us, 250 ms");
  EXPECT_EQ(text("{size_bytes}; {held_bytes}"), "64 B; 2.00 KiB, 1.00 MiB");
  EXPECT_EQ(text("{bytes_per_s}, {appends_per_s}"), "3.00 KiB/s, 2.50 M");
  EXPECT_EQ(text("{rounds}, {ratio}, {calls}, {name}"), "12345, 1.50, 0.00012, {rounds}");
  EXPECT_EQ(text("{ratio %}, {held_bytes.0 / size_bytes}, {size_bytes / held_bytes.0 %}"),
            "150.0 %, 32.00, 3.12 %");
  EXPECT_EQ(text("{none} {other} {none.p50_ns} {ratio / none %} {ratio / zero}"), "- - - - 0");
}

TEST(BenchReport, ColumnsAreAsWideAsTheirLongestCell) {
  const auto rows =
      bench::Json::parse(R"([{"way": "stale", "p50_ns": 50}, {"way": "subscription"}])");
  const auto below = [](const bench::Json& row) { return row.contains("p50_ns") ? "" : "why\n"; };
  EXPECT_EQ(bench::text_table(rows, {{"p50", "{p50_ns}"}, {"", "{way}", true}}, below),
            "      p50\n"
            "  50.0 ns  stale\n"
            "        -  subscription\n"
            "why\n");
}

}  // namespace
}  // namespace caisson::test
