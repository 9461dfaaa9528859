// SPDX-License-Identifier: BSD-3-Clause
// A log that is larger than its ring, from the command line (R53).
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <csignal>
#include <fstream>

#include "tests/cli/advice.hpp"
#include "tests/client/relay.hpp"
#include "tests/support/small_disk.hpp"
#include "tools/shared/exit_codes.hpp"

namespace caisson::test {
namespace {

namespace fs = std::filesystem;
using ::testing::HasSubstr;
using tools::Exit;

void add_log_keys(const Replicas& replicas, int id, const std::string& keys) {
  const fs::path file = replicas.directory() / ("replica-" + std::to_string(id)) / "node.toml";
  std::string text = read_file(file);
  write_file(file, text.insert(text.find("[[log]]\n") + 8, keys + "\n"));
}

void restart_replica(const Replicas& replicas, int id) {
  ASSERT_EQ(replicas({"cluster", "kill", "--replica", std::to_string(id), "--signal", "TERM"}).exit,
            0);
  const Outcome started = replicas({"cluster", "start", "--replica", std::to_string(id)});
  ASSERT_EQ(started.exit, 0) << started.errors;
}

class ArchivedLog_R53 : public testing::Test {
 protected:
  ArchivedLog_R53() {
    replicas_.stop();
    for (int id = 1; id <= 4; ++id)
      add_log_keys(replicas_, id, "archive_segment_bytes = \"512 KiB\"");
    EXPECT_EQ(replicas_({"cluster", "start"}).exit, 0);
    EXPECT_EQ(replicas_.append(lines_).exit, 0);
  }
  fs::path archive(int id) const {
    return replicas_.directory() / ("replica-" + std::to_string(id)) / "archive/main";
  }
  static std::vector<fs::path> segments(const fs::path& directory) {
    std::vector<fs::path> found;
    for (const auto& entry : fs::directory_iterator(directory)) {
      if (entry.path().extension() == ".segment") found.push_back(entry.path());
    }
    std::ranges::sort(found);
    return found;
  }
  static void spoil(const fs::path& file) {
    std::fstream(file, std::ios::in | std::ios::out | std::ios::binary).seekp(100'000)
        << std::string(200, '\xff');
  }
  void leave_the_only_copy_at_replica_3() const {
    replicas_.stop();
    for (const int id : {1, 2}) fs::remove(segments(archive(id))[1]);
    spoil(segments(archive(3))[1]);  // so that the others cannot fetch it
    for (int id = 1; id <= 3; ++id) {
      const fs::path file = archive(id) / "../../node.toml";
      std::string text = read_file(file);
      write_file(file, text.insert(text.find("scrub_bytes_per_s"), "scrub_bytes_per_s = 0\n#"));
    }
    ASSERT_EQ(replicas_({"cluster", "start"}).exit, 0);
    ASSERT_TRUE(eventually([&] { return replicas_({"status", "--strict"}).exit != 0; }));
  }
  bool has_all(int id) const { return replicas_.read(id, {"--linearizable", "leader"}) == lines_; }

  const Replicas replicas_{{"--ring-bytes", "1MiB", "--archive", "--spares", "1"}};
  std::string lines_ = some_lines(25'000);
};

TEST_F(ArchivedLog_R53, EveryReplicaGivesTheFileBackAfterAFailoverAndToANewMember) {
  const std::string gone = std::to_string(replicas_.await_leader());
  ASSERT_EQ(replicas_({"cluster", "kill", "--replica", gone}).exit, 0);
  const std::string more = some_lines(15'000, 2);
  ASSERT_EQ(replicas_.append(more).exit, 0);
  lines_ += more;
  ASSERT_EQ(replicas_({"cluster", "start", "--replica", gone}).exit, 0);
  ASSERT_EQ(replicas_({"member", "add", "--replica", "4"}).exit, 0);
  for (int id = 1; id <= 4; ++id) EXPECT_TRUE(has_all(id)) << id;
  EXPECT_THAT(replicas_({"status"}).output, HasSubstr("replica 4: archive through"));
}

TEST_F(ArchivedLog_R53, VerifyNamesDamageAndAReadMendsIt) {
  const std::vector<fs::path> files = segments(archive(2));
  ASSERT_GE(files.size(), 5U);
  EXPECT_EQ(run({"log", "verify", files[1]}).exit, 0);
  const fs::path aside = replicas_.scratch() / (files[1].filename().string() + ".aside");
  fs::copy(files[1], aside);
  EXPECT_EQ(run({"log", "verify", aside}).exit, 0);
  fs::resize_file(aside, 0);
  EXPECT_EQ(run({"log", "verify", aside}).exit, code(Exit::damaged));
  EXPECT_THAT(
      run({"log", "dump", archive(2), "--from", "500", "--to", "500", "--json"}).json()["position"],
      500);
  replicas_.stop();
  spoil(files[1]);
  fs::remove(files[3]);
  const Outcome damaged = run({"log", "verify", archive(2)});
  EXPECT_EQ(damaged.exit, code(Exit::damaged));
  EXPECT_THAT(damaged.output, testing::AllOf(HasSubstr(files[1].filename().string() + ": entry"),
                                             HasSubstr("are missing")));

  ASSERT_EQ(replicas_({"cluster", "start"}).exit, 0);
  EXPECT_TRUE(has_all(2));
  EXPECT_TRUE(eventually([&] { return run({"log", "verify", archive(2)}).exit == 0; }));
}

TEST_F(ArchivedLog_R53, MemberWithTheOnlyCopyIsNotRemoved) {
  ASSERT_NO_FATAL_FAILURE(leave_the_only_copy_at_replica_3());
  const Outcome removal = replicas_({"member", "remove", "--replica", "3"});
  EXPECT_EQ(removal.exit, code(Exit::held));
  EXPECT_THAT(removal.errors, HasSubstr("only copy"));
  const Outcome read = replicas_({"read", "--replica", "1"});
  EXPECT_EQ(read.exit, code(Exit::damaged));
  const std::string next = std::to_string(std::stoull(segments(archive(1))[1].filename()));
  EXPECT_THAT(read.errors, HasSubstr("read on from position " + next));
  EXPECT_TRUE(lines_.starts_with(read.output)) << "a gap was skipped";
}

TEST_F(ArchivedLog_R53, BusyMemberWithTheOnlyCopyIsNotRemoved) {
  ASSERT_NO_FATAL_FAILURE(leave_the_only_copy_at_replica_3());
  const fs::path file = replicas_.directory() / "cluster.json";
  Json described = Json::parse(read_file(file));
  engine_test::Relay relay;
  relay.aim_at(described["replicas"][2]["port"]);
  relay.delay(1'050);
  described["replicas"][2]["port"] = relay.port();
  write_file(file, described.dump());
  EXPECT_EQ(replicas_({"cluster", "status", "--json"}).json()["replicas"][2]["state"], "running");
  const Outcome removal = replicas_({"member", "remove", "--replica", "3"});
  EXPECT_EQ(removal.exit, code(Exit::held));
  EXPECT_THAT(removal.errors, HasSubstr("only copy"));
}

TEST_F(ArchivedLog_R53, ReadTakesTimes) {
  pause_ms(1'300);
  const std::string between = "@" + std::to_string(std::time(nullptr));
  ASSERT_EQ(replicas_.append("later\n").exit, 0);
  EXPECT_EQ(replicas_({"read", "--since", between}).output, "later\n");
  EXPECT_TRUE(replicas_({"read", "--since", "2 days ago", "--until", between}).output == lines_);
  EXPECT_EQ(replicas_({"read", "--until", "2020-01-01"}).output, "");
  EXPECT_EQ(replicas_({"read", "--since", "1h", "--until", "2h"}).exit, code(Exit::usage));
  EXPECT_THAT(replicas_({"read", "--since", "soon"}).errors, HasSubstr("is no time: write"));
}

TEST_F(ArchivedLog_R53, BackupHasTheArchiveAndALaterOneLinksIt) {
  const fs::path first = replicas_.scratch() / "first";
  const fs::path second = replicas_.scratch() / "second";
  ASSERT_EQ(replicas_({"backup", "make", "--to", first}).exit, 0);
  const std::string more = some_lines(10'000, 2);
  ASSERT_EQ(replicas_.append(more).exit, 0);
  spoil(segments(first / "main/archive")[1]);
  EXPECT_EQ(run({"backup", "verify", "--from", first}).exit, code(Exit::damaged));
  const Outcome made = replicas_({"backup", "make", "--to", second, "--base", first});
  ASSERT_EQ(made.exit, 0) << made.errors;
  EXPECT_EQ(fs::hard_link_count(segments(second / "main/archive")[0]), 2U);
  EXPECT_EQ(fs::hard_link_count(segments(second / "main/archive")[1]), 1U);
  fs::remove_all(first);

  const fs::path restored = replicas_.scratch() / "restored";
  ASSERT_EQ(run({"restore", "--from", second, "--dir", restored}).exit, 0);
  ASSERT_EQ(run({"cluster", "start", "--dir", restored}).exit, 0);
  EXPECT_EQ(run({"append", "--dir", restored}, more).exit, 0);
  EXPECT_TRUE(run({"read", "--dir", restored}).output == lines_ + more + more);
  EXPECT_EQ(run({"cluster", "stop", "--dir", restored}).exit, 0);

  fs::remove(segments(second / "main/archive")[0]);
  EXPECT_EQ(run({"backup", "verify", "--from", second}).exit, code(Exit::damaged));
}

TEST_F(ArchivedLog_R53, RestoredEntriesKeepTheirTime) {
  const fs::path backup = replicas_.scratch() / "backup";
  const fs::path restored = replicas_.scratch() / "restored";
  const std::string more = some_lines(400'000, 2);
  write_file(replicas_.scratch() / "in", more);
  Background append({"append", "--dir", replicas_.directory()}, replicas_.scratch() / "in",
                    replicas_.scratch() / "out");
  pause_ms(200);
  ASSERT_EQ(replicas_({"backup", "make", "--to", backup}).exit, 0);
  append.signal(SIGKILL);
  ASSERT_EQ(run({"restore", "--from", backup, "--dir", restored}).exit, 0);
  pause_ms(1'200);
  const std::string started = "@" + std::to_string(std::time(nullptr));
  ASSERT_EQ(run({"cluster", "start", "--dir", restored}).exit, 0);
  EXPECT_EQ(run({"read", "--dir", restored, "--since", started}).output.size(), 0U);
  const std::string all = run({"read", "--dir", restored}).output;
  EXPECT_TRUE(all.starts_with(lines_) && more.starts_with(all.substr(lines_.size())));
  EXPECT_EQ(run({"cluster", "stop", "--dir", restored}).exit, 0);
}

TEST_F(ArchivedLog_R53, BackupWithoutTheArchiveSaysSoAndRestoresTheRing) {
  const fs::path backup = replicas_.scratch() / "backup";
  EXPECT_THAT(replicas_({"backup", "make", "--to", backup, "--without-archive"}).errors,
              HasSubstr("lacks the archive"));
  EXPECT_EQ(run({"backup", "verify", "--from", backup, "--strict"}).exit, code(Exit::missed));
  const fs::path restored = replicas_.scratch() / "restored";
  ASSERT_EQ(run({"restore", "--from", backup, "--dir", restored}).exit, 0);
  ASSERT_EQ(run({"cluster", "start", "--dir", restored}).exit, 0);
  const Outcome read = run({"read", "--dir", restored});
  EXPECT_EQ(read.exit, 0) << read.errors;
  EXPECT_TRUE(lines_.ends_with(read.output));
  EXPECT_EQ(run({"status", "--dir", restored, "--strict"}).exit, 0);
  EXPECT_EQ(run({"cluster", "stop", "--dir", restored}).exit, 0);
}

TEST(EnabledArchive_R53, AppendThatWaitsForAFullRingGoesOnAfterTheAdvisedCure) {
  const Replicas replicas({"--ring-bytes", "1MiB"});
  const std::string lines = some_lines(25'000);
  write_file(replicas.scratch() / "in", lines);
  Background append({"append", "--dir", replicas.directory(), "--timeout", "120"},
                    replicas.scratch() / "in", replicas.scratch() / "out");
  const std::string cure = "archive = \"archive/main\"";
  ASSERT_TRUE(eventually(
      [&] { return read_file(replicas.scratch() / "out.err").find(cure) != std::string::npos; }));
  EXPECT_THAT(replicas({"read", "--since", "1h"}).errors, HasSubstr("give it an archive"));
  for (int id = 1; id <= 3; ++id) {
    EXPECT_TRUE(append.runs());
    add_log_keys(replicas, id, cure);
    restart_replica(replicas, id);
  }
  EXPECT_EQ(append.wait(), 0);
  for (int id = 1; id <= 3; ++id)
    EXPECT_TRUE(replicas.read(id, {"--linearizable", "leader"}) == lines) << id;
}

TEST(LostArchives_R53, OneCureCoversAllLogs) {
  const Replicas replicas({"--ring-bytes", "1MiB", "--archive", "--logs", "one,two"});
  replicas.stop();
  const fs::path home = replicas.directory() / "replica-2";
  fs::remove_all(home / "archive");
  const Outcome refused = run({"node", "--config", (home / "node.toml").string()});
  const size_t cure = refused.errors.rfind(": rm ");
  ASSERT_NE(cure, std::string::npos) << refused.errors;
  ASSERT_EQ(run_other({"/bin/sh", "-c", refused.errors.substr(cure + 2)}).exit, 0);
  EXPECT_EQ(replicas({"cluster", "start"}).exit, 0);
}

TEST(FullArchive_R53, AppendNamesTheDiskAndGoesOnOnceItHasRoom) {
  const Replicas replicas({"--ring-bytes", "1MiB", "--archive"});
  replicas.stop();
  const SmallDisk disk(replicas.directory() / "replica-2/archive", "32m");
  if (!disk.mounted()) GTEST_SKIP() << "no right to mount";
  fs::remove(replicas.directory() / "replica-2/data/logs/main/has-archive");
  for (int id = 1; id <= 3; ++id) {
    const fs::path file = replicas.directory() / ("replica-" + std::to_string(id)) / "node.toml";
    std::string text = read_file(file);
    write_file(file, text.insert(text.find("absent = "), "absent = \"wait\"\n#"));
  }
  ASSERT_EQ(replicas({"cluster", "start"}).exit, 0);
  disk.fill();
  const std::string lines = some_lines(25'000);
  write_file(replicas.scratch() / "in", lines);
  Background append({"append", "--dir", replicas.directory(), "--timeout", "120"},
                    replicas.scratch() / "in", replicas.scratch() / "out");
  const auto errors = [&] { return read_file(replicas.scratch() / "out.err"); };
  ASSERT_TRUE(eventually([&] { return errors().find("append waits") != std::string::npos; }));
  EXPECT_THAT(errors(),
              testing::AllOf(HasSubstr("replica 2 says"), HasSubstr("archive/main is full")));
  EXPECT_NE(replicas({"status", "--strict"}).exit, 0);
  disk.empty();
  EXPECT_EQ(append.wait(), 0) << errors();
  EXPECT_TRUE(replicas.read(2, {"--linearizable", "leader"}) == lines);
  replicas.stop();
}

}  // namespace
}  // namespace caisson::test
