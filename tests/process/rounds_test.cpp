// SPDX-License-Identifier: BSD-3-Clause
// Rounds of kill -9, SIGSTOP and SIGCONT against the processes of a cluster under load, on the bare
// machine and in containers: no acknowledged line is lost, none is there twice, all replicas end
// equal. CAISSON_ROUNDS says how many (default 10; scripts/rounds runs 200), CAISSON_SEED which.
#include <gtest/gtest.h>
#include <signal.h>

#include <algorithm>
#include <array>
#include <cstdio>
#include <cstdlib>
#include <random>

#include "core/config/config.hpp"
#include "tests/process/faulty_cluster.hpp"
#include "tests/support/contained_nodes.hpp"
#include "tests/support/dpdk_ports.hpp"
#include "tests/support/feeder.hpp"
#include "tests/support/program.hpp"

namespace caisson::test {
namespace {

uint64_t number_of_run(const char* name, uint64_t otherwise) {
  const char* const text = std::getenv(name);
  return text != nullptr ? std::strtoull(text, nullptr, 10) : otherwise;
}

uint64_t seed_of_run() { return number_of_run("CAISSON_SEED", std::random_device{}()); }

// Calls play(round) for as many rounds as are wanted, as long as nothing has failed.
template <class Play>
void each_round(Play play) {
  const uint64_t rounds = number_of_run("CAISSON_ROUNDS", 10);
  for (uint64_t round = 1; round <= rounds && !::testing::Test::HasFailure(); ++round) {
    play(round);
    if (round % 20 == 0) std::printf("%llu rounds\n", static_cast<unsigned long long>(round));
  }
}

// The round is over when appends are committed again.
void await_progress(const Replicas& replicas) {
  const auto committed = [&] {
    const Json status = replicas.status();
    return status.is_object() ? status["logs"][0].value("committed", uint64_t{0}) : 0;
  };
  const uint64_t before = committed();
  EXPECT_TRUE(eventually([&] { return committed() > before + 20; }, 30'000))
      << replicas.status().dump(2);
}

// Lines that are appended all the time, and what must have become of them.
class Load {
 public:
  explicit Load(const Replicas& replicas)
      : replicas_(replicas),
        feeder_(replicas.scratch() / "pipe"),
        appends_(replicas.scratch() / "appends.jsonl"),
        reads_(replicas.scratch() / "reads.jsonl"),
        append_({"append", "--json", "--dir", replicas.directory().string(), "--timeout", "60",
                 "--history", appends_},
                replicas.scratch() / "pipe", replicas.scratch() / "out") {}

  // Every line is acknowledged, and every replica holds each of them once.
  void finish() {
    feeder_.stop();
    ASSERT_EQ(append_.wait(), 0) << read_file(replicas_.scratch() / "out")
                                 << read_file(replicas_.scratch() / "out.err");
    const Json result = Json::parse(read_file(replicas_.scratch() / "out"));
    EXPECT_EQ(result["entries"], feeder_.lines());
    const std::string text = feeder_.text();
    const std::string last = std::to_string(result["last_position"].get<uint64_t>());
    for (int replica = 1; replica <= 3; ++replica) {
      EXPECT_TRUE(replicas_.read(replica, {"--wait-for", last, "--to", last, "--linearizable",
                                           "proof", "--history", reads_}) == text)
          << "replica " << replica << " holds something else; " << result;
    }
  }

  // Once no replica runs: the regions are sound, and caisson-check finds no fault with them, nor
  // with what was appended and read.
  void judge() const {
    for (int replica = 1; replica <= 3; ++replica) {
      EXPECT_EQ(run({"log", "verify", replicas_.data(replica).string()}).exit, 0)
          << "replica " << replica;
    }
    const Outcome verdict = replicas_.judge({appends_, reads_});
    EXPECT_EQ(verdict.exit, 0) << verdict.output << verdict.errors;
    EXPECT_EQ(verdict.json()["acknowledged"], feeder_.lines());
    EXPECT_EQ(verdict.json()["reads"], 3);
  }

 private:
  const Replicas& replicas_;
  Feeder feeder_;
  const std::string appends_, reads_;  // histories
  Background append_;
};

class Rounds {
 public:
  Rounds(const Replicas& replicas, uint64_t seed) : replicas_(replicas), random_(seed) {}

  void play(uint64_t round) {
    const int leader = replicas_.await_leader();
    const bool at_leader = random_() % 2 == 0;
    const int victim = at_leader ? leader : leader % 3 + 1;
    SCOPED_TRACE("round " + std::to_string(round) + ", replica " + std::to_string(victim) +
                 (victim == leader ? ", the leader" : ""));
    switch (random_() % 4) {
      case 0:
      case 1: kill(victim); break;
      case 2: pause(victim); break;
      case 3: kill_paused(victim); break;
    }
    await_progress(replicas_);
  }
  void kill(int replica) {
    signal(replica, "KILL");
    pause_ms(random_() % 200);
    bring_back(replica);
  }

 private:
  void signal(int replica, const std::string& name) {
    const Outcome sent =
        replicas_({"cluster", "kill", "--replica", std::to_string(replica), "--signal", name});
    EXPECT_EQ(sent.exit, 0) << sent.errors;
  }
  void bring_back(int replica) {
    const Outcome back = replicas_({"cluster", "start", "--replica", std::to_string(replica)});
    ASSERT_EQ(back.exit, 0) << back.errors;
  }
  void pause(int replica) {
    signal(replica, "STOP");
    pause_ms(random_() % 400);
    signal(replica, "CONT");
  }
  void kill_paused(int replica) {
    signal(replica, "STOP");
    pause_ms(random_() % 200);
    signal(replica, "KILL");
    bring_back(replica);
  }

  const Replicas& replicas_;
  std::mt19937_64 random_;
};

TEST(Rounds, NoLineIsLostOrThereTwiceWhenReplicasAreKilledOrPaused) {
  const uint64_t seed = seed_of_run();
  SCOPED_TRACE("CAISSON_SEED=" + std::to_string(seed));
  const Replicas replicas({"--ring-bytes", "256MiB"});
  Load load(replicas);
  Rounds game(replicas, seed);
  each_round([&](uint64_t round) { game.play(round); });
  ASSERT_NO_FATAL_FAILURE(load.finish());
  replicas.stop();
  load.judge();
}

// The cluster is created on shared memory, so this also shows that a stopped one can change its
// fabric.
TEST(Rounds, NoLineIsLostOrThereTwiceOverDpdk) {
  if (const char* const why = why_no_dpdk()) GTEST_SKIP() << why;
  const uint64_t seed = seed_of_run();
  SCOPED_TRACE("CAISSON_SEED=" + std::to_string(seed));
  const Replicas replicas({"--ring-bytes", "256MiB"});
  replicas.stop();
  for (int id = 1; id <= 3; ++id) {
    const std::filesystem::path file = replicas.data(id).parent_path() / "node.toml";
    EngineOptions options = config::load_config(file).value();
    options.fabric = FabricKind::dpdk;
    options.dpdk = dpdk_options(id, 3);
    write_file(file, config::to_toml(options));
  }
  const Outcome started = replicas({"cluster", "start"});
  ASSERT_EQ(started.exit, 0) << started.errors;
  EXPECT_EQ(replicas.status()["replicas"][0]["logs"][0]["persists_by"], "target_store");
  Load load(replicas);
  Rounds game(replicas, seed);
  game.kill(replicas.await_leader());
  each_round([&](uint64_t round) { game.play(round); });
  ASSERT_NO_FATAL_FAILURE(load.finish());
  replicas.stop();
  load.judge();
}

// Every replica runs in a container of its own, so that no process id and no boot id says who is
// dead. A leader is stopped in the middle of a write and replaced twice. Then it goes on with its
// write, is killed, and comes back in another container.
class ContainedRounds {
 public:
  ContainedRounds(const Replicas& replicas, ContainedNodes& nodes, points::Board& board,
                  uint64_t seed)
      : replicas_(replicas), nodes_(nodes), board_(board), random_(seed) {}

  void play(uint64_t round) {
    const int victim = stop_a_leader();
    SCOPED_TRACE("round " + std::to_string(round) + ", replica " + std::to_string(victim));
    ASSERT_NE(victim, 0) << "no leader stopped";
    replace_twice(victim);
    await_progress(replicas_);
    nodes_.signal(victim, SIGCONT);
    pause_ms(random_() % 100);
    nodes_.kill(victim);
    nodes_.start(victim);
    await_progress(replicas_);
    expect_sound_rings();
  }

  // Peers repair what a replica finds damaged in its ring. Here nothing but a late write of a
  // leader that was taken for dead can have damaged it.
  void expect_sound_rings() const {
    Json status;
    const auto all_answer = [&] {
      status = replicas_.status();
      return status.is_object() && std::ranges::none_of(status["replicas"], [](const Json& each) {
               return each["logs"].empty();
             });
    };
    EXPECT_TRUE(eventually(all_answer)) << status.dump(2);
    for (const Json& replica : status["replicas"]) {
      for (const Json& log : replica["logs"]) {
        EXPECT_EQ(log["scrub"]["findings"], 0) << "replica " << replica["id"] << ": " << log;
      }
    }
  }

 private:
  // Where it is about to write, or has written to some replicas only.
  int stop_a_leader() {
    constexpr std::array kInside = {points::at("append.data"), points::at("append.torn"),
                                    points::at("endpoint.complete")};
    board_.order(kInside[random_() % kInside.size()], points::Action::pause,
                 static_cast<uint32_t>(1 + random_() % 20));
    int victim = 0;
    eventually([&] {
      for (int replica = 1; replica <= 3; ++replica) {
        if (nodes_.stopped(replica)) victim = replica;
      }
      return victim != 0;
    });
    return victim;
  }

  // The first successor is elected. The second one has just been started, so that it takes the
  // free segments with the lowest numbers first: those of the stopped leader, if it passes for
  // dead.
  void replace_twice(int stopped) {
    int leader = 0;
    EXPECT_TRUE(eventually([&] {
      leader = replicas_.leader();
      return leader != 0 && leader != stopped;
    })) << replicas_.status().dump(2);
    await_progress(replicas_);
    const int second = 6 - stopped - leader;
    nodes_.kill(second);
    nodes_.start(second);
    const Arguments transfer{"leader",    "transfer", "--to", std::to_string(second),
                             "--timeout", "5"};
    EXPECT_TRUE(eventually([&] { return replicas_(transfer).exit == 0; }, 60'000));
  }

  const Replicas& replicas_;
  ContainedNodes& nodes_;
  points::Board& board_;
  std::mt19937_64 random_;
};

TEST(Rounds, StoppedLeadersInContainersLoseNothingAndLeaveNoMemoryBehind) {
  if (!pmem::testing::may_make_containers()) {
    GTEST_SKIP() << "needs root, to make pid and mount namespaces";
  }
  constexpr uint64_t kGrowthMaxKib = 1024;  // four segments: those of writers that are stopped
  const uint64_t seed = seed_of_run();
  SCOPED_TRACE("CAISSON_SEED=" + std::to_string(seed));
  const Scratch scratch;
  points::Board* const board = points::Board::open((scratch.path() / "board").string());
  ASSERT_NE(board, nullptr);
  const FaultyPrograms programs(scratch.path() / "board");
  const Replicas replicas({"--ring-bytes", "256MiB"});
  ContainedNodes nodes(replicas, ContainedNodes::BootId::own, ContainedNodes::First::idle);
  Load load(replicas);
  await_progress(replicas);
  std::array<uint64_t, 4> before{};
  for (int replica = 1; replica <= 3; ++replica)
    before.at(static_cast<size_t>(replica)) = nodes.region_kib(replica);
  ContainedRounds game(replicas, nodes, *board, seed);
  each_round([&](uint64_t round) { game.play(round); });
  ASSERT_NO_FATAL_FAILURE(load.finish());
  game.expect_sound_rings();
  for (int replica = 1; replica <= 3; ++replica) {
    std::printf("replica %d: its region has grown by %llu KiB\n", replica,
                static_cast<unsigned long long>(nodes.region_kib(replica) -
                                                before.at(static_cast<size_t>(replica))));
    EXPECT_LE(nodes.region_kib(replica), before.at(static_cast<size_t>(replica)) + kGrowthMaxKib)
        << "replica " << replica << " keeps the segments of dead writers";
    nodes.kill(replica);
  }
  load.judge();
}

// Everybody dies at once, and everything acknowledged is there when they come back.
TEST(Rounds, AllReplicasAreKilledTogether) {
  const Replicas replicas({"--ring-bytes", "64MiB"});
  const std::string history = replicas.scratch() / "history.jsonl";
  std::string all;
  for (uint32_t round = 1; round <= 3; ++round) {
    const std::string text = some_lines(5'000, round);
    ASSERT_EQ(replicas.append(text, {"--history", history}).exit, 0);
    all += text;
    for (int replica = 1; replica <= 3; ++replica) {
      ASSERT_EQ(replicas({"cluster", "kill", "--replica", std::to_string(replica)}).exit, 0);
    }
    // As the kill left them.
    const Outcome verdict = replicas.judge({history});
    EXPECT_EQ(verdict.exit, 0) << verdict.output << verdict.errors;
    ASSERT_EQ(replicas({"cluster", "start"}).exit, 0);
    EXPECT_TRUE(replicas({"read", "--linearizable", "leader", "--history", history}).output == all)
        << "after round " << round;
  }
}

}  // namespace
}  // namespace caisson::test
