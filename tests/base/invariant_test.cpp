// SPDX-License-Identifier: BSD-3-Clause
#include "base/invariant.hpp"

#include <gtest/gtest.h>

#include <csignal>
#include <string>

namespace caisson {
namespace {

constexpr int kLineOfTheRule = __LINE__ + 2;
void commit(int mark, int tail) {
  CAISSON_INVARIANT(mark <= tail, "a commit never passes the tail");
}

TEST(Invariant, BrokenOneNamesPlaceRuleAndConditionAndAborts) {
  EXPECT_EXIT(commit(3, 2), testing::KilledBySignal(SIGABRT),
              "^caisson: broken invariant at tests/base/invariant_test.cpp:" +
                  std::to_string(kLineOfTheRule) +
                  ": a commit never passes the tail \\(mark <= tail\\)\n");
}

TEST(Invariant, ConditionThatHoldsIsEvaluatedOnce) {
  int calls = 0;
  const auto holds = [&] { return ++calls != 0; };
  CAISSON_INVARIANT(holds(), "the condition holds");
  EXPECT_EQ(calls, 1);
}

}  // namespace
}  // namespace caisson
