// SPDX-License-Identifier: BSD-3-Clause
// R44: files of regions are deleted while processes use them, as a login manager does in /dev/shm.
// What the program then advises is run as it is printed, and no entry is lost by it.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "tests/cli/advice.hpp"
#include "tools/shared/exit_codes.hpp"

namespace caisson::test {
namespace {

namespace fs = std::filesystem;
using ::testing::HasSubstr;
using ::testing::Not;
using tools::Exit;

class LastCopies : public testing::Test {
 protected:
  explicit LastCopies(bool on_disk = false) : cluster_({}, on_disk) {}
  void SetUp() override {
    for (int i = 1; i <= 1'000; ++i) lines_ += std::to_string(i) + "\n";
    ASSERT_EQ(cluster_({"append"}, lines_).exit, 0);
  }
  ~LastCopies() override {
    for (const std::string& directory : made_) {
      if (directory.starts_with("/var/tmp/it's caisson-test-")) fs::remove_all(directory);
    }
  }

  // Follows `advice` from the first command to the restored cluster, and reads that.
  void save_and_read(const std::string& advice) {
    const std::string save = advised(advice, "backup make");
    const Outcome saved = follow(save);
    ASSERT_EQ(saved.exit, 0) << save << "\n" << saved.errors;
    const std::string from = "--to ";
    made_.push_back(unquoted(save.substr(save.find(from) + from.size())));
    EXPECT_EQ(run({"backup", "verify", "--from", made_.front()}).exit, 0);
    made_.push_back(made_.front() + "-restored");
    for (const char* const step : {"restore", "cluster start", "kill"}) {
      const std::string command = advised(saved.output, step);
      const Outcome done = follow(command);
      EXPECT_EQ(done.exit, 0) << command << "\n" << done.errors;
    }
    const Outcome read = run({"read", "--dir", made_.back()});
    EXPECT_TRUE(read.output == lines_) << read.errors;
    EXPECT_EQ(run({"cluster", "stop", "--dir", made_.back()}).exit, 0);
  }
  // Returns the status once it names all three replicas.
  std::string delete_every_region() {
    for (int replica = 1; replica <= 3; ++replica) fs::remove(cluster_.region(replica));
    std::string status;
    EXPECT_TRUE(eventually([&] {
      status = cluster_({"status"}).output;
      return status.find("replica 1, 2, 3") != std::string::npos;
    })) << status;
    return status;
  }
  static std::string unquoted(const std::string& word) {
    return follow("printf %s " + word).output;
  }

  OddCluster cluster_;
  std::string lines_;
  std::vector<std::string> made_;
};

struct LastCopiesOnDisks : LastCopies {
  LastCopiesOnDisks() : LastCopies(true) {}
};

TEST_F(LastCopiesOnDisks, AreSavedFromProcessesThatDidNotCreateThem) {
  cluster_.restart();
  const std::string status = delete_every_region();
  EXPECT_EQ(cluster_({"cluster", "stop"}).exit, static_cast<int>(Exit::busy));
  save_and_read(status);
}

TEST_F(LastCopies, AdviceToAClientAsksForTheFileOfANode) {
  delete_every_region();
  const Outcome status = run({"status", "--config", cluster_.directory() / "client.toml"});
  EXPECT_THAT(status.output, HasSubstr("with the file of its node: caisson backup make\n"));
  EXPECT_THAT(status.output, Not(HasSubstr("backup make --config")));
}

TEST_F(LastCopies, AreSavedByTheAdviceWhenEveryRegionIsDeleted) {
  const std::string status = delete_every_region();
  EXPECT_THAT(status, HasSubstr("do not stop"));
  EXPECT_THAT(status, Not(HasSubstr("--join"))) << "the cure for one would destroy the last copies";
  const Outcome stopped = cluster_({"cluster", "stop"});
  EXPECT_EQ(stopped.exit, static_cast<int>(Exit::busy)) << "it would end the last copies";
  save_and_read(status);
}

TEST_F(LastCopies, AreSavedByTheAdviceWhenTheWholeClusterIsDeleted) {
  fs::remove_all(cluster_.directory());
  const Outcome status = cluster_({"status"});
  EXPECT_EQ(status.exit, static_cast<int>(Exit::busy)) << status.errors;
  const Outcome started = cluster_({"cluster", "start"});
  EXPECT_EQ(started.exit, static_cast<int>(Exit::busy)) << "a new one would hide the old one";
  EXPECT_FALSE(fs::exists(cluster_.directory()));
  EXPECT_THAT(run({"doctor"}).output, HasSubstr("caisson backup make"));
  save_and_read(status.errors);
}

TEST_F(LastCopies, OneReplicaIsMadeAnewByTheAdviceWhileTheOthersAreSound) {
  const int lost = cluster_({"status", "--json"}).json()["logs"][0]["leader"];
  fs::remove(cluster_.region(lost));
  std::string status;
  ASSERT_TRUE(eventually([&] {
    status = cluster_({"status"}).output;
    return status.find("--join") != std::string::npos;
  })) << status;
  const std::vector<std::string> commands = advised(status);
  EXPECT_GE(commands.size(), 3u) << status;  // a replica may be slow, too
  for (const std::string& command : commands) {
    const Outcome done = follow(command);
    EXPECT_EQ(done.exit, 0) << command << "\n" << done.errors;
  }
  EXPECT_TRUE(cluster_({"read"}).output == lines_);
  EXPECT_THAT(cluster_({"status"}).output, Not(HasSubstr("deleted")));
}

}  // namespace
}  // namespace caisson::test
