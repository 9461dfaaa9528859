// SPDX-License-Identifier: BSD-3-Clause
// Commands against applications that have the engine inside, by the file of a client (R48).
#include <gmock/gmock.h>

#include "caisson/caisson.hpp"
#include "core/config/config.hpp"
#include "tests/client/relay.hpp"
#include "tests/support/program.hpp"

namespace caisson::test {
namespace {

TEST(EmbeddedEngines_R48, CommandsWorkWithTheFileOfAClient) {
  const Replicas cluster({"--spares", "1"});
  cluster.stop();
  const auto file_of = [&](int id) {
    return (cluster.directory() / ("replica-" + std::to_string(id)) / "node.toml").string();
  };
  std::vector<std::unique_ptr<Engine>> engines;
  for (int id = 1; id <= 4; ++id) {
    write_file(file_of(id), read_file(file_of(id)) + "[server]\nenabled = true\n");
    auto engine = Engine::open(file_of(id));
    ASSERT_TRUE(engine) << engine.error().message;
    engines.push_back(std::move(*engine));
  }
  const auto as_client = [&](Arguments words, const std::string& input = "") {
    words.insert(words.end(), {"--config", cluster.directory() / "client.toml"});
    return run(words, input);
  };
  const Outcome appended = as_client({"append", "--json"}, "a\nb\n");
  ASSERT_EQ(appended.exit, 0) << appended.errors;
  EXPECT_EQ(as_client({"read"}).output, "a\nb\n");
  for (const Arguments& words :
       std::vector<Arguments>{{"member", "add", "--replica", "4"},
                              {"member", "list"},
                              {"leader", "transfer", "--to", "4"},
                              {"trim", "--through", appended.json()["first_position"].dump()},
                              {"salvage", "list"},
                              {"status"}}) {
    Outcome done;
    EXPECT_TRUE(eventually([&] { return (done = as_client(words)).exit == 0; }))
        << words[0] << ": " << done.errors;
  }
  EXPECT_EQ(as_client({"read"}).output, "b\n");
  EXPECT_EQ((*engines[3]->open_log("main"))->members().voters.count(), 4);
  const std::string backup = cluster.scratch() / "backup";
  EXPECT_THAT(as_client({"backup", "make", "--to", backup}).errors,
              testing::HasSubstr("name the file of a node"));
  EXPECT_EQ(run({"backup", "make", "--config", file_of(4), "--to", backup}).exit, 0);
  EXPECT_EQ(run({"backup", "verify", "--from", backup}).exit, 0);
}

TEST(EmbeddedEngines_R48, UnchangedFilesOfClusterInitServeCommands) {
  const Scratch scratch;
  const std::string host = "127.0.0.1:" + std::to_string(engine_test::Relay().port());
  ASSERT_EQ(run({"cluster", "init", "--dir", scratch.path(), "--persistence", "emulated",
                 "--ring-bytes", "1MiB", host})
                .exit,
            0);
  const std::string node = scratch.path() / "node-1/node.toml";
  ASSERT_EQ(run({"node", "--config", node, "--create", "--no-start"}).exit, 0);
  const auto embedded = Engine::open(node);
  ASSERT_TRUE(embedded) << embedded.error().message;
  const Outcome appended =
      run({"append", "--config", scratch.path() / "client/client.toml"}, "a\n");
  EXPECT_EQ(appended.exit, 0) << appended.errors;
}

TEST(EmbeddedEngines_R48, MemberListAwaitsASlowLearnerThatNeedsAState) {
  const Replicas cluster({"--replicas", "1", "--spares", "1"});
  cluster.stop();
  engine_test::Relay relay;
  std::vector<std::unique_ptr<Engine>> engines;
  for (const char* const home : {"replica-1", "replica-2"}) {
    EngineOptions options = config::load_config(cluster.directory() / home / "node.toml").value();
    options.server.enabled = true;
    options.logs.at(0).auto_apply = false;
    relay.aim_at(options.peers.at(1).port);
    engines.push_back(Engine::open(options).value());
  }
  ASSERT_EQ(cluster.append("a\nb\n").exit, 0);
  Log& leading = *engines[0]->open_log("main").value();
  const Position last = leading.tail();
  ASSERT_TRUE(eventually(
      [&] { return leading.mark_applied(last) == Code::ok && leading.trim(last) == Code::ok; }));
  MemberChange change;
  change.learn.add(ReplicaId{2});
  ASSERT_TRUE(eventually(  // not_found until the leader has heard of the spare
      [&] {
        return leading.change_members(change, patient(uint64_t{20'000'000'000})) == Code::ok;
      }));
  const Log& learning = *engines[1]->open_log("main").value();
  ASSERT_TRUE(eventually([&] { return learning.status().value().base_wanted != Position{}; }));

  Json described = Json::parse(read_file(cluster.directory() / "cluster.json"));
  described["replicas"][1]["port"] = relay.port();
  write_file(cluster.directory() / "cluster.json", described.dump());
  relay.delay(700);
  Outcome listed;
  EXPECT_TRUE(eventually([&] {
    listed = cluster({"member", "list"});
    return listed.output.find(", needs the application's state through") != std::string::npos;
  })) << listed.output
      << listed.errors;
  EXPECT_GT(relay.accepted(), 0);
}

}  // namespace
}  // namespace caisson::test
