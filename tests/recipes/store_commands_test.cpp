// SPDX-License-Identifier: BSD-3-Clause
// The commands and queries of a Store.
#include <future>

#include "tests/recipes/stores.hpp"

namespace caisson::store_test {
namespace {

using StoreCommands = Stores;

TEST_P(StoreCommands, EveryReplicaReturnsTheAnswerOfApply) {
  start();
  for (const int id : {1, 2, 3}) {
    submit(id, "");
    const auto refused = store(id).submit("bad");
    ASSERT_FALSE(refused);
    EXPECT_EQ(refused.error().message, "no such command");
    EXPECT_EQ(store(id).submit(std::string(kRingBytes, 'x')).error().code, Code::too_large);
  }
  expect_whole();
}

TEST_P(StoreCommands, ReadIncludesWhatAnotherReplicaHasAnswered) {
  start();
  for (int round = 0; round < 12; ++round) {
    const int reader = (round + 1) % 3 + 1;
    for (const int id : {1, 2, 3})
      machine(id).pause = std::chrono::milliseconds(id == reader ? 30 : 0);
    submit(round % 3 + 1, "slow");
    const Position last = submit(round % 3 + 1);
    const auto query = [&] { EXPECT_EQ(machine(reader).count, submitted); };
    must(round % 2 == 0 ? store(reader).read(query) : store(reader).read_stale(query, last));
  }
}

TEST_P(StoreCommands, PipelinedCommandsAreAppliedOnceAndInOrderOverFailovers) {
  start();
  machine(1).pause = std::chrono::milliseconds(1);  // so committed commands are outstanding
  std::atomic<uint64_t> answered{0};
  std::jthread writer([&, &own = store(1)](const std::stop_token& stop) {
    while (!stop.stop_requested()) {
      EXPECT_TRUE(own.submit_async("slow", [&, number = ++submitted](const auto& answer) {
        EXPECT_EQ(answer ? answer->bytes : answer.error().message, std::to_string(number));
        ++answered;
      }));
      while (submitted > answered + 300) cluster.turn();
    }
  });
  for (const int next : {2, 1, 3, 1, 2}) {
    await("hand-over", [&] {
      (void)store(leader()).log().hand_over(replica(next), kSecondNs);
      return leader() == next;
    });
    await("answers", [&, goal = answered + 350] { return answered >= goal; });
    if (next == 1) continue;
    stores.erase(next);
    open(next);
  }
  writer = {};
  await("last answer", [&] { return answered == submitted; });
  expect_whole();
}

TEST_P(StoreCommands, CommandThatWasNotSentIsNeverApplied) {
  options.timeout_ns = kSecondNs / 5;
  open(1);
  const auto refused = store(1).submit("one");
  ASSERT_FALSE(refused);
  EXPECT_EQ(refused.error().code, Code::again);
  EXPECT_THAT(refused.error().message, HasSubstr("knows no leader"));
  EXPECT_FALSE(store(1).read([] { ADD_FAILURE(); }));
  options.timeout_ns = kPatienceNs;
  open(2);
  open(3);
  await("answer", [&] { return store(1).submit("bad").error().code == Code::invalid; });
  submit(2);
}

TEST_P(StoreCommands, CallsThatCouldNeverEndAreRefused) {
  start();
  must(store(1).read([&] {
    EXPECT_EQ(store(1).submit("one").error().code, Code::busy);
    EXPECT_EQ(store(1).snapshot().error().code, Code::busy);
  }));
  EXPECT_THROW((void)store(1).read([] { throw std::range_error("of a query"); }), std::range_error);
  submit(1);
  store(1).close();
  EXPECT_EQ(store(1).submit("one").error().code, Code::closed);
  EXPECT_EQ(store(1).read([] {}).error().code, Code::closed);
}

TEST_P(StoreCommands, OpeningRefusesAnUnknownLogAndTheFilesOfOthers) {
  const auto code_of = [&](const recipes::StoreOptions& given) {
    const auto opened = Store::open(cluster.options(1), machine(1), given);
    return opened ? Code::ok : opened.error().code;
  };
  EXPECT_EQ(code_of({.log = "other"}), Code::not_found);
  const std::string own = cluster.directory() + "/own";
  std::filesystem::create_directories(own + "/files");
  std::ofstream(own + "/files/letter") << "keep this";
  EXPECT_EQ(code_of({.directory = own}), Code::exists);
  EXPECT_TRUE(std::filesystem::exists(own + "/files/letter"));
  open(2);
  EXPECT_EQ(code_of({.directory = snapshots(2)}), Code::busy);
}

TEST_P(StoreCommands, ApplyThatThrowsEverywhereIsRedAndLosesNothing) {
  start();
  trim_all();
  for (Tally& each : machines) each.apply_throws = true;
  auto poisoned = std::async(std::launch::async, [&] { submit(1, "poison"); });
  EXPECT_THAT(await_trouble("apply", 1), HasSubstr("it is poison"));
  await("red", [&] { return troubles(1).starts_with("red"); });
  for (Tally& each : machines) each.apply_throws = false;
  poisoned.get();
  expect_whole();
}

TEST_P(StoreCommands, ApplyThatThrowsOnTheLeaderStopsNoOtherReplica) {
  start();
  const int sick = leader();
  const int sound = sick % 3 + 1;
  machine(sick).apply_throws = true;
  submit(sound, "poison");
  await_trouble("apply", sick);
  fill(sound, 2 * kRingBytes);
  machine(sick).apply_throws = false;
  expect_whole();
}

TEST_P(StoreCommands, MachineThatHangsIsNamed) {
  start();
  must(store(3).read(
      [&] { EXPECT_THAT(await_trouble("apply", 3), HasSubstr("has not returned")); }));
  EXPECT_FALSE(store(3).status().error);
}

TEST_P(StoreCommands, RestartedReplicaIsNoWholeCopyUntilItHasReplayed) {
  start();
  for (int i = 0; i < 200; ++i) submit(1, "slow");
  state(3);
  stores.erase(3);
  machine(3).pause = std::chrono::milliseconds(100);
  open(3);
  await("replay", [&] { return store(3).status().applied > Position{10}; });
  ASSERT_EQ(store(3).status().error.value_or(Error{}).code, Code::again);
  EXPECT_THAT(await_trouble("apply", 3), HasSubstr("is behind the log"));
  machine(3).pause = std::chrono::milliseconds(0);
  expect_whole();
}

TEST_P(StoreCommands, MachineThatFallsBehindIsNamed) {
  start();
  const int slow = follower();
  machine(slow).pause = std::chrono::milliseconds(100);
  for (int i = 0; i < 400; ++i) submit(leader(), "slow");
  EXPECT_THAT(await_trouble("apply", slow), HasSubstr("is behind the log"));
  machine(slow).pause = std::chrono::milliseconds(0);
  expect_whole();
}

INSTANTIATE_TEST_SUITE_P(With, StoreCommands, testing::Bool(), archive_kind);

}  // namespace
}  // namespace caisson::store_test
