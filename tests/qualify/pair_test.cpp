// SPDX-License-Identifier: BSD-3-Clause
#include "bench/agents/pair_end.hpp"
#include "tests/qualify/mock_hosts.hpp"

namespace caisson::bench::agents {
namespace {

class QualifyPair : public MockHosts {
 protected:
  void start(PersistenceMode persistence) {
    for (uint8_t id = 1; id <= 2; ++id) {
      const auto end = std::make_shared<PairEnd>(make_node(id, persistence, 1));
      agents_.push_back({"host", [end](const Json& question) { return end->answer(question); }});
    }
  }
  Json check(std::string_view name, Fault fault = Fault::none) {
    if (agents_.empty()) start(PersistenceMode::emulated);
    caisson_mock_break(fault);
    ++plan_.serial;
    return check_pair(agents_, plan_, name);
  }
  void expect_all_to_pass(PersistenceMode persistence) {
    start(persistence);
    plan_.round_trip_us = 1'000'000;  // the speed of this machine does not matter
    for (const char* name : kPairChecks) {
      const Json result = check(name);
      EXPECT_THAT(result, Passes()) << name << result.dump();
      std::swap(plan_.writer, plan_.target);
    }
  }

  std::vector<Agent> agents_;
  PairPlan plan_{.rounds = 20, .round_trip_us = 1000};
};

TEST_F(QualifyPair, SoundAdaptersPass) { expect_all_to_pass(PersistenceMode::emulated); }
TEST_F(QualifyPair, SoundAdaptersPassWithDisks) { expect_all_to_pass(PersistenceMode::disk); }

TEST_F(QualifyPair, PathThatLosesLargePacketsFails) {
  start(PersistenceMode::emulated);
  caisson_mock_narrow("mock2", 1024);
  const Json result = check("path");
  EXPECT_THAT(result, Finds("does not arrive"));
  EXPECT_THAT(result.value("cure", ""), testing::HasSubstr("MTU"));
}

TEST_F(QualifyPair, WriteAfterARevocationFails) {
  EXPECT_THAT(check("fencing", Fault::late_writes), Finds("changed after a revocation"));
}

TEST_F(QualifyPair, CountedBatchThatTheRingLacksFails) {
  EXPECT_THAT(check("fencing", Fault::torn_writes), Finds("lacks a batch"));
}

TEST_F(QualifyPair, OldConnectionThatReachesALaterGrantFails) {
  EXPECT_THAT(check("stale_writers", Fault::reused_numbers), Finds("under a later grant"));
}

TEST_F(QualifyPair, MarkOrReadThatOvertakesItsWriteFails) {
  EXPECT_THAT(check("ordering", Fault::torn_writes), Finds("a mark has overtaken"));
  EXPECT_THAT(check("ordering", Fault::torn_unmarked_writes), Finds("has counted before"));
  EXPECT_THAT(check("ordering"), Passes());
}

TEST_F(QualifyPair, AdapterWithoutEventsFails) {
  EXPECT_THAT(check("sleep", Fault::no_events), Finds("left its target asleep"));
}

TEST_F(QualifyPair, SlowCommandsNeedALongerRoundTrip) {
  const Json result = check("times", Fault::slow_commands);
  EXPECT_THAT(result, Finds("round_trip_us = 1000 is too short"));
  EXPECT_GE(result.at("commands_ns").at("rtr"), 3'000'000);
  EXPECT_GE(result.at("needs_round_trip_us"), 4'000);
}

}  // namespace
}  // namespace caisson::bench::agents
