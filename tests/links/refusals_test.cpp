// SPDX-License-Identifier: BSD-3-Clause
// A node's reports of the connections that it refuses.
#include "core/links/refusals.hpp"

#include <gmock/gmock.h>

namespace caisson::links {
namespace {

using ::testing::HasSubstr;

bool note(Refusals& refusals, const std::string& who, const std::string& what) {
  return refusals.note(who, {Code::denied, who + what});
}

TEST(Refusals, AReasonIsReportedOnceAndThenCounted) {
  Refusals refusals;
  EXPECT_TRUE(note(refusals, "10.0.0.1:40000", " hung up"));
  EXPECT_FALSE(note(refusals, "10.0.0.1:40001", " hung up")) << "another port, the same caller";
  EXPECT_FALSE(note(refusals, "10.0.0.1:40002", " hung up"));
  EXPECT_TRUE(note(refusals, "10.0.0.1:40003", " shows no certificate"));
  EXPECT_TRUE(note(refusals, "[fe80::1]:40003", " hung up"));
  const auto lines = refusals.sum_up();
  ASSERT_EQ(lines.size(), 1u);
  EXPECT_EQ(lines[0].message, "10.0.0.1 hung up; 2 more times in a minute");
  EXPECT_FALSE(note(refusals, "10.0.0.1:40004", " hung up")) << "it has not stopped";
  EXPECT_EQ(refusals.sum_up().size(), 1u);
  EXPECT_TRUE(refusals.sum_up().empty());
  EXPECT_TRUE(note(refusals, "10.0.0.1:40005", " hung up")) << "after a quiet minute it is news";
}

TEST(Refusals, ManyAddressesTakeNoMoreMemoryThanAFew) {
  Refusals refusals;
  size_t reported = 0;
  for (int i = 0; i < 10'000; ++i) {
    reported += note(refusals, "10.0." + std::to_string(i) + ":1", " hung up") ? 1 : 0;
  }
  EXPECT_EQ(reported, Refusals::kReasonsMax);
  const auto lines = refusals.sum_up();
  ASSERT_EQ(lines.size(), 1u);
  EXPECT_THAT(lines[0].message, HasSubstr(std::to_string(10'000 - reported) + " more times"));
}

}  // namespace
}  // namespace caisson::links
