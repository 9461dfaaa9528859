// SPDX-License-Identifier: BSD-3-Clause
#include "tools/doctor/doctor_choice.hpp"

#include <gmock/gmock.h>

namespace caisson::tools {
namespace {

using testing::HasSubstr;

TEST(DoctorChoice, NamesThePairThatSuitsTheMachine) {
  EXPECT_THAT(choice_finding({.disk = true}).found, HasSubstr(R"("tcp", persistence = "disk")"));
  EXPECT_THAT(choice_finding({.persistent_memory = true}).found,
              HasSubstr(R"("tcp", persistence = "real")"));
  const Finding disks = choice_finding({.adapter = true, .disk = true});
  EXPECT_THAT(disks.found, HasSubstr(R"("verbs", persistence = "disk")"));
  EXPECT_EQ(disks.cure, "");
  EXPECT_THAT(choice_finding({.adapter = true, .persistent_memory = true, .device = true}).found,
              HasSubstr(R"("verbs", persistence = "real")"));
}

TEST(DoctorChoice, SaysWhatIsMissing) {
  EXPECT_THAT(choice_finding({.adapter = true, .persistent_memory = true}).cure,
              HasSubstr("devdax"));
  EXPECT_THAT(choice_finding({}).cure, HasSubstr("no local disk"));
}

}  // namespace
}  // namespace caisson::tools
