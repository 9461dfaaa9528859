// SPDX-License-Identifier: BSD-3-Clause
#include <spawn.h>
#include <sys/mman.h>
#include <sys/wait.h>

#include <csignal>

#include "tests/rocksdb/support.hpp"
#include "tests/rocksdb/wanted_cluster.hpp"
#include "tests/rocksdb/writing_replica.hpp"

namespace caisson::rocks_test {
namespace {

// With their table files, so many writes fill the ring more than twice.
// On disks each write waits for a flush, and a slow disk has under 200 of them in a second.
uint64_t writes_per_round() { return disks_wanted() ? 1500 : 5000; }

struct RocksKills : testing::Test {
  void SetUp() override {
    board = map_board(scratch.path());
    ASSERT_NE(board, nullptr);
    ASSERT_OK(cluster.choose_ports());
    board->ports = cluster.ports;
    for (int id = 1; id <= 3; ++id) ASSERT_OK(Engine::create(cluster.options(id)));
    for (int id = 1; id <= 3; ++id) start(id);
  }
  void TearDown() override {
    kill_all();
    if (board == nullptr) return;
    EXPECT_EQ(board->lost.load(), 0U);
    EXPECT_EQ(board->wrong.load(), 0U);
    munmap(board, sizeof(Board));
  }

  void start(int id) {
    std::string words[] = {"/proc/self/exe", kReplicaArgument, scratch.path(), std::to_string(id)};
    char* argv[] = {words[0].data(), words[1].data(), words[2].data(), words[3].data(), nullptr};
    pid_t process = 0;
    ASSERT_EQ(posix_spawn(&process, argv[0], nullptr, nullptr, argv, environ), 0);
    processes[id] = process;
  }
  void kill_replica(int id) {
    const pid_t process = processes.at(id);
    processes.erase(id);
    kill(process, SIGKILL);
    int status = 0;
    waitpid(process, &status, 0);
    EXPECT_TRUE(WIFSIGNALED(status) && WTERMSIG(status) == SIGKILL) << id << " had ended by itself";
  }
  void kill_all() {
    for (const auto& [id, process] : processes) kill(process, SIGKILL);
    while (!processes.empty()) kill_replica(processes.begin()->first);
  }
  bool writes_go_on() {
    const uint64_t goal = board->acknowledged + writes_per_round();
    return eventually([&] { return board->acknowledged >= goal; });
  }
  static int rounds() {
    const char* const given = getenv("CAISSON_ROUNDS");
    return given != nullptr ? std::stoi(given) : 2;
  }

  test::Scratch scratch{disks_wanted()};
  WantedCluster cluster{scratch.path(), kWritingRingBytes};
  Board* board = nullptr;
  std::map<int, pid_t> processes;
};

TEST_F(RocksKills, AcknowledgedWritesSurviveTheLossOfTheLeaderAndAllItsFiles) {
  ASSERT_TRUE(writes_go_on());
  for (int round = 0; round < rounds(); ++round) {
    SCOPED_TRACE(round);
    const int lost = board->leader;
    kill_replica(lost);
    std::filesystem::remove_all(cluster.files_directory(lost));
    ASSERT_TRUE(eventually([&] { return board->leader != lost; }));
    ASSERT_EQ(board->lost + board->wrong, 0U);

    // The replica joins empty, long after the first entries were trimmed. It then leads, so that
    // the checkpoint which it was sent is compared, too.
    ASSERT_GT(board->trimmed.load(), 1U);
    std::filesystem::remove_all(cluster.region_directory(lost));
    ASSERT_OK(Engine::create(cluster.options(lost), Engine::Creation::joining));
    start(lost);
    board->replace = lost;
    ASSERT_TRUE(eventually([&] { return board->replace == 0; }));
    board->successor = lost;
    ASSERT_TRUE(eventually([&] { return board->leader == lost; }));
    board->successor = 0;
    // The source of the checkpoint would prevent trims for 10 s, unless its process ends.
    for (const int id : {lost % 3 + 1, (lost + 1) % 3 + 1}) {
      kill_replica(id);
      start(id);
    }
    ASSERT_TRUE(writes_go_on());
  }
  EXPECT_GT(board->deep_files.load(), 0U);
}

TEST_F(RocksKills, AcknowledgedWritesSurviveRestartsOfOneReplicaAndOfAll) {
  for (int round = 0; round < rounds(); ++round) {
    SCOPED_TRACE(round);
    ASSERT_TRUE(writes_go_on());
    const int leader = board->leader;
    for (const int id : {leader % 3 + 1, leader}) {
      kill_replica(id);
      start(id);
      ASSERT_TRUE(writes_go_on());
    }
    kill_all();
    board->leader = 0;
    for (int id = 1; id <= 3; ++id) start(id);
    ASSERT_TRUE(eventually([&] { return board->leader != 0; }));
  }
}

}  // namespace
}  // namespace caisson::rocks_test
