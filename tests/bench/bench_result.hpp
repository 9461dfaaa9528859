// SPDX-License-Identifier: BSD-3-Clause
// The checks that the result of every benchmark has to pass.
#pragma once

#include <gtest/gtest.h>

#include <algorithm>
#include <cstdlib>
#include <fstream>
#include <regex>
#include <sstream>

#include "bench/harness/report.hpp"
#include "tests/support/program.hpp"

namespace caisson::test {

// The JSON has each field of bench_fields.txt, and the text that is made from it lacks no figure
// but the `gaps` that this run cannot have.
inline void expect_whole_result(const Outcome& outcome, std::string (*text_of)(const bench::Json&),
                                int gaps = 0) {
  const auto result = bench::Json::parse(outcome.output);
  const char* const source = std::getenv("CAISSON_SOURCE_DIR");
  ASSERT_NE(source, nullptr);
  std::ifstream listing(std::string(source) + "/tests/bench/bench_fields.txt");
  int fields = 0;
  for (std::string line, word; std::getline(listing, line);) {
    std::istringstream words(line);
    if (!(words >> word) || result.at("benchmark") != word) continue;
    for (; words >> word; ++fields) {
      std::ranges::replace(word, '.', '/');
      EXPECT_TRUE(result.contains(bench::Json::json_pointer("/" + word))) << word;
    }
  }
  EXPECT_GT(fields, 0);
  const std::string text = text_of(result);
  const std::regex gap(R"((^|[\s(])-(?=[\s,;:)x/]))");
  EXPECT_EQ(std::distance(std::sregex_iterator(text.begin(), text.end(), gap), {}), gaps) << text;
}

}  // namespace caisson::test
