// SPDX-License-Identifier: BSD-3-Clause
// Peers and media cannot break an invariant of a replica, which would end its process.
#include <gtest/gtest.h>

#include <array>
#include <utility>
#include <vector>

#include "core/replication/leader/ring_room.hpp"
#include "tests/core/lone_replica.hpp"

namespace caisson::replication {
namespace {

constexpr Term kSecondTerm{2 * 256 + 3};  // of replica 3
constexpr uint8_t kFarLearner = 4;

// It says that the entry before it is committed.
log::EntrySpec usual_entry() {
  return {.term = LoneReplica::kFirstTerm.value, .payload = "entry", .commit_lag = 1};
}

// The replica follows the first leader, and has the entries 2 to `last`. Returns their offsets.
std::vector<Offset> follow_through(LoneReplica& lone, uint64_t last) {
  EXPECT_EQ(lone.start(), Code::ok);
  lone.follow(LoneReplica::kFirstTerm);
  std::vector<Offset> starts(2);
  while (starts.size() <= last) starts.push_back(lone.receive(usual_entry()));
  return starts;
}

void append_one(LoneReplica& lone) {
  const std::array<std::byte, 8> bytes{};
  const Payload payload(bytes);
  ASSERT_EQ(lone->submit({{}, {&payload, 1}}).code, Code::ok);
}

// The replica has won with replica 2. Its learner at another site has so little room that the
// leader takes it out of step at each look.
void win_with_far_learner(LoneReplica& lone) {
  lone.options.far = just(ReplicaId{kFarLearner});
  lone.options.unvalidated_bytes_max = headroom_bytes(LoneReplica::kRingBytes, false) + 1024;
  follow_through(lone, 2);
  log::Membership view = lone->log().membership();
  view.view = View{2};
  view.learners = lone.options.far;
  log::EntrySpec entry = usual_entry();
  entry.kind = log::Kind::view;
  entry.payload = log::as_string(log::encode_view(view));
  lone.receive(entry);
  lone.receive(usual_entry());
  lone.stand();
  lone.hear(2, lone.answer());
  ASSERT_EQ(lone->status().role, Role::attaching);
}

TEST(OddInput, PromiseOfTheLastTermNeverFalls) {
  LoneReplica lone;
  follow_through(lone, 2);
  constexpr Term kLast{UINT64_MAX - 255 + 2};
  ASSERT_EQ(lone.seal(kLast).code, Code::ok);
  lone.hear(2, control::Succeed{kLast});
  EXPECT_EQ(lone->status().promised, kLast);
  EXPECT_EQ(lone->status().role, Role::follower);
}

TEST(OddInput, VoteEndsWithALaterAnswerThatReportsDamage) {
  LoneReplica lone({0b111110});
  follow_through(lone, 2);
  lone.stand();
  lone.hear(2, lone.answer());
  control::SealReply damaged = lone.answer(2);
  damaged.code = Code::damaged;
  lone.hear(2, damaged);
  lone.hear(3, lone.answer());
  EXPECT_EQ(lone->status().role, Role::sealing);
  lone.hear(4, lone.answer());
  EXPECT_EQ(lone->status().role, Role::attaching);
}

TEST(OddInput, CandidateGivesUpIfTheAdoptedReplicaReportsDamage) {
  LoneReplica lone;
  follow_through(lone, 2);
  lone.stand();
  control::SealReply longer = lone.answer();
  longer.tail.position = longer.tail.position + 1;
  longer.tail.end = longer.tail.end + log::kHeaderBytes;
  longer.grant.reset();
  lone.hear(2, longer);
  ASSERT_EQ(lone.last_sent<control::GrantRequest>().divergence, longer.tail);
  control::SealReply damaged = lone.answer(2);
  damaged.code = Code::damaged;
  lone.hear(2, damaged);
  lone.hear(2, control::GrantReply{damaged.term, damaged.nonce, damaged.answer, Code::ok, 0, {}});
  EXPECT_EQ(lone->status().role, Role::follower);
}

TEST(OddInput, CandidateGivesUpIfTheAdoptedReplicaReportsALaterTerm) {
  LoneReplica lone;
  follow_through(lone, 2);
  lone.stand();
  control::SealReply longer = lone.answer();
  longer.tail.position = longer.tail.position + 1;
  longer.tail.end = longer.tail.end + log::kHeaderBytes;
  longer.grant.reset();
  lone.hear(2, longer);
  ASSERT_NE(lone->status().role, Role::follower);
  ++longer.answer;
  longer.tail.term = Term{longer.term.value + 1};
  longer.epochs.push_back({longer.tail.term, longer.tail.position});
  lone.hear(2, longer);
  EXPECT_EQ(lone->status().role, Role::follower);
}

TEST(OddInput, LogThatEndsBeforeItsOwnEntriesIsNotFetched) {
  LoneReplica lone;
  follow_through(lone, 3);
  lone.stand();
  control::SealReply odd = lone.answer();
  odd.tail.position = odd.tail.position + 1;
  odd.tail.end = Offset{log::kHeaderBytes};
  const uint64_t points = lone.region.points();
  lone.hear(2, odd);
  EXPECT_EQ(lone->status().role, Role::follower);
  EXPECT_EQ(lone.region.points(), points) << "nothing is stored or persisted";
}

TEST(OddInput, ImpossibleBaseIsRefused) {
  LoneReplica lone;
  ASSERT_EQ(lone.start(), Code::ok);
  const auto refuses = [&](uint64_t position, uint64_t end) {
    const Term term = LoneReplica::kFirstTerm;
    const control::SealReply reply = lone.seal(term);
    lone.hear(2,
              control::Rebase{term, LoneReplica::kNonce, reply.answer,
                              log::Cursor{Position{position}, Offset{end}, term, 0}, reply.view});
    return lone.start() == Code::ok && lone->log().trimmed().value == 0;
  };
  ASSERT_TRUE(refuses(50, 6401));
  ASSERT_TRUE(refuses(50, UINT64_MAX - 63));
  ASSERT_TRUE(refuses(UINT64_MAX, 6400));
  ASSERT_FALSE(refuses(50, 6400));
  EXPECT_EQ(lone->log().trimmed(), Position{50});
}

TEST(OddInput, LogThatBreaksBeforeItsGrantDoesNotGrowOverTheBreak) {
  LoneReplica lone;
  const std::vector<Offset> starts = follow_through(lone, 5);
  lone.follow(kSecondTerm);
  for (int i = 0; i < 4; ++i) lone.receive(usual_entry());
  lone.region.flip_ring_bit(starts[3], 0);
  // No entry of the second term has come, so the follower scans its ring again and again.
  for (int i = 0; i < 3; ++i) lone.turn(2'000'000);
  EXPECT_EQ(lone->status().role, Role::damaged);
  EXPECT_EQ(lone->log().tail().position, Position{2});
}

TEST(OddInput, ReplicaUnderRepairTrimsOnlyWhatItKnowsToBeCommitted) {
  LoneReplica lone;
  const std::vector<Offset> starts = follow_through(lone, 9);
  lone.turn(lone.options.cursor_persist_idle_ns);
  lone.region.flip_ring_bit(starts[4], 0);
  ASSERT_EQ(lone.start(), Code::ok);
  ASSERT_EQ(lone->status().persistent.committed, Position{8});
  lone.follow(kSecondTerm);
  for (int i = 0; i < 4; ++i) lone.receive({.term = LoneReplica::kFirstTerm.value, .payload = "x"});
  lone.fabric.cell = {kSecondTerm, Position{20}, 0, Position{6}};
  lone.turn();
  EXPECT_EQ(lone->log().trimmed(), Position{3});
  EXPECT_EQ(lone.start(), Code::ok);
}

TEST(OddInput, FollowerThatNamesAnUnsentEntryIsNotCounted) {
  LoneReplica lone;
  follow_through(lone, 2);
  lone.stand();
  lone.hear(2, lone.answer());
  for (int i = 0; i < 2; ++i) lone.turn();
  ASSERT_EQ(lone->status().role, Role::leader);
  append_one(lone);
  append_one(lone);  // staged, because the first one waits
  lone.hear(3, lone.answer());
  EXPECT_FALSE(lone.peer(3).attached);
  lone.turn();
  lone.hear(3, lone.answer(2));
  EXPECT_TRUE(lone.peer(3).attached);
}

TEST(OddInput, GrantOfAnotherRegionThanTheSealedOneIsNotUsed) {
  LoneReplica lone;
  follow_through(lone, 2);
  lone.stand();
  lone.hear(2, lone.answer());
  for (int i = 0; i < 2; ++i) lone.turn();
  ASSERT_EQ(lone->status().role, Role::leader);
  const auto is_attached_after = [&](uint64_t answer, uint64_t granting_birth) {
    control::SealReply sealed = lone.answer(answer);
    const transport::Grant grant = std::exchange(sealed.grant, {}).value();
    lone.hear(3, sealed);
    lone.hear(
        3, control::GrantReply{sealed.term, sealed.nonce, answer, Code::ok, granting_birth, grant});
    return lone.peer(3).attached;
  };
  EXPECT_FALSE(is_attached_after(1, 5));
  EXPECT_TRUE(is_attached_after(2, 0));
}

TEST(OddInput, FarLearnerThatFallsBehindBeforeTheFirstCommitIsCaughtUp) {
  LoneReplica lone;
  ASSERT_NO_FATAL_FAILURE(win_with_far_learner(lone));
  lone.hear(kFarLearner, lone.answer());
  lone.fabric.completes = false;
  for (int i = 0; i < 2; ++i) lone.turn();
  ASSERT_FALSE(lone.peer(kFarLearner).in_sync);
  lone.fabric.completes = true;
  lone.turn();
  ASSERT_EQ(lone->status().role, Role::leader);
  EXPECT_EQ(lone.peer(kFarLearner).written_end, lone->log().tail().end);
}

TEST(OddInput, CorruptEntryThatAFollowerHasAlreadyDoesNotSetItBack) {
  LoneReplica lone;
  ASSERT_NO_FATAL_FAILURE(win_with_far_learner(lone));
  for (int i = 0; i < 2; ++i) lone.turn();
  lone.fabric.completes = false;
  const Offset corrupt = lone->log().tail().end;
  append_one(lone);
  lone.hear(kFarLearner, lone.answer());
  const Offset held = lone->log().tail().end;
  append_one(lone);
  lone.turn();
  ASSERT_FALSE(lone.peer(kFarLearner).in_sync);
  lone.region.flip_ring_bit(corrupt + log::kHeaderBytes, 0);
  lone.fabric.completes = true;
  lone.turn();
  ASSERT_EQ(lone->log().committed(), lone->log().tail().position);
  EXPECT_EQ(lone.peer(kFarLearner).written_end, held);
}

}  // namespace
}  // namespace caisson::replication
