// SPDX-License-Identifier: BSD-3-Clause
// The judgement names the node at fault and the cause, and counts what is left.
#include "core/health/standstill.hpp"
#include "core/log/format_level.hpp"
#include "tests/health/reports.hpp"

namespace caisson::health {
namespace {

using ::testing::HasSubstr;

void lose_beats(PeerReport& peer) { peer = {.id = peer.id, .beats_lost = true}; }
void lose_reports(PeerReport& peer) { peer.unheard = true; }

TEST(Health_R64, SoundClusterIsGreenAndCountsTheFailuresThatItSurvives) {
  EXPECT_EQ(Reports(1).verdict(), "green 0");
  EXPECT_EQ(Reports(3).verdict(), "green 1");
  EXPECT_EQ(Reports(5).verdict(), "green 2");
  Reports flexible(5);
  flexible.log(1).commit_quorum = 2;
  flexible.log(1).election_quorum = 4;
  EXPECT_EQ(flexible.verdict(), "green 1");
}

TEST(Health_R64, DeadVoterIsAmberAndADeadMajorityIsRed) {
  Reports five(5);
  five.kill(4);
  EXPECT_EQ(five.verdict(), "amber 1 silent:4");
  five.kill(5);
  EXPECT_EQ(five.verdict(), "amber 0 silent:4 silent:5");
  five.kill(3);
  EXPECT_EQ(five.verdict(), "red 0 silent:3 silent:4 silent:5 no_commit:0");
}

TEST(Health_R64, FrozenNodeIsSilentAlthoughOnePeerDoesNotSuspectItYet) {
  Reports three;
  three.kill(3);
  three.peer(2, 3) = {.id = node(3), .unheard = true, .beats = true};
  EXPECT_EQ(three.verdict(), "amber 0 silent:3");
}

TEST(Health_R64, FollowersOfADeadLeaderProveNoLeader) {
  Reports three;
  three.kill(1);
  EXPECT_EQ(three.verdict(), "red 0 silent:1 no_leader:0");
  EXPECT_FALSE(three.ready(2));
}

TEST(Health_R64, LogThatWasFoundedTwiceIsRed) {
  Reports four(4);
  for (const int id : {1, 2, 3}) {
    four.log(id).members.remove(node(4));
    four.log(id).voters.remove(node(4));
    four.log(id).commit_quorum = four.log(id).election_quorum = 2;
  }
  four.log(4).leader = {};
  EXPECT_EQ(four.verdict(), "green 1");  // it has missed its removal
  four.log(4).view = View{four.log(1).view.value + 2};
  EXPECT_EQ(four.verdict(), "red 0 founded_twice:4");
  four.log(4).leader = node(1);
  EXPECT_EQ(four.verdict(), "green 1");  // its report is newer than the leader's
}

TEST(Health_R64, SilenceOfAllNodesIsRed) {
  Reports three;
  three.evidence.reports.clear();
  three.evidence.unanswered = {{node(1), "refused"}, {node(2), "refused"}};
  EXPECT_EQ(three.verdict(), "red 0 silent:1 silent:2 no_leader:0");
}

TEST(Health_R64, NodeWithTheMostBrokenWaysGetsTheBlameEvenIfItLeads) {
  Reports follower;
  follower.around(2, lose_beats);
  follower.log(1).in_step.remove(node(2));
  EXPECT_EQ(follower.verdict(), "amber 0 data_path:2");
  Reports leader;
  leader.around(1, lose_beats);
  leader.log(1).in_step = just(node(1));
  EXPECT_EQ(leader.verdict(), "red 0 data_path:1 no_commit:0");
}

TEST(Health_R64, CutBetweenTwoFollowersCostsTheRedundancyAndNamesBoth) {
  Reports three;
  lose_reports(three.peer(2, 3));
  EXPECT_EQ(three.verdict(), "amber 0 control_link:3");
  EXPECT_THAT(judge(three.evidence).troubles.at(0).what, HasSubstr("to replica 2"));
}

TEST(Health_R64, NodeWithoutControlLinksBlamesItselfAsItsPeersDo) {
  for (const std::vector<int>& missing : {std::vector{3}, std::vector{1, 2}}) {
    Reports three;
    three.around(3, lose_reports);
    for (const int id : missing) three.drop(id);
    EXPECT_EQ(three.verdict(), "amber 0 control_link:3");
    EXPECT_FALSE(three.ready(3));
  }
}

TEST(Health_R64, MemberThatGetsNoFullFrameIsNotInStepAlthoughItsLeaderSaysSo) {
  Reports three;
  three.peer(1, 3).loses_full_frames = three.peer(2, 3).loses_full_frames = true;
  EXPECT_EQ(three.verdict(), "amber 0 small_mtu:3");
  Reports leader;
  leader.around(1, [](PeerReport& peer) { peer.loses_full_frames = true; });
  EXPECT_EQ(leader.verdict(), "red 0 small_mtu:1 no_commit:0");
}

TEST(Health_R64, OnOneNetworkMissingReportsBesideHeartbeatsMeanASmallMtu) {
  Reports three;
  for (Report& report : three.evidence.reports) report.one_network = true;
  three.around(2, lose_reports);
  EXPECT_EQ(three.verdict(), "amber 0 small_mtu:2");
}

TEST(Health_R64, DifferentSettingsAndEqualAddressesExplainTheBrokenWays) {
  Reports differs;
  differs.around(
      2, [](PeerReport& peer) { peer = {.id = peer.id, .unheard = true, .difference = "a is 1"}; });
  differs.log(1).in_step.remove(node(2));
  EXPECT_EQ(differs.verdict(), "amber 0 settings_differ:2");
  Reports equal;
  equal.of(2).address = equal.of(3).address = "10.0.1.2";
  equal.around(3, lose_beats);
  EXPECT_EQ(equal.verdict(), "amber 0 duplicate_address:2 duplicate_address:3");
}

TEST(Health_R64, NodeOfAnOlderReleaseIsToBeUpgradedWhetherMemberOrSpare) {
  for (const bool spare : {false, true}) {
    Reports four(4);
    for (Report& report : four.evidence.reports) {
      if (spare) report.logs = Reports(3).of(1).logs;
    }
    four.kill(4);
    four.peer(2, 4).link_problem = log::expect_to_read("node 4", 2, 3).error().message;
    EXPECT_EQ(four.verdict(), spare ? "amber 1 settings_differ:4" : "amber 0 settings_differ:4");
    EXPECT_THAT(judge(four.evidence).troubles.at(0).cure, HasSubstr("with the release"));
  }
}

TEST(Health_R64, NodesThatAreNoMembersAreBlamedForDifferingFromTheLeader) {
  Reports grown;
  grown.log(1) = Reports(1).log(1);
  grown.log(2).leader = grown.log(3).leader = {};
  grown.around(1, [](PeerReport& peer) {
    peer = {.id = peer.id, .unheard = true, .difference = "log[main].founders is [1]"};
  });
  EXPECT_EQ(grown.verdict(), "amber 0 settings_differ:2 settings_differ:3");
  EXPECT_THAT(judge(grown.evidence).troubles.at(0).cure, testing::HasSubstr("--create --join"));
}

TEST(Health_R64, NodeThatIsNoMemberMayBeDead) {
  Reports four(4);
  for (Report& report : four.evidence.reports) {
    LogReport& log = report.logs.front();
    log.members = log.voters = {0b1110};
    log.commit_quorum = log.election_quorum = 2;
  }
  EXPECT_TRUE(four.ready(4));
  four.of(4).troubles.push_back({"given_up", node(4), "main", "it was given up", ""});
  EXPECT_FALSE(four.ready(4));
  EXPECT_TRUE(four.ready(1));
  four.kill(4);
  four.evidence.unanswered[node(4)] = "refused";
  EXPECT_EQ(four.verdict(), "green 1");
}

TEST(Health_R64, MemberThatIsNotInStepAlwaysHasATrouble) {
  Reports three;
  three.log(1).in_step.remove(node(3));
  EXPECT_EQ(three.verdict(), "amber 0 behind:3");
  three.log(1).new_regions.add(node(3));
  EXPECT_EQ(three.verdict(), "amber 0 not_admitted:3");
  EXPECT_FALSE(three.ready(3));
  EXPECT_TRUE(three.ready(2));
}

TEST(Health_R64, ReplicaThatHasWithdrawnDoesNotCountWhateverItsLeaderSays) {
  Reports three;
  three.of(2).troubles.push_back({"disk", node(2), "main", "its disk has failed", ""});
  EXPECT_EQ(three.verdict(), "amber 0 disk:2");
  EXPECT_EQ(three.stop(3), Code::no_quorum);
}

TEST(Health_R64, LogThatTakesNoAppendsIsRedAlthoughAllAreInStep) {
  Reports three;
  three.log(1).blocked = true;
  EXPECT_EQ(three.verdict(), "red 0 no_commit:0");
  three.log(1).holder = "it has not been trimmed";
  EXPECT_EQ(three.verdict(), "red 0 ring_full:0");
}

TEST(Health_R64, LeaderOfALaterTermOutweighsOneThatHasNotHeardOfIt) {
  Reports three;
  three.log(2).leader = three.log(3).leader = node(2);
  three.log(2).term = three.log(3).term = Term{130};
  three.log(2).in_step = {0b1100};
  EXPECT_EQ(judge(three.evidence).logs.at(0).leader, node(2));
  EXPECT_EQ(three.verdict(), "amber 0 behind:1");
}

TEST(Health_R64, FollowerIsReadyWithoutItsLeadersWordOnlyIfThatLeaderGivesNone) {
  Reports three;
  three.drop(1);
  EXPECT_FALSE(three.ready(2));
  three.evidence.mute.add(node(1));
  EXPECT_TRUE(three.ready(2));
  EXPECT_EQ(three.verdict(), "green 1");
}

TEST(Health_R64, NodeMayStopOnlyWhileTheOthersAreAQuorum) {
  Reports three;
  EXPECT_EQ(three.stop(1), Code::ok);
  three.log(1).settled = false;
  EXPECT_EQ(three.stop(1), Code::no_quorum);
  three.log(1).settled = true;
  three.kill(3);
  EXPECT_EQ(three.stop(2), Code::no_quorum);
  EXPECT_EQ(three.stop(3), Code::ok);
  EXPECT_EQ(Reports(2).stop(2), Code::unsupported);
}

TEST(Health_R64, VoterThatIsAwayIsAwaitedBeforeAnotherOneStops) {
  Reports three;
  three.log(1).voters.remove(node(3));
  three.log(1).away.add(node(3));
  EXPECT_EQ(three.verdict(), "amber 0 away:3");
  EXPECT_FALSE(three.ready(3));
  EXPECT_EQ(three.stop(2), Code::no_quorum);
}

TEST(Health_R68, VoterWithoutAWholeCopyCountsForNoFailure) {
  for (const std::string cause : {"fetching", "archive", "corrupt"}) {
    Reports three;
    three.of(3).troubles.push_back({cause, node(3), "main", "", ""});
    EXPECT_EQ(three.verdict(), "amber 0 " + cause + ":3");
    EXPECT_FALSE(three.ready(3));
    EXPECT_EQ(three.stop(1), Code::no_quorum);
    EXPECT_EQ(three.stop(3), Code::ok);
    for (const int id : {1, 2}) three.of(id).troubles.push_back({cause, node(id), "main", "", ""});
    EXPECT_TRUE(three.ready(3)) << "no node is better";
  }
}

TEST(Health_R68, LeaderFromBeforeATakeoverIsRed) {
  Reports four(4);
  const ReplicaSet alone = just(node(4));
  four.log(4) = {"main", node(4), Term{1 << 20}, View{1 << 16}, true, 1, 1, alone, alone};
  four.log(4).in_step = alone;
  EXPECT_EQ(four.verdict(), "red 0 two_leaders:1");
}

TEST(Health_R72, CureForAVoterThatIsAwayAndEmptyGivesItsVoteBack) {
  Reports three;
  three.log(1).voters.remove(node(3));
  three.log(1).away = three.log(1).new_regions = just(node(3));
  EXPECT_THAT(judge(three.evidence).troubles,
              testing::Contains(
                  testing::Field(&Trouble::cure, "caisson member replace --replica 3 --by 3")));
}

TEST(Health_R70, ReplicaStandsStillOnlyWithoutItsLeadersWordAndWithoutNewEntries) {
  Reports three;
  Standstill standstill;
  uint64_t now_ms = 0;
  const auto look = [&](uint64_t committed) {
    return standstill.look(three.evidence, node(3), three.log(3).name, Position{committed},
                           now_ms += kLatelyMs);
  };
  EXPECT_FALSE(look(5));
  EXPECT_FALSE(look(5));
  three.log(1).in_step.remove(node(3));
  EXPECT_TRUE(look(5));
  EXPECT_FALSE(look(6));
  three.kill(1);
  EXPECT_TRUE(look(6));
}

}  // namespace
}  // namespace caisson::health
