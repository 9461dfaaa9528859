// SPDX-License-Identifier: BSD-3-Clause
#include <fstream>

#include "bench/agents/adapter_facts.hpp"
#include "bench/hosts/qualify_run.hpp"
#include "tests/qualify/mock_hosts.hpp"

namespace caisson::bench::agents {
namespace {

// With the times of the modelled link.
Json sound_result() {
  Json pair = Json::parse(R"({"path": {"persists_by": "read_after_write"},
    "times": {"needs_round_trip_us": 480, "commands_ns": {"rtr": 4e5, "rts": 2e5},
      "timeout_ns": 14e8, "post_singly": {"off_ns": 2600, "on_ns": 2100, "helps": true},
      "relaxed_ordering": {"helps": true}}})");
  for (const char* check : kPairChecks) pair[check]["passed"] = true;
  return {{"pairs", {pair, pair, pair}}, {"failover", {{"passed", true}}}};
}

Json judged(Json result) {
  add_verdict(result, {});
  return result;
}

TEST(QualifyVerdict, TimesOfTheModelGiveItsParametersAndTheDefaultLimits) {
  Json result = judged(sound_result());
  EXPECT_EQ(result["ok"], true);
  EXPECT_EQ(
      result["link_profile"],
      Json::parse(R"({"command_ns": 3e5, "repeat_ns": 2e8, "fetch_ns": 600, "wire_ns": 350})"));
  EXPECT_EQ(result["settings"]["failure_detection"]["suspect_after_us"], 50'000);
  EXPECT_EQ(result["settings"]["verbs"]["post_singly"], true);
}

TEST(QualifyVerdict, AnyCheckThatFailsOrHasNotRunDisqualifies) {
  std::vector<Json::json_pointer> checks{Json::json_pointer("/failover")};
  for (const char* check : kPairChecks) checks.push_back(Json::json_pointer("/pairs/1") / check);
  for (const auto& check : checks) {
    Json result = sound_result();
    result[check]["passed"] = false;
    EXPECT_EQ(judged(result)["ok"], false) << check.back();
    result[check.parent_pointer()].erase(check.back());
    EXPECT_EQ(judged(result)["ok"], false) << check.back();
  }
}

TEST(QualifyVerdict, AdviceFollowsTheWorstPair) {
  Json result = sound_result();
  result["pairs"][1]["times"].update({{"passed", false}, {"needs_round_trip_us", 3300}});
  result["pairs"][2]["ordering"]["passed"] = false;
  Json settings = judged(result)["settings"];
  EXPECT_EQ(settings["failure_detection"]["round_trip_us"], 7000);
  EXPECT_EQ(settings["failure_detection"]["suspect_after_us"], 350'000);
  EXPECT_EQ(settings["verbs"]["relaxed_ordering"], false);
}

TEST(AdapterFacts, NameTheDriverTheLinkAndTheCountersThatHaveGrown) {
  ScratchDirectory scratch("/dev/shm", "caisson-facts");
  must(scratch.make());
  const auto adapter = scratch.path() / "mlx5_0", counters = adapter / "ports/2/hw_counters";
  create_directories(counters);
  create_directories(adapter / "device");
  create_symlink("../drivers/mlx5_core", adapter / "device/driver");
  std::ofstream(adapter / "device/current_link_width") << "16\n";
  std::ofstream(counters / "lifespan") << "12\n";
  std::ofstream(counters / "packet_seq_err") << "5\n";
  const Json before = adapter_facts(adapter, 2);
  std::ofstream(counters / "packet_seq_err") << "8\n";
  const Json facts = facts_since(before, adapter_facts(adapter, 2));
  EXPECT_EQ(facts.at("counters").dump(), R"({"packet_seq_err":3})");
  EXPECT_THAT(facts_text(facts),
              testing::MatchesRegex("mlx5_0, port 2, driver mlx5_core, kernel .*, pcie_width 16"));
}

}  // namespace
}  // namespace caisson::bench::agents
