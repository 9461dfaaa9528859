// SPDX-License-Identifier: BSD-3-Clause
// A report as it is made from a status, and the node's log over a series of judgements.
#include <fstream>

#include "core/engine/reports/step_watch.hpp"
#include "core/health/journal.hpp"
#include "core/health/report_format.hpp"
#include "tests/health/reports.hpp"

namespace caisson::health {
namespace {

PeerReport seen_after(uint64_t unheard_ms, uint64_t suspected_ms) {
  monitoring::NodeStatus status;
  status.replica = node(1);
  status.links["2"] = "up";
  status.peers.push_back(
      {.id = node(2), .host = "", .unheard_ms = unheard_ms, .suspected_ms = suspected_ms});
  return report_of(status).peers.at(0);
}

TEST(Reports_R64, FrozenNodeIsNeverTakenForOneWithoutADataPath) {
  // Its last report has come at most a period before it froze, and the suspicion has begun later.
  for (uint64_t suspected_ms = 1; suspected_ms < 5000; suspected_ms += 7) {
    const PeerReport frozen = seen_after(suspected_ms + 50, suspected_ms);
    EXPECT_TRUE(frozen.unheard || !frozen.beats_lost) << suspected_ms;
  }
  EXPECT_TRUE(seen_after(1600, 1550).unheard);
  EXPECT_EQ(seen_after(1100, 4000), (PeerReport{.id = node(2), .beats_lost = true}));
  EXPECT_FALSE(seen_after(2100, 0).unheard) << "one report is missing";
}

TEST(Reports_R64, ShortGapOfAMemberCountsOnlyForTheDecisionToStopANode) {
  monitoring::NodeStatus status;
  status.replica = node(1);
  monitoring::LogStatus& log = status.logs.emplace_back();
  log.leads = true;
  monitoring::MemberStatus& member = log.members.members.emplace_back();
  member.replica = node(2);
  member.state = "detached";
  member.out_of_step_ms = 100;
  EXPECT_TRUE(report_of(status).logs.at(0).in_step.has(node(2)));
  EXPECT_FALSE(report_of(status, InStep::now).logs.at(0).in_step.has(node(2)));
  member.out_of_step_ms = kLatelyMs;
  EXPECT_FALSE(report_of(status).logs.at(0).in_step.has(node(2)));
}

TEST(Reports_R64, FollowerThatGetsGrantsButNoEntriesIsOutOfStep) {
  constexpr auto kRoom = engine::StepWatch::Room::enough;
  engine::StepWatch watch;
  replication::ReplicaStatus own;
  own.term = Term{65};
  own.tail_end = Offset{1000};
  std::array<replication::PeerStatus, 1> followers{};
  followers[0].id = node(2);
  followers[0].in_sync = true;
  followers[0].attached = true;
  followers[0].persisted_end = Offset{1000};
  (void)watch.look(own, followers, kRoom, 10);
  own.tail_end = Offset{9000};
  (void)watch.look(own, followers, kRoom, 20);
  for (uint64_t now_ns = 30; now_ns < 100; now_ns += 10) {
    followers[0].attached = !followers[0].attached;
    followers[0].persisted_end = Offset{followers[0].attached ? 1000U : 0U};
    EXPECT_EQ(watch.look(own, followers, kRoom, now_ns).out_of_step_ns[2], now_ns - 20);
  }
  followers[0].attached = true;
  followers[0].persisted_end = Offset{2000};
  EXPECT_EQ(watch.look(own, followers, kRoom, 100).out_of_step_ns[2], 0U);
}

TEST(Reports_R64, FrameKeepsEveryFieldAndNoControlCharacter) {
  Reports three;
  Report& report = three.of(1);
  report.one_network = true;
  report.address = "10.0.1.1";
  report.peers.back() = {node(3), true, true, true, true, "a", "b", "c"};
  report.logs.push_back({"b",
                         node(2),
                         Term{3},
                         View{4},
                         false,
                         5,
                         6,
                         {7},
                         {8},
                         {9},
                         {10},
                         {11},
                         {12},
                         {13},
                         {14},
                         {15},
                         true,
                         "d",
                         {16}});
  report.troubles.push_back({"disk", node(1), "b", "e", "f"});
  EXPECT_EQ(decode_report(node(1), encode(report)), report);
  EXPECT_GT(encode(report).size(), 9000U) << "it probes the MTU";
  report.troubles.back().what = "a\n\033[2J";
  EXPECT_EQ(decode_report(node(1), encode(report))->troubles.at(0).what, "a??[2J");
  EXPECT_FALSE(decode_report(node(3), encode(report))) << "it names its sender as a peer";
}

// The lines for a trouble that is there in the seconds that `pattern` marks with an x.
std::string lines_for(const Cause& cause, const std::string& pattern) {
  Journal journal;
  std::string said;
  for (size_t second = 0; second < pattern.size(); ++second) {
    Health health;
    if (pattern[second] == 'x')
      health.troubles.push_back(
          {std::string(cause.name), node(2), "", "it is " + std::to_string(second), "mend it"});
    for (const Journal::Line& line : journal.note(health, 1000 * (second + 1)))
      said += line.text + "\n";
  }
  return said;
}

TEST(Journal_R64, TroubleIsSaidOnceWhenItLastsAndOnceWhenItHasEnded) {
  EXPECT_EQ(lines_for(kSilent, "xx.xx...."), "");
  EXPECT_EQ(lines_for(kSilent, "xxxx.xx...."),
            "trouble (silent): it is 2: mend it\nended after 6 s (silent): it is 2\n");
  EXPECT_EQ(lines_for(kDisk, "x"), "trouble (disk): it is 0: mend it\n");
}

TEST(Journal_R64, ManualListsEveryCauseWithItsCase) {
  const char* const root = getenv("CAISSON_SOURCE_DIR");
  std::string page;
  std::getline(std::ifstream(std::string(root != nullptr ? root : ".") + "/docs/operate/health.md"),
               page, '\0');
  for (const Cause& cause : kCauses)
    EXPECT_THAT(page, ::testing::HasSubstr("| [`" + std::string(cause.name) + "`](runbook.md#" +
                                           std::string(cause.runbook) + ") |"));
}

}  // namespace
}  // namespace caisson::health
