// SPDX-License-Identifier: BSD-3-Clause
// R61: clusters with `--persistence disk`, as an operator meets them.
#include <gmock/gmock.h>
#include <sys/resource.h>

#include "tests/cli/restored.hpp"
#include "tests/support/small_disk.hpp"
#include "tools/shared/exit_codes.hpp"

namespace caisson::test {
namespace {

using ::testing::HasSubstr;
using tools::Exit;
namespace fs = std::filesystem;

const Arguments kOnDisks{"--persistence", "disk", "--ring-bytes", "1MiB"};

Outcome start_on_disks(const fs::path& directory) {
  Arguments start{"cluster", "start", "--dir", directory};
  start.insert(start.end(), kOnDisks.begin(), kOnDisks.end());
  return run(start);
}

TEST(OnDisks_R61, DirectoryInMemoryIsRefusedAndLeftAsItWas) {
  const Scratch scratch;
  const Outcome refused = start_on_disks(scratch.path() / "cluster");
  EXPECT_EQ(refused.exit, code(Exit::unsupported));
  EXPECT_THAT(refused.errors, HasSubstr("tmpfs"));
  EXPECT_THAT(refused.errors, HasSubstr("choose a directory on a local disk"));
  EXPECT_TRUE(fs::is_empty(scratch.path()));
}

TEST(OnDisks_R61, OneReplicaKeepsItsEntriesWhenItIsKilled) {
  const Replicas one({"--persistence", "disk", "--ring-bytes", "1MiB", "--replicas", "1"});
  EXPECT_EQ(one.status()["fabric"], "tcp");
  const std::string lines = some_lines(500);
  ASSERT_EQ(one.append(lines).exit, 0);
  ASSERT_EQ(one({"cluster", "kill", "--replica", "1"}).exit, 0);
  ASSERT_EQ(one({"cluster", "start"}).exit, 0);
  EXPECT_TRUE(one({"read"}).output == lines);
}

TEST(OnDisks_R61, FailedDiskOfTheLeaderCostsOneReplicaUntilItsRestart) {
  const Replicas replicas(kOnDisks);
  ASSERT_EQ(replicas.append("one\n").exit, 0);
  const int failing = replicas.await_leader();
  const rlimit no_writes{0, 0};
  ASSERT_EQ(prlimit(replicas.status()["replicas"][static_cast<size_t>(failing - 1)]["pid"],
                    RLIMIT_FSIZE, &no_writes, nullptr),
            0);
  ASSERT_EQ(replicas.append("two\n").exit, 0);
  EXPECT_TRUE(eventually([&] { return replicas.leader() != failing; }));
  EXPECT_TRUE(eventually([&] {
    return replicas({"status"}).output.find("its disk has failed") != std::string::npos;
  }));
  ASSERT_EQ(replicas.append("three\n").exit, 0);

  ASSERT_EQ(replicas({"cluster", "kill", "--replica", std::to_string(failing)}).exit, 0);
  ASSERT_EQ(replicas({"cluster", "start"}).exit, 0);
  EXPECT_TRUE(eventually([&] { return replicas.read(failing) == "one\ntwo\nthree\n"; }));
}

TEST(OnDisks_R61, FullDiskRefusesANewClusterAndStopsNoOldOne) {
  const Scratch scratch;
  const SmallDisk disk(scratch.path() / "disk", "48m", scratch.path() / "image");
  if (!disk.mounted()) GTEST_SKIP() << "needs the right to mount a small ext4";
  const fs::path directory = disk.path() / "cluster";
  disk.fill();
  const Outcome refused = start_on_disks(directory);
  EXPECT_EQ(refused.exit, code(Exit::no_space));
  EXPECT_THAT(refused.errors, HasSubstr("free some space"));
  disk.empty();
  ASSERT_EQ(start_on_disks(directory).exit, 0);

  disk.fill();
  const std::string lines = some_lines(2'000);
  EXPECT_EQ(run({"append", "--dir", directory}, lines).exit, 0);
  EXPECT_EQ(run({"cluster", "stop", "--dir", directory}).exit, 0);
  EXPECT_EQ(start_on_disks(directory).exit, 0);
  EXPECT_TRUE(run({"read", "--dir", directory}).output == lines);
  EXPECT_EQ(run({"cluster", "stop", "--dir", directory}).exit, 0);
}

TEST(OnDisks_R61, NodeWithAnotherPersistenceIsNamedAndLosesNothing) {
  const Replicas replicas(kOnDisks);
  ASSERT_EQ(replicas.append("one\n").exit, 0);
  const fs::path file = replicas.directory() / "replica-3/node.toml";
  const std::string right = read_file(file);
  const auto restart_with = [&](const std::string& text) {
    (void)replicas({"cluster", "kill", "--replica", "3"});
    write_file(file, text);
    (void)replicas({"cluster", "start", "--replica", "3", "--timeout", "1"});
  };
  restart_with(replaced(right, "\"disk\"", "\"emulated\""));
  const Outcome status = replicas({"status", "--strict"});
  EXPECT_EQ(status.exit, code(Exit::unreachable));
  EXPECT_THAT(status.output, HasSubstr("node.persistence"));
  ASSERT_EQ(replicas.append("two\n").exit, 0);
  restart_with(right);
  EXPECT_TRUE(eventually([&] { return replicas.read(3) == "one\ntwo\n"; }));
}

TEST(OnDisks_R61, BackupOfRunningNodesIsRestoredOntoDisks) {
  const Replicas replicas(kOnDisks);
  const std::string lines = some_lines(500);
  ASSERT_EQ(replicas.append(lines).exit, 0);
  const Outcome made = replicas({"backup", "make", "--to", replicas.scratch() / "backup"});
  ASSERT_EQ(made.exit, 0) << made.errors;
  const Restored again(replicas.scratch() / "backup", replicas.scratch() / "again",
                       {"--persistence", "disk"});
  ASSERT_EQ(again.started.exit, 0) << again.made.output << again.started.output;
  EXPECT_EQ(again({"status", "--json"}).json()["persistence"], "disk");
  EXPECT_TRUE(again({"read"}).output == lines);
}

TEST(OnDisks_R61, DoctorTimesTheDiskAndThePeers) {
  const Replicas replicas(kOnDisks);
  const Outcome found = run({"doctor", "--config", replicas.directory() / "replica-1/node.toml"});
  EXPECT_THAT(found.output, HasSubstr("ok    flush of 4 KiB in "));
  EXPECT_THAT(found.output, HasSubstr("ok    round trip to replica 3: "));
  EXPECT_THAT(found.output, HasSubstr("time limits: round_trip_us = 5000"));
  EXPECT_THAT(found.output, testing::Not(HasSubstr("RemoveIPC")));
  EXPECT_THAT(read_file(replicas.directory() / "replica-3/log"),
              testing::Not(HasSubstr("hung up")));
}

TEST(Status_R62, IsNotStrictlyWellUntilAnAbsentVoterHasItsVoteBack) {
  const Replicas replicas({"--ring-bytes", "1MiB"});
  ASSERT_EQ(replicas({"cluster", "kill", "--replica", std::to_string(replicas.follower())}).exit,
            0);
  std::string lines;
  for (int i = 0; i < 750; ++i) lines += std::string(1000, 'x') + "\n";
  ASSERT_EQ(replicas.append(lines).exit, 0);
  ASSERT_TRUE(
      eventually([&] { return replicas({"status"}).output.find("is away") != std::string::npos; }));
  EXPECT_NE(replicas({"status", "--strict"}).exit, 0);
  ASSERT_EQ(replicas({"cluster", "start"}).exit, 0);
  EXPECT_TRUE(eventually([&] { return replicas({"status", "--strict"}).exit == 0; }));
}

TEST(OnDisks_R61, NewClusterIsDurableWhereItsDirectoryAllowsThatAndSaysSoOtherwise) {
  const Scratch disk(true), memory;
  const auto start = [](const Scratch& place, const std::string& name, Arguments more = {}) {
    more.insert(more.begin(), {"cluster", "start", "--dir", place / name, "--replicas", "1",
                               "--ring-bytes", "1MiB", "--json"});
    const Outcome started = run(more);
    EXPECT_EQ(run({"cluster", "stop", "--dir", place / name}).exit, 0);
    return started.json()["persistence"].get<std::string>() + " " + started.errors;
  };
  EXPECT_EQ(start(disk, "usual"), "disk ");
  EXPECT_THAT(start(disk, "asked", {"--persistence", "emulated"}),
              testing::MatchesRegex("emulated .*no loss of power.*"));
  EXPECT_THAT(start(memory, "usual"), testing::MatchesRegex("emulated .*no restart.*"));
  EXPECT_EQ(start(memory, "usual"), "emulated ");
}

}  // namespace
}  // namespace caisson::test
