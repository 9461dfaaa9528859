// SPDX-License-Identifier: BSD-3-Clause
// R65: every backup that verifies restores, and fencing tokens keep growing.
#include <gmock/gmock.h>

#include "core/replication/term_jump.hpp"
#include "tests/cli/restored.hpp"
#include "tools/shared/exit_codes.hpp"

namespace caisson::test {
namespace {

using ::testing::HasSubstr;
using tools::Exit;
namespace fs = std::filesystem;

// The term of an entry that is appended now.
template <class Cluster>
uint64_t next_term(const Cluster& cluster) {
  const Outcome appended = cluster({"append", "--json"}, "token\n");
  EXPECT_EQ(appended.exit, 0) << appended.output << appended.errors;
  return appended.exit == 0 ? appended.json()["terms"].back().template get<uint64_t>() : 0;
}

class Restore : public testing::Test {
 protected:
  fs::path at(const std::string& name) const { return replicas.scratch() / name; }
  void make(const std::string& name) const {
    const Outcome made = replicas({"backup", "make", "--to", at(name)});
    ASSERT_EQ(made.exit, 0) << made.errors;
  }

  const Replicas replicas{{"--ring-bytes", "1MiB"}};
};

TEST_F(Restore, FullLogGetsARingThatFits) {
  std::string lines;
  for (int i = 0; i < 2000; ++i) lines += std::string(1000, 'x') + "\n";
  ASSERT_NE(replicas({"append", "--timeout", "1"}, lines).exit, 0) << "the ring is full";
  const std::string held = replicas({"read"}).output;
  make("backup");
  const Restored cramped(at("backup"), at("cramped"), {"--ring-bytes", "1MiB"});
  EXPECT_EQ(cramped.made.exit, code(Exit::too_large));
  EXPECT_THAT(cramped.made.output, HasSubstr("2 MiB or more"));
  EXPECT_FALSE(fs::exists(at("cramped")));

  const Restored fitting(at("backup"), at("fitting"));
  ASSERT_EQ(fitting.started.exit, 0) << fitting.made.output << fitting.started.output;
  EXPECT_TRUE(fitting({"read"}).output == held);
  EXPECT_EQ(fitting({"append"}, "on\n").exit, 0);

  const Restored large(at("backup"), at("large"), {"--ring-bytes", "8MiB"});
  ASSERT_EQ(large({"append"}, lines).exit, 0) << large.made.output;
  EXPECT_TRUE(large({"read"}).output == held + lines);
}

TEST_F(Restore, TokensGrowOverEveryRestoreOfOneBackup) {
  make("backup");
  ASSERT_EQ(replicas({"cluster", "kill", "--replica", "leader"}).exit, 0);
  uint64_t highest = next_term(replicas);
  replicas.stop();
  // The first restore jumps far ahead of the clock, which would else suffice for the second one.
  Arguments options{"--highest-token", std::to_string(replication::kNamedTermMax.value / 2) + ":1"};
  for (const char* const name : {"first", "second"}) {
    const Restored clone(at("backup"), at(name), std::exchange(options, {}));
    EXPECT_GT(clone.made.json()["term"].get<uint64_t>(), highest) << name;
    EXPECT_GT(next_term(clone), clone.made.json()["term"].get<uint64_t>());
    ASSERT_EQ(clone({"cluster", "kill", "--replica", "leader"}).exit, 0);
    highest = next_term(clone);
  }
}

TEST_F(Restore, TokensBeginAboveTheHighestThatTheOperatorNames) {
  make("backup");
  const uint64_t named = replication::kNamedTermMax.value;
  const Restored clone(at("backup"), at("clone"),
                       {"--highest-token", std::to_string(named) + ":7"});
  EXPECT_GT(next_term(clone), named);
  const Restored beyond(at("backup"), at("beyond"),
                        {"--highest-token", std::to_string(named + 1) + ":7"});
  EXPECT_EQ(beyond.made.exit, code(Exit::usage));
}

TEST_F(Restore, FoundersWithDifferentBackupsAreRefusedWithTheReason) {
  make("early");
  ASSERT_EQ(replicas.append("later\n").exit, 0);
  make("late");
  replicas.stop();
  ASSERT_EQ(run({"restore", "--from", at("early"), "--dir", at("clone")}).exit, 0);
  const auto restore_third = [&](const std::string& backup) {
    fs::remove_all(at("clone/replica-3/data"));
    return run({"restore", "--from", at(backup), "--config", at("clone/replica-3/node.toml")});
  };
  const Outcome other = restore_third("late");
  ASSERT_EQ(other.exit, 0) << other.errors;
  std::vector<std::unique_ptr<Background>> nodes;
  const auto start = [&](int id) {
    const std::string replica = "replica-" + std::to_string(id);
    nodes.push_back(std::make_unique<Background>(
        Arguments{"node", "--config", at("clone") / replica / "node.toml"}, "", at(replica)));
  };
  for (int id = 1; id <= 3; ++id) start(id);
  Outcome status;
  EXPECT_TRUE(eventually([&] {
    status = run({"status", "--dir", at("clone"), "--strict"});
    return status.output.find("replica 3 is refused, because log[main].backup") !=
           std::string::npos;
  })) << status.output;
  EXPECT_NE(status.exit, 0);
  EXPECT_THAT(status.output, HasSubstr("restore the same backup on every founding node"));

  nodes.pop_back();
  const Outcome same = restore_third("early");
  ASSERT_EQ(same.exit, 0) << same.errors;
  start(3);
  const Outcome appended = run({"append", "--dir", at("clone")}, "on\n");
  EXPECT_EQ(appended.exit, 0) << appended.errors;
}

TEST(RestoreOfTwoLogs, LogsKeepTheirOrderAndTheirEntries) {
  const Replicas replicas({"--logs", "orders", "audit"});
  ASSERT_EQ(replicas.append("order\n", {"--log", "orders"}).exit, 0);
  ASSERT_EQ(replicas({"backup", "make", "--to", replicas.scratch() / "backup"}).exit, 0);
  const Restored clone(replicas.scratch() / "backup", replicas.scratch() / "clone");
  EXPECT_EQ(clone({"status", "--json"}).json()["logs"][0]["name"], "orders");
  EXPECT_EQ(clone({"read", "--log", "orders"}).output, "order\n");
}

TEST(BackupSource, ReplicaThatIsBehindOrEmptyIsNotCopied) {
  const Replicas replicas({"--spares", "1"});
  ASSERT_EQ(replicas({"cluster", "kill", "--replica", "1"}).exit, 0);
  const Outcome appended = replicas.append("without replica 1\n", {"--json"});
  const Outcome made = replicas({"backup", "make", "--to", replicas.scratch() / "a", "--json"});
  EXPECT_GE(made.json()["logs"][0]["through"], appended.json()["last_position"]);
  const Outcome empty =
      replicas({"backup", "make", "--replica", "4", "--to", replicas.scratch() / "b"});
  EXPECT_EQ(empty.exit, code(Exit::not_found));
  EXPECT_THAT(empty.errors, HasSubstr("has not been admitted"));
}

}  // namespace
}  // namespace caisson::test
