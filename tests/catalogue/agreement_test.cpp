// SPDX-License-Identifier: BSD-3-Clause
// Each version of the catalogue is the same at all nodes.
#include <gmock/gmock.h>

#include "tests/catalogue/nodes.hpp"

namespace caisson::catalogue {
namespace {

using testing::ElementsAre;

TEST(Agreement_R52, FirstChangeAdoptsTheFilesAndNamesTheNodeThatIsAway) {
  Nodes nodes;
  nodes.apart = just(id_of(1));
  const Request request = nodes.refusal("a");
  EXPECT_EQ(nodes.ask(4, request).changed, (Changed{1, true, just(id_of(1))}));
  EXPECT_EQ(nodes.ask(2, request).changed.version, 1U) << "a repetition changes nothing";
  EXPECT_EQ(nodes.ask(1, nodes.refusal("b")).verdict.code, Code::no_quorum);
  nodes.apart = {};
  nodes.run(200);
  nodes.apart = just(id_of(2));
  EXPECT_EQ(nodes.ask(1, nodes.refusal("c")).verdict.code, Code::ok) << "it votes by now";
  EXPECT_THAT(nodes[1].known().refused, ElementsAre("client:a", "client:c"));
}

TEST(Agreement_R52, OtherFileAndObjectionEachChangeNothing) {
  Nodes nodes;
  nodes[3].file.logs[0].settings.retention_bytes = 1 << 20;
  EXPECT_THAT(nodes.ask(1, nodes.refusal("a")).verdict.message,
              testing::HasSubstr("retention_bytes of log 'main'"));
  nodes[3].file = usual_draft();
  nodes[5].objection = {Code::no_space};
  EXPECT_EQ(nodes.ask(1, nodes.refusal("a")).verdict.code, Code::no_space);
  nodes.run(300);
  EXPECT_TRUE(nodes.agreed.empty());
  EXPECT_TRUE(nodes.flying.empty());
}

TEST(Agreement_R52, OnlyAdministratorsChangeItAndNoneLocksItselfOut) {
  Nodes nodes;
  ASSERT_EQ(nodes.ask(1, nodes.refusal("a"), "client:boss").verdict.code, Code::ok);
  EXPECT_THAT(nodes[2].known().administrators, ElementsAre("boss", "cli"));
  EXPECT_EQ(nodes.ask(1, nodes.refusal("boss"), "client:boss").verdict.code, Code::denied);
  const Request coup{
      .kind = Request::Kind::grant, .id = 1, .who = "eve", .right = Request::Right::administer};
  EXPECT_EQ(nodes.ask(1, coup, "client:eve").verdict.code, Code::denied);
}

TEST(Agreement_R52, NoCertificateAdministersByBeingFirst) {
  Nodes nodes;
  EXPECT_EQ(nodes.ask(1, nodes.refusal("a"), "client:eve", "key").verdict.code, Code::denied);
  ASSERT_EQ(nodes.ask(1, nodes.refusal("a"), "client:cli", "other").verdict.code, Code::ok);
  EXPECT_THAT(nodes[2].known().administrators, ElementsAre("cli"));
}

// Nodes 1 and 2 agree on version 2, and only node 1 learns that. Then it is cut off.
void agree_in_secret(Nodes& nodes) {
  ASSERT_EQ(nodes.ask(1, nodes.refusal("a")).verdict.code, Code::ok);
  nodes.apart = {0b110};
  nodes.fate = [](const Nodes::Frame& frame) { return frame.message.version < 2 ? 1 : 0; };
  nodes[1].clerk->request(nodes.refusal("b"), {}, nodes.now_ms);
  nodes.run(20);
  nodes.fate = [](const Nodes::Frame&) { return 1; };
  nodes.apart = {0b10};
}

TEST(Agreement_R52, AcceptedProposalSurvivesARestartAndARival) {
  Nodes nodes;
  agree_in_secret(nodes);
  nodes[2].restart();
  nodes.fate = [](const Nodes::Frame& frame) {
    return frame.from == id_of(2) && frame.message.kind == Message::Kind::prepare ? 0 : 1;
  };
  EXPECT_EQ(nodes.ask(3, nodes.refusal("c")).verdict.code, Code::ok);
  EXPECT_THAT(nodes[3].known().refused, ElementsAre("client:a", "client:b", "client:c"));
}

TEST(Agreement_R52, AcceptedProposalIsFinishedWithoutItsProposer) {
  Nodes nodes;
  agree_in_secret(nodes);
  nodes.run(200);
  EXPECT_EQ(nodes[3].known().version, 2U);
}

TEST(Agreement_R52, NodeThatHasLostItsRecordHasNoVote) {
  Nodes nodes;
  agree_in_secret(nodes);
  nodes[2].wipe();
  EXPECT_EQ(nodes.ask(3, nodes.refusal("c")).verdict.code, Code::no_quorum);
}

TEST(Agreement_R52, VoteThatCannotBeSavedDoesNotCount) {
  Nodes nodes;
  ASSERT_EQ(nodes.ask(1, nodes.refusal("a")).verdict.code, Code::ok);
  nodes.apart = {0b110};
  nodes.fate = [&](const Nodes::Frame& frame) {
    nodes[2].full |= frame.message.kind == Message::Kind::accept;
    return 1;
  };
  nodes[1].clerk->request(nodes.refusal("b"), {}, nodes.now_ms);
  nodes.run(20);
  ASSERT_TRUE(nodes[2].full);
  EXPECT_EQ(nodes[1].known().version, 1U);
}

// Node 1 carries out no version, and so never hears of node 4.
void fail_first_disk(Nodes& nodes) {
  nodes[1].full = true;
  nodes.fate = [](const Nodes::Frame& frame) {
    return (just(frame.from) | just(frame.to)) == ReplicaSet{0b10010} ? 0 : 1;
  };
}

TEST(Agreement_R52, VoterThatJoinsBesideAFailedDiskLeavesAMajority) {
  for (const bool has_saved_before : {false, true}) {
    SCOPED_TRACE(has_saved_before);
    Nodes nodes;
    if (has_saved_before) {
      ASSERT_EQ(nodes.ask(1, nodes.refusal("a")).verdict.code, Code::ok);
    }
    fail_first_disk(nodes);
    ASSERT_EQ(nodes.ask(1, nodes.refusal("b")).verdict.code, Code::ok);
    nodes.run(200);
    const Request join{
        .kind = Request::Kind::set_part, .id = 1, .node = {.id = id_of(4), .part = Part::voter}};
    EXPECT_EQ(nodes.ask(1, join).verdict.code, Code::no_quorum) << "the client asks another node";
    ASSERT_EQ(nodes.ask(2, join).verdict.code, Code::ok);
    nodes[1].full = false;
    nodes[1].wipe();
    nodes.run(200);
    EXPECT_EQ(nodes.ask(2, nodes.refusal("c")).verdict.code, Code::ok);
  }
}

TEST(Agreement_R52, StepsAreLeftToAVoterThatCanSave) {
  Nodes nodes;
  for (const uint64_t id : {4U, 5U}) {
    const Request join{
        .kind = Request::Kind::set_part, .id = id, .node = {.id = id_of(id), .part = Part::voter}};
    ASSERT_EQ(nodes.ask(2, join).verdict.code, Code::ok);
  }
  fail_first_disk(nodes);
  ASSERT_EQ(nodes.ask(2, nodes.refusal("a")).verdict.code, Code::ok);
  nodes.run(200);
  nodes[4].wipe();
  nodes.run(200);
  EXPECT_EQ(nodes[2].known().node(id_of(4))->record_id, nodes[4].clerk->agreement().record().id);
}

TEST(Agreement_R52, AnswerDoesNotWaitForANodeThatCannotSave) {
  Nodes nodes;
  nodes[3].full = true;
  const Answer answer = nodes.ask(
      1, {.kind = Request::Kind::add_host, .id = 1, .log = "main", .node = {.id = id_of(1)}});
  EXPECT_EQ(answer.changed, (Changed{1, true, just(id_of(3))}));
  EXPECT_FALSE(answer.busy);
}

TEST(Agreement_R52, VotersThatCannotSaveAreNoMajority) {
  Nodes fresh;
  fresh[2].full = fresh[3].full = true;
  EXPECT_EQ(fresh.ask(1, fresh.refusal("a")).verdict.code, Code::no_quorum) << "of a first change";
  Nodes nodes;
  ASSERT_EQ(nodes.ask(1, nodes.refusal("a")).verdict.code, Code::ok);
  nodes[2].full = nodes[3].full = true;
  const Verdict refused = nodes.ask(1, nodes.refusal("b")).verdict;
  EXPECT_EQ(refused.code, Code::no_quorum);
  EXPECT_THAT(refused.message, testing::HasSubstr("cannot be written at replicas 2, 3"));
  nodes[2].full = false;
  nodes.run(200);
  EXPECT_EQ(nodes.ask(1, nodes.refusal("c")).verdict.code, Code::ok);
}

TEST(Agreement_R52, RivalsUnderRandomFaultsAgreeAndRecover) {
  size_t versions = 0;
  for (uint64_t seed = 1; seed <= 12 && !HasFailure(); ++seed) {
    SCOPED_TRACE(seed);
    Nodes nodes(seed);
    const auto below = [&](uint64_t end) { return nodes.chance() % end; };
    nodes.fate = [&](const Nodes::Frame&) {
      return std::array{-1, -1, -1, 0, 1, 1, 1, 1, 1, 1, 1, 2}.at(below(12));
    };
    for (int i = 0; i < 1500; ++i) {
      Nodes::Machine& node = nodes[1 + below(5)];
      Request request = nodes.refusal(std::to_string(below(4)));
      if (below(2) == 0)
        request = {
            .kind = Request::Kind::set_part,
            .id = request.id,
            .node = {.id = id_of(1 + below(5)), .part = below(3) == 0 ? Part::spare : Part::voter}};
      if (below(15) == 0) node.clerk->request(request, {}, nodes.now_ms);
      if (below(60) == 0) node.restart();
      if (below(30) == 0) node.full = below(8) == 0;
      if (below(60) == 0) nodes.apart = {below(32) << 1};
      nodes.step();
    }
    nodes.fate = [](const Nodes::Frame&) { return 1; };
    nodes.apart = {};
    for (uint64_t id = 1; id <= 5; ++id) nodes[id].full = false;
    nodes.run(300);
    const Answer last = nodes.ask(1 + below(5), nodes.refusal("last"));
    EXPECT_EQ(last.verdict, Verdict{}) << last.verdict.message;
    EXPECT_TRUE(last.changed.unconfirmed.empty());
    versions += nodes.agreed.size();
  }
  EXPECT_GT(versions, 200U);
}

}  // namespace
}  // namespace caisson::catalogue
