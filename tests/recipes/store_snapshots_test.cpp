// SPDX-License-Identifier: BSD-3-Clause
// The snapshots of a Store: saves, trims, transfers, and their troubles.
#include "tests/recipes/stores.hpp"

namespace caisson::store_test {
namespace {

namespace fs = std::filesystem;

struct StoreSnapshots : Stores {
  static void flip(const fs::path& file) {
    std::fstream(file).seekp(static_cast<std::streamoff>(file_size(file) / 2)) << "flipped";
  }
  void corrupt(int id) const {
    for (const auto& file : fs::directory_iterator(snapshots(id) + "/files")) {
      if (file.file_size() == Tally::kBallastBytes) flip(file);
    }
  }
};

TEST_P(StoreSnapshots, LogIsTrimmedByItselfAndARestartOfAllLosesNothing) {
  start();
  fill(follower(), 4 * kRingBytes);
  await("trim", [&] { return store(1).log().marks().trimmed.value > submitted / 2; });
  stores.clear();
  start();
  expect_whole();
}

TEST_P(StoreSnapshots, CommandsGoOnBesideASaveAndNoTrimPassesIt) {
  start();
  const int slow = follower();
  machine(slow).save_waits = true;
  fill(slow, kRingBytes / 3);
  await("save", [&] { return machine(slow).saves != 0; });
  fill(slow, GetParam() ? 3 * kRingBytes : kRingBytes / 16);
  must(store(leader()).snapshot());
  EXPECT_FALSE(cluster.until([&] { return store(leader()).log().trimmable() > Position{1}; },
                             kSecondNs / 3));
  machine(slow).go_on();
  await("trim", [&] { return store(slow).log().marks().trimmed > Position{1}; });
  stores.erase(slow);
  open(slow);
  expect_whole();
}

TEST_P(StoreSnapshots, NewMemberLoadsOneSnapshotWhileCommandsGoOn) {
  start();
  trim_all();
  open(kSpare);
  await("fourth voter", [&] {
    submit(1);
    return store(leader()).log().change_members({.add = just(replica(kSpare))}, 1'000'000) ==
           Code::ok;
  });
  submit(kSpare);
  expect_whole();
  EXPECT_EQ(machine(kSpare).loads, 1);
}

TEST_P(StoreSnapshots, VoterThatWasAwayGetsItsStateAndItsVoteBack) {
  options.trims = !GetParam();
  start();
  stores.erase(3);
  fill(1, 3 * kRingBytes);
  EXPECT_FALSE(store(1).log().members().voters.has(replica(3)));
  open(3);
  expect_whole();
  EXPECT_EQ(machine(3).loads == 0, GetParam()) << "the archive has all that it lacks";
}

TEST_P(StoreSnapshots, LostOrCorruptSnapshotIsFetchedAgain) {
  start();
  const std::vector<std::function<void()>> harms{[&] { fs::remove_all(snapshots(3)); },
                                                 [&] { corrupt(3); },
                                                 [&] { flip(snapshots(3) + "/checkpoint"); }};
  for (const auto& harm : harms) {
    trim_all();
    stores.erase(3);
    harm();
    open(3);
    submit(3);
    expect_whole();
  }
}

TEST_P(StoreSnapshots, CorruptSnapshotOfASourceIsSavedAnewAndNeverLoaded) {
  start();
  trim_all();
  stores.erase(3);
  for (const int id : {1, 2, 3}) corrupt(id);
  open(3);
  expect_whole();
}

TEST_P(StoreSnapshots, OneSoundSnapshotIsEnoughAndTheTroubleIsNamedUntilThen) {
  start();
  trim_all();
  stores.clear();
  for (const int id : {1, 2}) {
    corrupt(id);
    open(id);
  }
  EXPECT_THAT(await_trouble("snapshot", 1), HasSubstr(snapshots(1) + "/files/"));
  await("red", [&] { return troubles(1).starts_with("red"); });
  open(3);
  expect_whole();
}

TEST_P(StoreSnapshots, SaveWithoutRoomIsNamedAndStopsNothing) {
  start();
  trim_all();
  const int full = follower();
  machine(full).save_throws = true;
  const Position kept = store(full).status().snapshot;
  submit(full);
  EXPECT_EQ(store(full).snapshot().error().code, Code::no_space);
  EXPECT_THAT(await_trouble("snapshot", full), HasSubstr("No space left"));
  EXPECT_EQ(store(full).status().snapshot, kept);
  ASSERT_FALSE(cluster.until([&] { return store(full).log().marks().applied > kept; }, kSecondNs));
  fill(full % 3 + 1, 2 * kRingBytes);
  const Position trimmed = store(full % 3 + 1).log().marks().trimmed;
  // A replica whose ring fills just before the end lacks nothing that was trimmed, and so waits.
  await("state", [&] {
    fill(full % 3 + 1, kRingBytes / 16);
    return store(full).status().snapshot >= trimmed;
  });
  EXPECT_TRUE(store(full).status().error) << "a fetched snapshot mends no save";
  machine(full).save_throws = false;
  expect_whole();
}

TEST_P(StoreSnapshots, SnapshotCountsOnlyOnceItsFilesAreFlushed) {
  start();
  submit(1);
  std::jthread([&] {
    machine(1).flush_fails = true;
    const auto saved = store(1).snapshot();
    ASSERT_FALSE(saved);
    EXPECT_THAT(saved.error().message, HasSubstr("/saving/"));
  }).join();
}

TEST_P(StoreSnapshots, SnapshotOfAnotherHistoryIsRefused) {
  start();
  await("late term", [&] {
    (void)store(leader()).log().hand_over(replica(follower()), kSecondNs);
    return store(1).log().tail() > Position{8};
  });
  trim_all();
  stores.clear();
  const fs::path kept = cluster.directory() + "/kept";
  fs::rename(snapshots(3), kept);
  for (const int id : {1, 2, 3, kSpare}) fs::remove_all(cluster.home(id));
  cluster.create_all();
  start();
  for (submitted = 0; submitted < 50;) submit(3);

  stores.erase(3);
  fs::remove_all(snapshots(3));
  fs::rename(kept, snapshots(3));
  open(3);
  await("verdict", [&] {
    const recipes::StoreStatus now = store(3).status();
    return now.applied != Position{} || (now.error && now.error->code == Code::set_back);
  });
  ASSERT_EQ(store(3).status().applied, Position{});
  stores.erase(3);
  fs::remove_all(snapshots(3));
  open(3);
  expect_whole();
}

TEST_P(StoreSnapshots, DeletedDirectoryIsMadeAgain) {
  start();
  trim_all();
  for (const int id : {1, 2, 3}) fs::remove_all(cluster.home(id) + "/snapshot");
  trim_all();
  stores.clear();
  start();
  expect_whole();
}

TEST_P(StoreSnapshots, StandbyGivesTheLastSnapshot) {
  start();
  open(kSpare);
  const ReplicaSet spare = just(replica(kSpare));
  for (const MemberChange& change : {MemberChange{.learn = spare}, MemberChange{.standby = spare}})
    await("standby",
          [&] { return store(leader()).log().change_members(change, kSecondNs) == Code::ok; });
  trim_all();
  for (const int id : {1, 2, 3}) {
    stores.erase(id);
    fs::remove_all(snapshots(id));
  }
  start();
  expect_whole();
}

TEST_P(StoreSnapshots, LoadThatThrowsIsNamedAndRepeated) {
  start();
  trim_all();
  stores.erase(3);
  machine(3).load_throws = true;
  open(3);
  await("trouble", [&] { return troubles(1).find("it is too new") != std::string::npos; });
  machine(3).load_throws = false;
  expect_whole();
}

INSTANTIATE_TEST_SUITE_P(With, StoreSnapshots, testing::Bool(), archive_kind);

}  // namespace
}  // namespace caisson::store_test
