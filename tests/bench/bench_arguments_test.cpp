// SPDX-License-Identifier: BSD-3-Clause
#include <gmock/gmock.h>

#include "tests/cli/help.hpp"
#include "tests/support/program.hpp"
#include "tools/shared/exit_codes.hpp"

namespace caisson::test {
namespace {

TEST(BenchArguments, BadOneIsRefusedWithTheUsageCodeAndNothingOnStandardOutput) {
  const Outcome outcome = run({"bench", "append", "--inflight", "0"});
  EXPECT_EQ(outcome.exit, code(tools::Exit::usage)) << outcome.errors;
  EXPECT_EQ(outcome.output, "");
  EXPECT_THAT(outcome.errors, testing::HasSubstr("caisson: "));
}

TEST(BenchArguments, EveryBenchmarkExplainsItselfWithExamples) {
  EXPECT_THAT(expect_help_below({"bench"}), testing::Contains(Arguments{"bench", "store"}));
}

}  // namespace
}  // namespace caisson::test
