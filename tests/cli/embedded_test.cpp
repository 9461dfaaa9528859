// SPDX-License-Identifier: BSD-3-Clause
// Commands against applications that have the engine inside, by the file of a client (R48).
#include <gmock/gmock.h>

#include "caisson/caisson.hpp"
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

TEST(Crowd_R48, KillOfTheLeaderUnderAThousandClientsLeavesEachEntryOnce) {
  const Scratch scratch;
  const std::string history = scratch.path() / "history.jsonl";
  const Outcome done = run({"bench", "client", "--json", "--seconds", "0.2", "--dir",
                            scratch.path(), "--history", history});
  if (done.errors.find("open files: lower --clients") != std::string::npos)
    GTEST_SKIP() << done.errors;
  ASSERT_EQ(done.exit, 0) << done.errors;
  const Json crowd = done.json()["crowd"];
  EXPECT_EQ(crowd["clients"], 1000);
  EXPECT_EQ(crowd["verified_entries"], 20'000);
  const Outcome verdict = check({"--json", history});
  EXPECT_EQ(verdict.exit, 0) << verdict.output << verdict.errors;
  EXPECT_EQ(verdict.json()["acknowledged"], 20'000);
}

}  // namespace
}  // namespace caisson::test
