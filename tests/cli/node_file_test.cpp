// SPDX-License-Identifier: BSD-3-Clause
// Commands that know a cluster only by the file of one of its nodes, as nodes made by hand are
// known: there is no cluster.json, and no client's certificate.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "tests/support/program.hpp"
#include "tools/shared/cluster.hpp"
#include "tools/shared/exit_codes.hpp"

namespace caisson::test {
namespace {

using ::testing::HasSubstr;
using tools::Exit;
namespace fs = std::filesystem;

class NodeFile : public ::testing::Test {
 protected:
  static constexpr const char* kMoved[] = {"cluster.json", "client.crt", "client.key",
                                           "authority.key"};
  void SetUp() override {
    for (const char* file : kMoved) {
      fs::rename(replicas_.directory() / file, replicas_.scratch() / file);
    }
  }
  void TearDown() override {
    for (const char* file : kMoved) {
      fs::rename(replicas_.scratch() / file, replicas_.directory() / file);
    }
  }
  std::string file(int replica) const {
    return (replicas_.directory() / ("replica-" + std::to_string(replica)) / "node.toml").string();
  }
  Outcome at(int replica, Arguments arguments, const std::string& input = "") const {
    arguments.insert(arguments.end(), {"--config", file(replica)});
    return run(arguments, input);
  }

  const Replicas replicas_;
};

TEST_F(NodeFile, NamesTheClusterToEveryCommand) {
  const Outcome appended = at(1, {"append"}, "one\ntwo\n");
  ASSERT_EQ(appended.exit, 0) << appended.errors;
  for (int replica = 1; replica <= 3; ++replica) {
    const Outcome read = at(replica, {"read"});
    EXPECT_EQ(read.output, "one\ntwo\n") << read.errors;
  }
  const Json status = at(2, {"status", "--json"}).json();
  ASSERT_EQ(status["replicas"].size(), 3u) << status;
  for (const Json& replica : status["replicas"]) {
    EXPECT_EQ(replica["state"], "running") << replica;
    EXPECT_GT(replica["pid"].get<int>(), 1);
  }
  const int leader = status["logs"][0]["leader"].get<int>();
  const Arguments last{"tail"};
  const std::string tail = at(3, last).output;
  for (const Arguments& command : std::vector<Arguments>{
           {"member", "list"},
           {"leader", "show"},
           {"leader", "transfer", "--to", std::to_string(leader % 3 + 1)},
           {"salvage", "list"},
           {"trim", "--through", tail.substr(0, tail.size() - 1)},
           {"member", "remove", "--fewer-voters", "--replica", std::to_string(leader)},
           {"member", "add", "--replica", std::to_string(leader)}}) {
    const Outcome outcome = at(1, command);
    EXPECT_EQ(outcome.exit, 0) << command[0] << " " << command.back() << ": " << outcome.errors;
  }
}

TEST(NodeFileAdvice, IsGivenWhereADirectoryHoldsNoCluster) {
  const Scratch scratch;
  tools::ClusterShape shape;
  shape.directory = scratch.path() / "cluster";
  shape.ring_bytes = 1 << 20;
  const auto cluster = tools::create_cluster(shape);
  ASSERT_TRUE(cluster) << cluster.error().message;
  fs::remove(shape.directory / "cluster.json");
  const std::string file = cluster->configuration(ReplicaId{1});
  const Outcome nowhere = run({"status", "--dir", shape.directory});
  EXPECT_EQ(nowhere.exit, code(Exit::not_found));
  EXPECT_THAT(nowhere.errors, HasSubstr("--config"));
  EXPECT_EQ(run({"status"}).exit, code(Exit::usage));
  EXPECT_EQ(run({"status", "--dir", "d", "--config", file}).exit, code(Exit::usage));
  EXPECT_EQ(run({"status", "--config", "none.toml"}).exit, code(Exit::not_found));
}

}  // namespace
}  // namespace caisson::test
