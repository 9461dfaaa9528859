// SPDX-License-Identifier: BSD-3-Clause
// Nodes, logs and rights of a cluster of `cluster init` change while it runs.
#include <gmock/gmock.h>
#include <sys/stat.h>

#include <csignal>

#include "tests/support/program.hpp"
#include "tools/shared/cluster.hpp"

namespace caisson::test {
namespace {

class Changes_R52 : public testing::Test {
 protected:
  std::string host(int id) const { return "127.0.0.1:" + std::to_string(port_ + id); }
  std::filesystem::path home(int id) const { return files_ / ("node-" + std::to_string(id)); }
  std::filesystem::path file(int id) const { return home(id) / "node.toml"; }
  void init(int voters, Arguments words = {}) {
    words.insert(words.begin(), {"cluster", "init", "--dir", files_, "--ring-bytes", "1MiB"});
    for (int id = 1; id <= voters; ++id) words.push_back(host(id));
    ASSERT_EQ(run(words).exit, 0);
  }
  void start(int id, const std::string& flag = "--create-if-empty") {
    nodes_.erase(id);
    nodes_.try_emplace(id, Arguments{"node", "--config", file(id), flag}, "", output(id));
  }
  std::filesystem::path output(int id) const { return scratch_.path() / std::to_string(id); }
  Outcome ask(Arguments words, const std::string& input = "") const {
    words.insert(words.end(), {"--config", files_ / "client/client.toml"});
    return run(words, input);
  }
  static std::string succeeded(const Outcome& done) {
    if (done.exit != 0) throw std::runtime_error(done.errors);
    return done.output;
  }
  std::string tell(const Arguments& words, const std::string& input = "") const {
    return succeeded(ask(words, input));
  }
  void await_green() const {
    if (!eventually([&] { return ask({"status", "--strict"}).exit == 0; }))
      throw std::runtime_error(ask({"status"}).output);
  }
  void await_text(const std::string& part) const {
    if (!eventually([&] { return ask({"status"}).output.find(part) != std::string::npos; }))
      throw std::runtime_error(part + " is not in " + ask({"status"}).output);
  }
  void found(int voters) {
    for (int id = 1; id <= voters; ++id) start(id, "--create");
    fill_both_logs();
  }
  void fill_both_logs() const {
    await_green();
    tell({"append"}, "first\n");
    tell({"log", "create", "later", "--ring-bytes", "1MiB"});
    tell({"append", "--log", "later"}, "second\n");
  }
  void grow(int id) {
    succeeded(run({"member", "init", "--dir", files_, host(id)}));
    start(id);
    tell({"member", "add", "--replica", std::to_string(id)});
  }
  void expect_both_logs_at(int id) const {
    EXPECT_TRUE(eventually([&] {
      return ask({"read", "--replica", std::to_string(id)}).output +
                 ask({"read", "--log", "later", "--replica", std::to_string(id)}).output ==
             "first\nsecond\n";
    })) << id;
  }

  const Scratch scratch_{true};
  std::filesystem::path files_ = scratch_.path() / "files";
  const uint16_t port_ = tools::free_ports_in_a_row(8).value();
  std::map<int, Background> nodes_;
};

TEST_F(Changes_R52, ClusterGrowsAndShrinksAndANodeThatKnowsNoPeerComesBack) {
  init(1);
  found(1);
  grow(2);
  grow(3);
  nodes_.erase(3);
  grow(4);
  grow(5);
  tell({"member", "remove", "--fewer-voters", "--replica", "1", "--for-good"});
  tell({"member", "remove", "--fewer-voters", "--replica", "2", "--for-good"});
  start(3);
  await_green();
  expect_both_logs_at(3);
  for (const int id : {1, 2, 4}) nodes_.erase(id);
  EXPECT_EQ(ask({"log", "create", "last", "--ring-bytes", "1MiB", "--json"}).json()["unconfirmed"],
            Json{4});
}

TEST_F(Changes_R52, ClusterThatHasShrunkGoesOnWithoutAVoterWhenItsRingIsFull) {
  init(4);
  found(4);
  tell({"member", "remove", "--fewer-voters", "--replica", "4", "--for-good"});
  for (const int id : {3, 4}) nodes_.erase(id);
  std::string lines;
  while (lines.size() < 3 << 20) lines += std::string(10'000, 'x') + "\n";
  tell({"append"}, lines);
}

TEST_F(Changes_R52, RestoredLogFollowsAReplacementThatItHasMissed) {
  init(3);
  found(3);
  tell({"log", "remove", "later"});
  succeeded(run({"member", "init", "--dir", files_, host(4)}));
  start(4);
  tell({"member", "replace", "--replica", "1", "--by", "4"});
  nodes_.erase(1);
  tell({"log", "restore", "later"});
  await_text("log later is green: takes appends, and survives 1 failure");
  expect_both_logs_at(4);
}

TEST_F(Changes_R52, KeyOfAReplacedMachineIsRefused) {
  init(3);
  found(3);
  tell({"log", "resize", "main", "--ring-bytes", "2MiB"});
  nodes_.erase(3);
  const std::filesystem::path old = scratch_.path() / "old";
  std::filesystem::rename(home(3), old);
  succeeded(run({"member", "init", "--dir", files_, host(6), "--replaces", "3"}));
  start(3);
  tell({"member", "replace", "--replica", "3", "--by", "3"});
  expect_both_logs_at(3);
  EXPECT_THAT(run({"append", "--config", old / "node.toml"}, "x\n").errors,
              testing::HasSubstr("withdrawn"));
  start(1);  // its file has the old address
  await_green();
}

TEST_F(Changes_R52, EmptyNodeWaitsForAnOperatorToFoundAndLaterJoinsWithoutAVote) {
  init(3);
  for (const int id : {1, 2, 3}) start(id);
  ASSERT_TRUE(eventually([&] { return read_file(output(3) += ".err").contains("--no-start"); }));
  for (const int id : {1, 2, 3}) {
    EXPECT_FALSE(std::filesystem::exists(home(id) / "data"));
    succeeded(run({"node", "--config", file(id), "--create", "--no-start"}));
  }
  fill_both_logs();
  nodes_.erase(2);
  std::filesystem::remove_all(home(2) / "data");
  start(2);
  tell({"member", "replace", "--replica", "2", "--by", "2"});
  expect_both_logs_at(2);
}

TEST_F(Changes_R52, StandbyGetsNewLogsTakesOverAndReturns) {
  init(2, {"--standby", host(3), "--round-trip-ms", "50"});
  start(3);
  await_text("learner");  // an empty standby does not keep the others from founding
  for (const int id : {1, 2}) start(id, "--create");
  ASSERT_TRUE(eventually([&] {
    return ask({"member", "add", "--replica", "3", "--standby"}).exit == 0;
  }));
  found(0);
  ASSERT_TRUE(eventually([&] {
    return ask({"log", "list", "--json"}).json()["logs"][1]["awaited"].empty();
  }));
  tell({"append", "--log", "later"});  // the standby then holds the view that names it
  expect_both_logs_at(3);
  nodes_.clear();
  succeeded(run({"standby", "promote", "--config", file(3), "--i-accept-loss"}));
  start(3);
  tell({"log", "create", "meanwhile", "--ring-bytes", "1MiB"});
  for (const int id : {1, 2}) start(id, "--readmit");
  tell({"standby", "return", "--replica", "3"});
  await_green();
  nodes_.erase(3);
  tell({"append", "--log", "meanwhile"}, "x\n");
  tell({"log", "remove", "meanwhile"});
  expect_both_logs_at(1);
}

TEST_F(Changes_R52, ChangesThatASurvivorHasMissedAreCuredAsPrinted) {
  init(3);
  found(3);
  expect_both_logs_at(3);
  nodes_.erase(3);
  tell({"log", "resize", "later", "--ring-bytes", "2MiB"});
  tell({"log", "create", "missed", "--ring-bytes", "1MiB"});
  tell({"append", "--log", "missed"}, "third\n");
  nodes_.clear();
  succeeded(run({"member", "recover", "--config", file(3), "--i-accept-loss"}));
  start(3);
  ASSERT_TRUE(eventually([&] { return ask({"tail"}).exit == 0; }));
  start(1, "--readmit");
  ASSERT_TRUE(eventually([&] { return ask({"read", "--replica", "1"}).output == "first\n"; }));
  EXPECT_THAT(run({"log", "dump", home(1) / "data/logs/missed"}).output,
              testing::HasSubstr("third"));
  EXPECT_THAT(ask({"member", "add", "--replica", "1"}).errors,
              testing::HasSubstr("log resize later --ring-bytes 2MiB"));
  start(1, "--readmit");
  tell({"log", "resize", "later", "--ring-bytes", "2MiB"});
  tell({"member", "add", "--replica", "1"});
  await_text("logs/missed holds a log");
  std::filesystem::remove_all(home(1) / "data/logs/missed");
  await_green();
  expect_both_logs_at(1);
}

TEST_F(Changes_R52, LogsOnFewNodesGetTheirOwnCures) {
  init(3);
  found(3);
  tell({"log", "create", "lone", "--ring-bytes", "1MiB", "--nodes", "3"});
  tell({"log", "create", "pair", "--ring-bytes", "1MiB", "--nodes", "2,3"});
  EXPECT_THAT(ask({"member", "remove", "--replica", "3"}).errors,
              testing::HasSubstr("member add --log lone"));
  tell({"leader", "transfer", "--to", "3"});
  nodes_.erase(3);
  std::filesystem::remove_all(home(3) / "data");
  start(3);
  await_text("caisson log remove");
  await_text("member recover --log pair");
  tell({"log", "remove", "lone"});
  nodes_.erase(2);
  EXPECT_THAT(succeeded(run(
                  {"member", "recover", "--config", file(2), "--log", "pair", "--i-accept-loss"})),
              testing::HasSubstr("--replica 3 --log pair"));
  start(2);
  tell({"member", "add", "--replica", "3", "--log", "pair"});
  tell({"member", "replace", "--replica", "3", "--by", "3"});
  await_green();
}

TEST_F(Changes_R52, SnapshotOfAStoreGoesWithItsLog) {
  init(1);
  found(1);
  tell({"log", "create", "shop", "--ring-bytes", "1MiB"});
  const std::filesystem::path snapshots = home(1) / "data/snapshot";
  for (const char* const log : {"main", "shop"})
    std::filesystem::create_directories(snapshots / log / "files");
  tell({"log", "remove", "shop"});
  ASSERT_TRUE(eventually([&] { return !std::filesystem::exists(home(1) / "data/logs/shop"); }));
  EXPECT_TRUE(std::filesystem::exists(snapshots / "shop")) << "the log may be restored";
  tell({"log", "purge", "shop"});
  EXPECT_TRUE(eventually([&] { return !std::filesystem::exists(snapshots / "shop"); }));
  EXPECT_TRUE(std::filesystem::exists(snapshots / "main"));
}

TEST_F(Changes_R52, MapWithoutAnArchiveGetsNoRetention) {
  init(1);
  found(1);
  tell({"log", "create", "map", "--ring-bytes", "1MiB", "--no-archive"});
  tell({"map", "put", "--log", "map", "kept", "1"});
  EXPECT_THAT(ask({"log", "set", "map", "--retention-age", "1h", "--i-accept-loss"}).errors,
              testing::HasSubstr("belongs to a recipe"));
  EXPECT_EQ(tell({"map", "list", "--log", "map"}), "kept\t1\n");
}

TEST_F(Changes_R52, LogWithItsOwnNodesKeepsThreeVotersAsTheRunbookSays) {
  init(3);
  found(3);
  tell({"log", "create", "own", "--ring-bytes", "1MiB", "--nodes", "1,2,3"});
  grow(4);
  EXPECT_THAT(tell({"log", "list"}), testing::HasSubstr("[1,2,3]"));
  const Arguments remove{"member", "remove", "--replica", "1", "--for-good"};
  EXPECT_THAT(ask(remove).errors, testing::HasSubstr("member add --log own"));
  tell({"member", "add", "--replica", "4", "--log", "own"});
  tell(remove);
  succeeded(run({"member", "init", "--dir", files_, host(5)}));
  start(5);
  const Arguments replace{"member", "replace", "--replica", "2", "--by", "5"};
  tell(replace);
  for (const int id : {1, 2}) nodes_.erase(id);
  await_text("log own is green: takes appends, and survives 1 failure");
  EXPECT_THAT(tell({"log", "list"}), testing::HasSubstr("[3,4,5]"));
  for (const Arguments& repeated : {remove, replace}) EXPECT_EQ(ask(repeated).exit, 8);
}

TEST_F(Changes_R52, RestoreHasTheLogsAndRightsThatNoFileNames) {
  init(2);
  found(2);
  tell({"access", "withdraw", "*"});
  tell({"access", "grant", "alice", "--right", "read", "--log", "later"});
  const std::string rights = tell({"access", "list"});
  const std::string backup = scratch_.path() / "backup";
  succeeded(run({"backup", "make", "--config", file(1), "--to", backup}));
  nodes_.clear();
  files_ = scratch_.path() / "restored";
  init(3);
  for (const int id : {1, 2, 3}) {
    succeeded(run({"restore", "--from", backup, "--config", file(id)}));
    start(id);
  }
  await_green();
  expect_both_logs_at(3);
  EXPECT_EQ(tell({"access", "list"}), rights);
  tell({"log", "remove", "later"});
  std::filesystem::remove(backup + "/catalogue.record");
  EXPECT_NE(run({"backup", "verify", backup}).exit, 0);
}

TEST_F(Changes_R52, BackupOfANodeThatMayHaveMissedAChangeIsRefused) {
  init(3);
  found(3);
  const std::string backup = scratch_.path() / "backup";
  succeeded(run({"backup", "make", "--config", file(3), "--to", backup + "-of-the-running"}));
  nodes_.erase(3);
  tell({"access", "refuse", "--client", "mallory"});
  const Arguments make{"backup", "make", "--config", file(3), "--to", backup, "--timeout", "1"};
  EXPECT_THAT(run(make).errors, testing::HasSubstr("is behind"));
  succeeded(run({"backup", "make", "--config", file(3), "--to", backup + "-old", "--allow-stale"}));
  EXPECT_THAT(run({"backup", "verify", "--from", backup + "-old"}).errors,
              testing::HasSubstr("its catalogue was behind"));
  nodes_.clear();
  EXPECT_THAT(run(make).errors, testing::HasSubstr("no leader answers"));
  EXPECT_FALSE(std::filesystem::exists(backup));
}

TEST_F(Changes_R52, LogsThatNoNodeHasTogetherAreRestoredFromSeveralBackups) {
  init(2);
  found(2);
  const auto part = [&](const std::string& name) {
    return (scratch_.path() / ("part-" + name)).string();
  };
  for (const int id : {1, 2}) {
    const std::string own = "own-" + std::to_string(id);
    tell({"log", "create", own, "--ring-bytes", "1MiB", "--nodes", std::to_string(id)});
    tell({"append", "--log", own}, own + "\n");
  }
  for (const int id : {1, 2}) {
    Arguments make{"backup", "make", "--config", file(id), "--to", part(std::to_string(id))};
    EXPECT_THAT(run(make).errors,
                testing::HasSubstr("lacks the logs own-" + std::to_string(3 - id)));
    make.emplace_back("--partial");
    succeeded(run(make));
    tell({"append"}, "after " + std::to_string(id) + "\n");
  }
  EXPECT_NE(run({"backup", "verify", "--strict", "--from", part("1")}).exit, 0);
  succeeded(run({"backup", "verify", "--strict", "--from", part("1"), "--from", part("2")}));
  nodes_.clear();
  files_ = scratch_.path() / "restored";
  init(2);
  succeeded(run({"restore", "--from", part("1"), "--from", part("2"), "--config", file(1)}));
  succeeded(run({"restore", "--from", part("2"), "--from", part("1"), "--config", file(2)}));
  for (const int id : {1, 2}) start(id);
  await_green();
  EXPECT_EQ(tell({"read"}) + tell({"read", "--log", "own-1"}) + tell({"read", "--log", "own-2"}),
            "first\nafter 1\nown-1\nown-2\n");
}

TEST_F(Changes_R52, SecondRestoreLeavesTheLogsOfTheFirst) {
  init(1);
  found(1);
  for (const char* const log : {"main", "later"})
    succeeded(
        run({"backup", "make", "--config", file(1), "--log", log, "--to", scratch_.path() / log}));
  nodes_.clear();
  files_ = scratch_.path() / "restored";
  init(1);
  succeeded(run({"restore", "--from", scratch_.path() / "main", "--config", file(1)}));
  EXPECT_THAT(run({"restore", "--from", scratch_.path() / "later", "--config", file(1)}).errors,
              testing::HasSubstr("holds log 'main' already"));
  start(1);
  await_green();
  EXPECT_EQ(tell({"read"}), "first\n");
}

TEST_F(Changes_R52, GrantOnAllLogsLeavesARemovedLogClosed) {
  init(1);
  found(1);
  tell({"access", "withdraw", "*"});
  tell({"log", "remove", "later"});
  tell({"access", "grant", "guest", "--right", "read"});
  tell({"log", "restore", "later"});
  EXPECT_THAT(tell({"access", "list"}), testing::AllOf(testing::HasSubstr("main: read: guest"),
                                                       testing::HasSubstr("later: read: none")));
}

TEST_F(Changes_R52, DataAndBackupsArePrivateUnlessTheirDirectoryIsShared) {
  namespace fs = std::filesystem;
  const auto rights_below = [](const fs::path& top) {
    fs::perms all = fs::status(top).permissions();
    for (const auto& each : fs::recursive_directory_iterator(top)) {
      if (each.path().filename() != "backup.json") all |= each.status().permissions();
    }
    return all & (fs::perms::group_all | fs::perms::others_all);
  };
  const mode_t before = umask(0);
  init(1);
  found(1);
  const fs::path shared = scratch_.path() / "shared";
  fs::create_directory(shared);
  fs::permissions(shared, fs::perms{02777});
  for (const fs::path& place : {scratch_.path(), shared})
    EXPECT_EQ(run({"backup", "make", "--config", file(1), "--to", place / "backup"}).exit, 0);
  umask(before);
  nodes_.clear();
  for (const fs::path& top : {home(1) / "data", home(1) / "data.marks", scratch_.path() / "backup"})
    EXPECT_EQ(rights_below(top), fs::perms::none) << top;
  EXPECT_EQ(rights_below(shared / "backup"), fs::perms::group_all);
}

TEST_F(Changes_R52, NodeThatHasLostItsCatalogueServesNoClientUntilAPeerSendsIt) {
  init(2);
  found(2);
  expect_both_logs_at(2);
  nodes_.clear();
  std::filesystem::remove(home(2) / "data/catalogue.record");
  start(2);
  ASSERT_TRUE(eventually([&] { return read_file(output(2)).contains("ready on"); }));
  const Outcome refused = ask({"read", "--replica", "2", "--timeout", "1"});
  EXPECT_NE(refused.exit, 0);
  EXPECT_EQ(refused.output, "");
  start(1);
  EXPECT_TRUE(eventually([&] { return ask({"read", "--replica", "2"}).output == "first\n"; }));
}

TEST_F(Changes_R52, DamagedRecordsAreCuredAsPrinted) {
  init(2);
  found(2);
  nodes_.clear();
  const std::filesystem::path record = "data/catalogue.record";
  write_file(home(2) / record, "{}");
  EXPECT_THAT(run({"node", "--config", file(2)}).errors, testing::HasSubstr("another node"));
  write_file(home(2) / record, read_file(home(1) / record));
  for (const int id : {1, 2}) start(id);
  await_text("cluster recover");
  expect_both_logs_at(2);
  nodes_.erase(1);
  succeeded(run({"cluster", "recover", "--config", file(1), "--i-accept-loss"}));
  start(1);
  await_text("member add --replica 2");
  tell({"member", "add", "--replica", "2"});
  await_green();
}

TEST_F(Changes_R52, ReloadAppliesRightsAndNamesTheRest) {
  init(1);
  std::string text = read_file(file(1)) + "file = \"lines\"\n";
  write_file(file(1), text);
  start(1, "--create");
  await_green();
  text.replace(text.find("\"1 MiB\""), 7, "\"2 MiB\"\nreaders = [\"cli\"]");
  write_file(file(1), text);
  EXPECT_THAT(run({"node", "--config", file(1), "--check"}).errors,
              testing::HasSubstr("log resize"));
  nodes_.at(1).signal(SIGHUP);
  EXPECT_TRUE(eventually(
      [&] { return ask({"append"}, "x\n").errors.find("may not append") != std::string::npos; }));
  EXPECT_TRUE(eventually([&] {
    return read_file(home(1) / "lines").find("not applied log[id = 1].ring_bytes") !=
           std::string::npos;
  }));
}

TEST_F(Changes_R52, LogOfAMapTakesNoRetention) {
  init(1);
  found(1);
  tell({"log", "create", "map", "--ring-bytes", "1MiB"});
  tell({"map", "put", "--log", "map", "key", "value"});
  EXPECT_TRUE(eventually([&] {
    tell({"log", "set", "map", "--retention-age", "none"});
    return ask({"log", "set", "map", "--retention-age", "1d", "--i-accept-loss"})
               .errors.find("recipe") != std::string::npos;
  }));
  tell({"map", "get", "--log", "map", "key"});
}

TEST_F(Changes_R52, TimeoutOfAChangeOfMembersCountsForEachLog) {
  std::string logs = "main";
  for (int more = 1; more < 48; ++more) logs += ",log-" + std::to_string(more);
  init(1, {"--logs", logs, "--standby", host(2), "--round-trip-ms", "50"});
  start(1, "--create");
  start(2);
  tell({"append", "--log", "log-47"}, "x\n");
  const Outcome added = ask({"member", "add", "--replica", "2", "--standby", "--json", "--timeout",
                             std::to_string(patient(5U))});
  ASSERT_EQ(added.exit, 0) << added.output;
  EXPECT_EQ(added.json()["logs"].size(), 48U);
}

TEST_F(Changes_R52, LeadersSpread) {
  init(3);
  found(3);
  tell({"log", "create", "third", "--ring-bytes", "1MiB"});
  tell({"leader", "transfer", "--to", "1"});
  await_green();
  tell({"leader", "spread"});
  const std::string leaders = tell({"leader", "show"});
  for (const char* const each : {"replica 1", "replica 2", "replica 3"})
    EXPECT_THAT(leaders, testing::HasSubstr(each));
}

}  // namespace
}  // namespace caisson::test
