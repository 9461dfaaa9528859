// SPDX-License-Identifier: BSD-3-Clause
// Every command that a message advises works as it is printed, in a directory whose name has blanks
// and a quote in it.
#include "tests/cli/advice.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <signal.h>
#include <unistd.h>

#include <algorithm>

#include "tools/shared/advice.hpp"
#include "tools/shared/cluster.hpp"
#include "tools/shared/exit_codes.hpp"
#include "tools/shared/memory_trouble.hpp"
#include "tools/shared/process.hpp"
#include "tools/shared/status.hpp"

namespace caisson::test {
namespace {

namespace fs = std::filesystem;
using ::testing::HasSubstr;
using ::testing::Not;
using tools::Exit;

class Advice : public testing::Test {
 protected:
  int leader() const {
    int found = 0;
    EXPECT_TRUE(eventually([&] {
      const Json status = cluster_({"status", "--json"}).json();
      if (status["logs"][0]["leader"].is_number()) found = status["logs"][0]["leader"];
      return found != 0;
    }));
    return found;
  }
  // The reports of all replicas. On a busy machine they are asked again until each one answers.
  std::vector<tools::ReplicaReport> reports(const tools::Cluster& cluster) const {
    std::vector<tools::ReplicaReport> all;
    EXPECT_TRUE(eventually([&] {
      all = tools::ask_cluster_once(cluster, 5'000);
      return std::none_of(all.begin(), all.end(),
                          [](const auto& report) { return report.logs.empty(); });
    }));
    return all;
  }
  // Runs what `refused` advises with `part` in it.
  Outcome obey(const Outcome& refused, int exit, const std::string& part) const {
    EXPECT_EQ(refused.exit, exit) << refused.output << refused.errors;
    const std::string command = advised(refused.errors + refused.output, part);
    const Outcome done = follow(command);
    EXPECT_EQ(done.exit, 0) << command << "\n" << done.output << done.errors;
    return done;
  }

  const OddCluster cluster_;
};

TEST_F(Advice, MissingClusterIsMade) {
  const fs::path other = cluster_.scratch() / "another disk";
  obey(run({"append", "--dir", other}, "x\n"), code(Exit::not_found), "cluster start");
  EXPECT_EQ(run({"append", "--dir", other}, "x\n").exit, 0);
  EXPECT_EQ(run({"cluster", "stop", "--dir", other}).exit, 0);
}

TEST_F(Advice, FullRingIsTrimmed) {
  const std::string lines = some_lines(40'000);
  Outcome full;
  ASSERT_TRUE(eventually([&] {
    full = cluster_({"append", "--timeout", "1"}, lines);
    return (full.errors + full.output).find("caisson trim") != std::string::npos;
  })) << full.errors;
  obey(full, full.exit, "trim");
  EXPECT_EQ(cluster_({"append"}, "after\n").exit, 0);
}

TEST_F(Advice, StoppedReplicaGoesOn) {
  const std::string follower = std::to_string(leader() % 3 + 1);
  ASSERT_EQ(cluster_({"cluster", "kill", "--replica", follower, "--signal", "STOP"}).exit, 0);
  obey(cluster_({"cluster", "start", "--replica", follower, "--timeout", "1"}), code(Exit::busy),
       "--signal CONT");
  EXPECT_EQ(cluster_({"cluster", "start", "--replica", follower}).exit, 0);
}

TEST_F(Advice, ClusterWithoutALeaderIsLookedAt) {
  const int leads = leader();
  // The leader last: while two run, they would elect another one.
  for (const int replica : {leads % 3 + 1, leads}) {
    ASSERT_EQ(
        cluster_({"cluster", "kill", "--replica", std::to_string(replica), "--signal", "STOP"})
            .exit,
        0);
  }
  obey(cluster_({"cluster", "start", "--timeout", "1"}), code(Exit::unreachable), "cluster status");
  for (const int replica : {leads, leads % 3 + 1}) {
    EXPECT_EQ(
        cluster_({"cluster", "kill", "--replica", std::to_string(replica), "--signal", "CONT"})
            .exit,
        0);
  }
}

TEST_F(Advice, ReplicaThatLostItsMemoryIsMadeAnew) {
  ASSERT_EQ(cluster_({"append"}, "kept\n").exit, 0);
  const int lost = leader() % 3 + 1;
  const std::string id = std::to_string(lost);
  for (const bool deleted : {true, false}) {
    SCOPED_TRACE(deleted);
    ASSERT_EQ(cluster_({"cluster", "kill", "--replica", id}).exit, 0);
    if (deleted) {
      fs::remove(cluster_.region(lost));
    } else {
      fs::resize_file(cluster_.region(lost), fs::file_size(cluster_.region(lost)) / 2);
    }
    const Outcome refused = cluster_({"cluster", "start", "--replica", id});
    EXPECT_EQ(refused.exit, code(deleted ? Exit::amnesia : Exit::damaged)) << refused.errors;
    for (const std::string& command : advised(refused.errors)) {
      const Outcome done = follow(command);
      EXPECT_EQ(done.exit, 0) << command << "\n" << done.errors;
    }
    EXPECT_EQ(cluster_({"read", "--replica", id, "--wait-for", "1"}).output, "kept\n");
  }
}

// The status reports orphans and slow members, which are made up here. The commands that it advises
// must work on this cluster.
TEST_F(Advice, StatusNamesCommandsForThisCluster) {
  const auto cluster = tools::load_cluster(cluster_.directory());
  ASSERT_TRUE(cluster);
  const int leads = leader();
  auto all = reports(*cluster);
  for (tools::ReplicaReport& report : all) {
    tools::LogStatus& log = report.logs.front();
    log.orphans = {.records = 1, .bytes = 64};
    if (report.id.value != leads) continue;
    for (auto& member : log.members.members) member.slow = true;
  }
  testing::internal::CaptureStdout();
  tools::print_status(*cluster, all);
  const std::string status = testing::internal::GetCapturedStdout();
  EXPECT_EQ(advised(status).size(), 4u) << status;
  follow_all(status);
}

// A follower says that it is damaged, which is made up.
TEST_F(Advice, DamagedReplicaIsRepairedByAnotherLeader) {
  const auto cluster = tools::load_cluster(cluster_.directory());
  ASSERT_TRUE(cluster);
  const int leads = leader();
  const int damaged = leads % 3 + 1;
  auto all = reports(*cluster);
  all[static_cast<size_t>(damaged - 1)].logs.front().role = "damaged";
  testing::internal::CaptureStdout();
  tools::print_status(*cluster, all);
  const std::string status = testing::internal::GetCapturedStdout();
  EXPECT_THAT(status, HasSubstr("replica " + std::to_string(damaged) + " is damaged"));
  EXPECT_THAT(advised(status, "leader transfer"), HasSubstr(" --to "));
  follow_all(status);
  EXPECT_EQ(leader(), damaged % 3 + 1);
}

// Of replicas 2 and 3 nothing is left but what the test puts back.
TEST_F(Advice, SurvivorAndThoseThatComeBackAreToldWhatComesNext) {
  ASSERT_EQ(cluster_({"append"}, "kept\n").exit, 0);
  ASSERT_TRUE(eventually([&] { return cluster_({"read", "--replica", "1"}).output == "kept\n"; }));
  ASSERT_EQ(cluster_({"cluster", "stop"}).exit, 0);
  fs::rename(cluster_.data(2), cluster_.scratch() / "data");
  fs::remove_all(cluster_.data(3));
  const Outcome doubted = cluster_({"member", "recover", "--replica", "1"});
  EXPECT_EQ(doubted.exit, code(Exit::usage));
  EXPECT_THAT(advised(doubted.errors, "cluster start"), HasSubstr(" --dir "));
  const Outcome alone = cluster_({"member", "recover", "--replica", "1", "--i-accept-loss"});
  ASSERT_EQ(alone.exit, 0) << alone.errors;
  follow(advised(alone.output, "cluster start"));

  fs::rename(cluster_.scratch() / "data", cluster_.data(2));
  const Outcome refused = cluster_({"cluster", "start", "--replica", "2"});
  EXPECT_EQ(refused.exit, code(Exit::wrong_view)) << refused.errors;
  follow_all(refused.errors);
  const std::string rest = alone.output.substr(alone.output.find("cluster start") + 1);
  for (const std::string& command : advised(rest)) {
    if (!command.ends_with("--replica 3") && !command.ends_with("--replica 3 --join")) continue;
    const Outcome done = follow(command);
    EXPECT_EQ(done.exit, 0) << command << "\n" << done.errors;
  }
  for (const char* const id : {"2", "3"}) {
    EXPECT_TRUE(eventually([&] { return cluster_({"read", "--replica", id}).output == "kept\n"; }));
  }
}

TEST_F(Advice, SurvivorAdmitsReplicaThatRunsWithAnEmptyRegion) {
  ASSERT_EQ(cluster_({"append"}, "kept\n").exit, 0);
  ASSERT_TRUE(eventually([&] { return cluster_({"read", "--replica", "1"}).output == "kept\n"; }));
  ASSERT_EQ(cluster_({"cluster", "stop"}).exit, 0);
  for (const int lost : {2, 3}) fs::remove_all(cluster_.data(lost));
  (void)cluster_({"cluster", "start", "--replica", "2", "--join", "--timeout", "1"});
  const Outcome alone = cluster_({"member", "recover", "--replica", "1", "--i-accept-loss"});
  ASSERT_EQ(alone.exit, 0) << alone.errors;
  EXPECT_THAT(alone.output, Not(HasSubstr("readmit")));
  follow_all(alone.output);
  for (const char* const id : {"2", "3"}) {
    EXPECT_TRUE(eventually([&] { return cluster_({"read", "--replica", id}).output == "kept\n"; }));
  }
}

TEST_F(Advice, RemovedReplicaIsAdmittedByDirectoryAndByFile) {
  const std::string id = std::to_string(leader() % 3 + 1);
  const std::string file =
      cluster_.directory() / ("replica-" + std::to_string(leader())) / "node.toml";
  for (const Arguments& choice :
       {Arguments{"--dir", cluster_.directory()}, Arguments{"--config", file}}) {
    const auto on = [&](Arguments verb) {
      verb.insert(verb.end(), choice.begin(), choice.end());
      return run(verb);
    };
    ASSERT_EQ(on({"member", "remove", "--fewer-voters", "--replica", id}).exit, 0);
    const Outcome refused = on({"leader", "transfer", "--to", id});
    EXPECT_THAT(advised(refused.errors, "member list"), HasSubstr(choice[0]));
    const Outcome listed = obey(refused, code(Exit::not_found), "member list");
    EXPECT_THAT(advised(listed.output, "member add"), HasSubstr(choice[0]));
    // It was a member before, and comes back as a new one.
    const Outcome unheard = on({"member", "add", "--replica", id, "--timeout", "10"});
    if (unheard.exit == 0) continue;
    EXPECT_EQ(unheard.exit, code(Exit::not_found)) << unheard.errors;
    EXPECT_FALSE(advised(unheard.errors).empty()) << unheard.errors;
  }
}

TEST_F(Advice, NodeThatWasMadeByHandIsStartedByItsFile) {
  ASSERT_EQ(cluster_({"append"}, "kept\n").exit, 0);
  ASSERT_TRUE(eventually([&] { return cluster_({"read", "--replica", "1"}).output == "kept\n"; }));
  ASSERT_EQ(cluster_({"cluster", "stop"}).exit, 0);
  for (const int lost : {2, 3}) fs::remove_all(cluster_.data(lost));
  const std::string file = cluster_.directory() / "replica-1" / "node.toml";
  const Outcome alone = run({"member", "recover", "--config", file, "--i-accept-loss"});
  ASSERT_EQ(alone.exit, 0) << alone.errors;
  const std::string start = advised(alone.output, "caisson node --config");
  const std::string quoted = start.substr(start.find("--config ") + 9);
  Background node({"node", "--config", follow("printf %s " + quoted).output}, "",
                  cluster_.scratch() / "out");
  EXPECT_TRUE(eventually([&] { return run({"read", "--config", file}).output == "kept\n"; }));
  for (const std::string& command : advised(alone.output)) {
    EXPECT_THAT(command, Not(HasSubstr("--dir"))) << "it was not given";
  }
  node.signal(SIGTERM);
  EXPECT_EQ(node.wait(), 0);
}

TEST(AdviceOfAService, NamesTheUnitOnlyWhereItWouldRunThatFile) {
  const Scratch scratch;
  const fs::path& root = scratch.path();
  const fs::path file = root / "etc/caisson/node.toml";
  fs::create_directories(root / "lib/systemd/system");
  write_file(root / "lib/systemd/system/caisson@.service", "");
  EXPECT_EQ(tools::service_of(file, root), "") << "systemd does not run";
  fs::create_directories(root / "run/systemd/system");
  EXPECT_EQ(tools::service_of(file, root), "caisson@node");
  EXPECT_EQ(tools::service_of(root / "srv/node.toml", root), "");
  EXPECT_EQ(tools::service_of(root / "etc/caisson/node.conf", root), "");
}

TEST(AdviceOfAStandby, IsForThisCluster) {
  const OddCluster cluster({"--spares", "1"});
  ASSERT_EQ(cluster({"member", "add", "--replica", "4", "--standby"}).exit, 0);
  ASSERT_EQ(cluster({"append"}, "kept\n").exit, 0);
  ASSERT_TRUE(eventually([&] { return cluster({"read", "--replica", "4"}).output == "kept\n"; }));
  ASSERT_EQ(cluster({"cluster", "stop"}).exit, 0);
  const Outcome promoted = cluster({"standby", "promote", "--replica", "4", "--i-accept-loss"});
  ASSERT_EQ(promoted.exit, 0) << promoted.errors;
  follow_all(promoted.output);
  EXPECT_TRUE(eventually([&] { return cluster({"read", "--replica", "1"}).output == "kept\n"; }));
}

TEST(AdviceOfAStandby, LostRegionIsReplacedInTheSameRole) {
  const OddCluster cluster({"--spares", "1"});
  for (const std::string role : {"learner", "standby"}) {
    SCOPED_TRACE(role);
    ASSERT_EQ(cluster({"member", "add", "--replica", "4", "--" + role}).exit, 0);
    ASSERT_EQ(cluster({"cluster", "kill", "--replica", "4"}).exit, 0);
    fs::remove(cluster.region(4));
    const Outcome refused = cluster({"cluster", "start", "--replica", "4"});
    EXPECT_EQ(refused.exit, code(Exit::amnesia)) << refused.errors;
    follow_all(refused.errors);
    const auto view = cluster({"member", "list", "--json"}).json()["logs"][0];
    for (const auto& member : view["members"]) {
      EXPECT_EQ(member["part"], member["replica"] == 4 ? role : "voter");
    }
  }
}

TEST(AdviceOfAStandby, ChangesOverWithoutLossWhileThePrimaryRuns) {
  const OddCluster cluster({"--spares", "1"});
  ASSERT_EQ(cluster({"member", "add", "--replica", "4", "--standby"}).exit, 0);
  const Outcome doubted = cluster({"standby", "promote", "--replica", "4"});
  EXPECT_EQ(doubted.exit, code(Exit::usage));
  follow_all(doubted.errors);
  EXPECT_EQ(cluster({"leader", "show", "--json"}).json()["logs"][0]["leader"], 4);
}

// The reports that the replicas of this cluster would give if all were sound, and replica 1 led.
std::vector<tools::ReplicaReport> sound_reports(const tools::Cluster& cluster) {
  tools::LogStatus log;
  log.name = cluster.logs.front().name;
  log.leader = ReplicaId{1};
  log.view = log.members.view = View{1};
  log.members.settled = true;
  log.members.commit_quorum = log.members.election_quorum = 2;
  for (const tools::ClusterReplica& replica : cluster.replicas) {
    tools::MemberStatus& member = log.members.members.emplace_back();
    member.replica = replica.id;
    member.part = "voter";
  }
  std::vector<tools::ReplicaReport> all;
  for (const tools::ClusterReplica& replica : cluster.replicas) {
    log.leads = replica.id == log.leader;
    log.role = log.leads ? "leader" : "follower";
    tools::ReplicaReport& report = all.emplace_back();
    report.id = replica.id;
    report.state = "running";
    report.logs = {log};
    report.node.replica = replica.id;
    report.answer = tools::Json::object();
  }
  return all;
}

// The cure of one replica would destroy the log if it were followed for all of them.
TEST(AdviceOfMadeUpReports, ReplicaIsMadeAnewOnlyWhileAQuorumIsUnharmed) {
  const Scratch scratch;
  tools::ClusterShape shape;
  shape.directory = scratch.path() / "cluster";
  shape.ring_bytes = 1 << 20;
  const auto cluster = tools::create_cluster(shape);
  ASSERT_TRUE(cluster) << cluster.error().message;
  // The advice ends only a process that runs, so this one stands in for each replica.
  for (const tools::ClusterReplica& replica : cluster->replicas) {
    ASSERT_TRUE(
        tools::write_pid_file(cluster->pid_file(replica.id), tools::identify(::getpid()).value()));
  }
  const auto sound = sound_reports(*cluster);
  for (const std::string key : {"forgot", "contradiction", "replaced"}) {
    for (const size_t harmed : {size_t{1}, size_t{2}, size_t{3}}) {
      SCOPED_TRACE(key + std::to_string(harmed));
      auto all = sound;
      for (size_t i = 0; i < harmed; ++i) {
        tools::LogStatus& log = all[i].logs.front();
        log.forgot = key == "forgot";
        log.replaced = key == "replaced";
        if (key == "contradiction") log.contradiction = {Position{1}, Position{2}};
      }
      testing::internal::CaptureStdout();
      tools::print_status(*cluster, all);
      std::string text = testing::internal::GetCapturedStdout();
      const auto trouble = tools::memory_trouble(*cluster, all, all.front());
      EXPECT_EQ(trouble.has_value(), key != std::string("replaced"));
      if (trouble) text += trouble->problem;
      for (const char* const harmful : {"cluster kill", "    mv ", "--join"}) {
        EXPECT_EQ(text.find(harmful) != std::string::npos, harmed == 1) << harmful << "\n" << text;
      }
      EXPECT_EQ(text.find("do not stop") != std::string::npos, harmed > 1) << text;
    }
  }
}

}  // namespace
}  // namespace caisson::test
