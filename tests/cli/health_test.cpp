// SPDX-License-Identifier: BSD-3-Clause
// The health of a cluster on one machine in the commands, and how a node stops.
#include <gmock/gmock.h>

#include <fstream>

#include "tests/support/program.hpp"
#include "tools/shared/exit_codes.hpp"

namespace caisson::test {
namespace {

using ::testing::HasSubstr;
using ::testing::Not;
using tools::Exit;

Outcome may_stop(const Replicas& replicas, int replica) {
  return replicas({"member", "may-stop", "--replica", std::to_string(replica), "--timeout", "0.3"});
}

TEST(Health_R64, DeadVoterFailsTheStrictStatusAndKeepsTheOthersFromStopping) {
  const Replicas replicas;
  EXPECT_THAT(replicas({"status"}).output,
              HasSubstr("green: takes appends, and survives 1 failure"));
  const int dead = replicas.follower();
  const int leader = replicas.leader();
  EXPECT_EQ(may_stop(replicas, leader).exit, 0);
  ASSERT_EQ(replicas({"cluster", "kill", "--replica", std::to_string(dead)}).exit, 0);
  const std::string trouble = "replica " + std::to_string(dead) + " does not answer";
  const Outcome status = replicas({"status", "--strict"});
  EXPECT_EQ(status.exit, code(Exit::unreachable));
  EXPECT_THAT(status.output, HasSubstr("[silent] " + trouble));
  EXPECT_THAT(replicas({"member", "list"}).output, HasSubstr("survives no further failure"));
  const Outcome refused = may_stop(replicas, leader);
  EXPECT_EQ(refused.exit, code(Exit::timed_out));
  EXPECT_THAT(refused.errors, HasSubstr(trouble));
  EXPECT_EQ(may_stop(replicas, dead).exit, 0);
  ASSERT_EQ(replicas({"cluster", "start"}).exit, 0);
  EXPECT_EQ(replicas({"status", "--strict"}).exit, 0);
}

TEST(Health_R64, FullRingIsRedUntilItIsTrimmed) {
  const Replicas replicas({"--ring-bytes", "1MiB"});
  const std::string lines = some_lines(20'000);
  ASSERT_TRUE(eventually([&] {
    (void)replicas({"append", "--timeout", "0.5"}, lines);
    return replicas.status()["health"]["level"] == "red";
  }));
  EXPECT_THAT(replicas({"status"}).output, HasSubstr("[ring_full] log main: the ring is full"));
  const std::string through = replicas.status()["logs"][0]["committed"].dump();
  EXPECT_TRUE(eventually([&] { return replicas({"trim", "--through", through}).exit == 0; }));
  EXPECT_TRUE(eventually([&] { return replicas({"status", "--strict"}).exit == 0; }));
}

TEST(Health_R64, StandbyIsAtItsBoundOnceTheNextEntryDoesNotFit) {
  const Replicas replicas({"--spares", "1"});
  ASSERT_EQ(replicas({"member", "add", "--replica", "4", "--standby"}).exit, 0);
  ASSERT_EQ(replicas({"cluster", "kill", "--replica", "4"}).exit, 0);
  std::string lines;
  for (int i = 0; i < 40; ++i) lines += std::string(50'000, 'x') + "\n";
  EXPECT_TRUE(eventually([&] {
    (void)replicas({"append", "--timeout", "0.5"}, lines);
    return replicas({"status"}).output.find("[standby_at_bound]") != std::string::npos;
  }));
}

TEST(Health_R64, EmptyReplicaIsBehindAndTheStatusSaysHowToAdmitIt) {
  const Replicas replicas;
  ASSERT_EQ(replicas.append("one\n").exit, 0);
  const int id = replicas.follower();
  const std::string number = std::to_string(id);
  ASSERT_EQ(replicas({"cluster", "kill", "--replica", number}).exit, 0);
  std::filesystem::remove_all(replicas.data(id));
  ASSERT_EQ(replicas({"cluster", "start", "--replica", number, "--join"}).exit, 0);
  EXPECT_TRUE(eventually(
      [&] { return replicas({"status"}).output.find("[not_admitted]") != std::string::npos; }));
  EXPECT_THAT(replicas({"status"}).output, HasSubstr("caisson member replace"));
  const Json members = replicas({"member", "list", "--json"}).json()["logs"][0]["members"];
  EXPECT_GT(members[static_cast<size_t>(id - 1)]["behind_bytes"], 0) << members;
  EXPECT_EQ(may_stop(replicas, replicas.leader()).exit, code(Exit::timed_out));
  const Outcome added = replicas({"member", "add", "--replica", number});
  EXPECT_EQ(added.exit, code(Exit::exists)) << "the vote in the view is that of the lost region";
  EXPECT_THAT(added.errors, HasSubstr(" --replica " + number + " --by " + number));
  ASSERT_EQ(replicas({"member", "replace", "--replica", number, "--by", number}).exit, 0);
  EXPECT_TRUE(eventually([&] { return replicas({"status", "--strict"}).exit == 0; }));
}

TEST(Health_R64, NodesWithTheirMostClientsStillAnswerTheStatus) {
  const Replicas replicas;
  replicas.stop();
  for (const char* const id : {"1", "2", "3"}) {
    std::ofstream(replicas.directory() / (std::string("replica-") + id) / "node.toml",
                  std::ios::app)
        << "\n[server]\nclients_max = 1\n";
  }
  ASSERT_EQ(replicas({"cluster", "start"}).exit, 0);
  std::vector<std::unique_ptr<Background>> readers;
  for (const char* const id : {"1", "2", "3"}) {
    readers.push_back(std::make_unique<Background>(
        Arguments{"read", "--dir", replicas.directory(), "--follow", "--replica", id}, "",
        replicas.scratch() / id));
  }
  Json status;
  EXPECT_TRUE(eventually([&] {
    status = run({"status", "--config", replicas.directory() / "client.toml", "--json"}).json();
    return status.contains("health") && status["health"]["troubles"].size() == 3;
  })) << status;
  EXPECT_EQ(status["health"]["level"], "amber");
  EXPECT_EQ(status["health"]["troubles"][0]["cause"], "clients_full");
  EXPECT_EQ(status["logs"][0]["leader"], replicas.leader());
}

TEST(Health_R64, LeaderHandsOverBeforeItEndsBySigterm) {
  const Replicas replicas;
  const int leader = replicas.leader();
  const std::string number = std::to_string(leader);
  ASSERT_EQ(replicas({"cluster", "kill", "--replica", number, "--signal", "TERM"}).exit, 0);
  ASSERT_TRUE(eventually([&] {
    return replicas.status()["replicas"][static_cast<size_t>(leader - 1)]["state"] == "dead";
  }));
  // Only a node that still runs can write this line. Another thread may write it before the one
  // that announces the hand-over, so it is looked for after the node's own last term.
  const std::string successor = "replica " + std::to_string(replicas.leader()) + " leads in term";
  const std::string said = read_file(replicas.directory() / ("replica-" + number) / "log");
  const size_t led = said.rfind("replica " + number + " leads in term");
  ASSERT_NE(led, std::string::npos) << said;
  EXPECT_THAT(said, HasSubstr("hands the lead to"));
  EXPECT_THAT(said.substr(led), HasSubstr(successor));
  EXPECT_THAT(said, Not(HasSubstr("trouble (")));
}

}  // namespace
}  // namespace caisson::test
