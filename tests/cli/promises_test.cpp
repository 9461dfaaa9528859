// SPDX-License-Identifier: BSD-3-Clause
// The promises to the operator (docs/operate/promises.md), on disks with archives.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <fstream>

#include "pmem/region_format.hpp"
#include "tests/cli/advice.hpp"
#include "tools/shared/exit_codes.hpp"

namespace caisson::test {
namespace {

namespace fs = std::filesystem;
using ::testing::HasSubstr;
using tools::Exit;

class Promises : public testing::Test {
 protected:
  Promises() {
    EXPECT_EQ(replicas_.append(lines_).exit, 0);
    await_archives(0);
  }
  void await_archives(size_t log) const {
    const auto tail =
        replicas_({"tail", "--json", "--log", log == 0 ? "main" : "map"}).json()["position"];
    EXPECT_TRUE(eventually([&] {
      const auto all = replicas_.status()["replicas"];
      return std::all_of(all.begin(), all.end(),
                         [&](auto one) { return one["logs"][log]["archive"]["through"] >= tail; });
    }));
  }
  fs::path home(int id) const { return replicas_.directory() / ("replica-" + std::to_string(id)); }
  fs::path region(int id) const { return home(id) / "data/logs/main/region"; }
  static void spoil_needle(const fs::path& file) {
    const size_t at = read_file(file).find("needle");
    ASSERT_NE(at, std::string::npos);
    std::fstream(file, std::ios::in | std::ios::out | std::ios::binary)
            .seekp(static_cast<std::streamoff>(at))
        << 'N';
  }
  // Stops the cluster. Only the archives of `keeping` have the first entries afterwards.
  void lose_the_past_but_for(std::initializer_list<int> keeping) const {
    ASSERT_EQ(replicas_.append(some_lines(20'000, 2)).exit, 0);
    replicas_.stop();
    for (int id = 1; id <= 3; ++id) {
      if (std::ranges::count(keeping, id) != 0) continue;
      fs::remove_all(home(id) / "archive/main");
      fs::remove(home(id) / "data/logs/main/has-archive");
    }
  }
  void start(int id) const {
    (void)replicas_({"cluster", "start", "--replica", std::to_string(id), "--timeout",
                     "1"});  // may find no leader
  }
  void expect_all_after_a_start() const {
    const Outcome started = replicas_({"cluster", "start"});
    EXPECT_EQ(started.exit, 0) << started.errors;
    EXPECT_TRUE(replicas_({"read"}).output == lines_);
  }

  const Replicas replicas_{{"--persistence", "disk", "--ring-bytes", "1MiB", "--logs", "main,map"}};
  std::string lines_ = some_lines(8'000);
};

TEST_F(Promises, RegionFilesThatAreCutShortAreWrittenAnew) {
  const auto bytes = fs::file_size(region(1));
  for (int id = 1; id <= 3; ++id) fs::resize_file(region(id), 0);
  // An ordinary flush may give a file its size back, too.
  for (int id = 1; id <= 3; ++id) {
    ASSERT_TRUE(eventually(
        [&] { return read_file(home(id) / "log").find("written anew") != std::string::npos; }));
    EXPECT_EQ(fs::file_size(region(id)), bytes);
  }
  replicas_.stop();
  expect_all_after_a_start();
}

// The ring of the other log is never trimmed, so the entry stays in it.
TEST_F(Promises, RegionFileIsScrubbed) {
  ASSERT_EQ(replicas_({"map", "put", "--log", "map", "needle", "1"}).exit, 0);
  const fs::path file = home(2) / "data/logs/map/region";
  ASSERT_EQ(replicas_({"map", "put", "--log", "map", "later", std::string(4000, 'x')}).exit, 0);
  ASSERT_TRUE(eventually([&] { return read_file(file).find("later") != std::string::npos; }));
  spoil_needle(file);
  EXPECT_TRUE(eventually([&] { return read_file(file).find("needle") != std::string::npos; }));
}

TEST_F(Promises, ManifestIsScrubbed) {
  const auto manifest = [&] { return read_file(region(2)).substr(pmem::kManifestAt, 64); };
  const std::string sound = manifest();
  std::fstream(region(2), std::ios::in | std::ios::out | std::ios::binary).seekp(pmem::kManifestAt)
      << "spoilt";
  EXPECT_TRUE(eventually([&] { return manifest() == sound; }));
}

TEST_F(Promises, EntryThatIsCorruptInAllRingsComesFromTheArchives) {
  ASSERT_EQ(replicas_({"map", "put", "--log", "map", "needle", "1"}).exit, 0);
  await_archives(1);
  replicas_.stop();
  for (int id = 1; id <= 3; ++id) spoil_needle(home(id) / "data/logs/map/region");
  expect_all_after_a_start();
  EXPECT_THAT(replicas_({"map", "list", "--log", "map"}).output, HasSubstr("needle"));
}

TEST_F(Promises, ArchiveAloneIsRestoredOntoDisks) {
  replicas_.stop();
  for (int id = 1; id <= 3; ++id) fs::remove_all(home(id) / "data/logs");
  EXPECT_THAT(run({"node", "--config", home(1) / "node.toml", "--create", "--no-start"}).errors,
              HasSubstr("--from-archive"));
  const fs::path backup = replicas_.scratch() / "backup", anew = replicas_.scratch() / "anew";
  const Outcome made = replicas_({"backup", "make", "--from-archive", "--to", backup});
  ASSERT_EQ(made.exit, 0) << made.errors;
  EXPECT_THAT(made.errors, HasSubstr("lacks the entries after"));
  ASSERT_EQ(run({"restore", "--from", backup, "--dir", anew, "--json"}).json()["persistence"],
            "disk");
  EXPECT_EQ(run({"cluster", "start", "--dir", anew}).exit, 0);
  EXPECT_TRUE(run({"read", "--dir", anew}).output == lines_);
  EXPECT_EQ(run({"cluster", "stop", "--dir", anew}).exit, 0);
}

TEST_F(Promises, MissingArchiveIsBegunAnewOnlyOnRequest) {
  replicas_.stop();
  fs::remove_all(home(3) / "archive");
  const Outcome refused = replicas_({"cluster", "start"});
  EXPECT_THAT(refused.errors, HasSubstr("mount its disk"));
  EXPECT_FALSE(fs::exists(home(3) / "archive"));
  for (const char* const log : {"main", "map"})
    fs::remove(home(3) / "data/logs" / log / "has-archive");
  expect_all_after_a_start();
  EXPECT_TRUE(replicas_.read(3, {"--linearizable", "leader"}) == lines_);
}

TEST_F(Promises, NoSlipLosesTheQuorum) {
  ASSERT_EQ(replicas_({"cluster", "kill", "--replica", "3"}).exit, 0);
  EXPECT_THAT(replicas_({"member", "recover", "--replica", "3", "--i-accept-loss"}).errors,
              HasSubstr("no quorum is lost"));
  EXPECT_THAT(
      replicas_({"member", "recover", "--replica", "3", "--i-accept-loss", "--accept-damage"})
          .errors,
      HasSubstr("no quorum is lost"));
  ASSERT_TRUE(eventually([&] {
    return replicas_({"member", "list", "--json"}).output.find(R"("suspected":true)") !=
           std::string::npos;
  }));
  ASSERT_THAT(replicas_({"member", "remove", "--replica", "2", "--timeout", "10"}).errors,
              HasSubstr("would stop the log"));
  EXPECT_EQ(replicas_.append("more\n").exit, 0);
}

TEST_F(Promises, RetentionOfOneVoterTrimsNothing) {
  replicas_.stop();
  std::string text = read_file(home(3) / "node.toml");
  write_file(home(3) / "node.toml",
             text.insert(text.find("[[log]]\n") + 8, "retention_bytes = \"1 MiB\"\n"));
  ASSERT_EQ(replicas_({"cluster", "start"}).exit, 0);
  ASSERT_EQ(replicas_({"leader", "transfer", "--to", "3"}).exit, 0);
  const std::string more = some_lines(20'000, 2);
  ASSERT_EQ(replicas_.append(more).exit, 0);
  EXPECT_THAT(replicas_({"status"}).output, HasSubstr("[retention_differs]"));
  EXPECT_TRUE(replicas_({"read"}).output == lines_ + more);
}

TEST_F(Promises, TrimDestroysAMapOnlyByForce) {
  const std::string version =
      replicas_({"map", "put", "--log", "map", "a", "1", "--json"}).json()["version"].dump();
  const Outcome refused = replicas_({"trim", "--log", "map", "--through", version});
  EXPECT_EQ(refused.exit, code(Exit::held));
  EXPECT_THAT(refused.errors, HasSubstr("--force"));
  EXPECT_TRUE(eventually([&] {
    return replicas_({"trim", "--log", "map", "--through", version, "--force"}).exit == 0;
  }));
  EXPECT_THAT(replicas_({"map", "list", "--log", "map"}).errors, HasSubstr("restore a backup"));
  EXPECT_FALSE(
      replicas_.status()["replicas"][static_cast<size_t>(replicas_.await_leader() - 1)]["logs"][1]
          .contains("owner"));
}

TEST_F(Promises, MapTrimsNoForeignEntryAndItsCureWorks) {
  const auto put = [&] {
    return replicas_({"map", "put", "--log", "map", "a", "1", "--timeout", "2"});
  };
  ASSERT_TRUE(eventually([&] { return put().exit == 0; }));
  const std::string stray =
      replicas_.append(some_lines(8'000) + "stray\n", {"--log", "map", "--json"})
          .json()["last_position"]
          .dump();
  ASSERT_TRUE(
      eventually([&] { return put().errors.find("--through " + stray) != std::string::npos; }));
  EXPECT_EQ(replicas_({"read", "--log", "map", "--from", stray, "--to", stray}).output, "stray\n");
  EXPECT_TRUE(eventually([&] {
    return replicas_({"trim", "--log", "map", "--through", stray}).exit == 0;
  }));
  EXPECT_TRUE(eventually([&] { return put().exit == 0; }));
}

TEST_F(Promises, BackupIsFlushedOnceItIsFilled) {
  const fs::path backup = replicas_.scratch() / "backup";
  const Outcome traced =
      run_other({"/usr/bin/strace", "-y", "-e", "trace=fsync,mmap", program(), "backup", "make",
                 "--dir", replicas_.directory(), "--to", backup});
  ASSERT_EQ(traced.exit, 0) << traced.errors;
  const std::string& calls = traced.errors;
  const size_t mapped = calls.rfind("PROT_WRITE, MAP_SHARED");
  ASSERT_NE(mapped, std::string::npos);
  EXPECT_THAT(calls.substr(mapped), HasSubstr("/main/backup>)"));
}

TEST_F(Promises, DamagedReplicaGivesNoBackupAndGoesOnAloneOnlyOnRequest) {
  for (const char* const key : {"early", "needle", "late"})
    ASSERT_EQ(replicas_({"map", "put", "--log", "map", key, "1"}).exit, 0);
  await_archives(1);
  replicas_.stop();
  for (int id = 2; id <= 3; ++id) fs::remove_all(home(id) / "data/logs");
  spoil_needle(home(1) / "data/logs/map/region");
  fs::remove_all(home(1) / "archive/map");
  fs::remove(home(1) / "data/logs/map/has-archive");
  start(1);
  ASSERT_TRUE(eventually(
      [&] { return replicas_({"status"}).output.find("[damaged]") != std::string::npos; }));
  replicas_.stop();
  EXPECT_THAT(
      replicas_({"backup", "make", "--replica", "1", "--to", replicas_.scratch() / "b"}).errors,
      HasSubstr("is damaged"));
  Arguments recover{"member", "recover", "--replica", "1", "--i-accept-loss"};
  EXPECT_THAT(replicas_(recover).errors, HasSubstr("--accept-damage"));
  recover.emplace_back("--accept-damage");
  ASSERT_EQ(replicas_(recover).errors, "");
  start(1);
  EXPECT_EQ(replicas_({"map", "list", "--log", "map"}).output, "early\t1\n");
  EXPECT_TRUE(replicas_({"read"}).output == lines_);
}

TEST_F(Promises, RecoveryNamesThePastThatTheSurvivorLacks) {
  lose_the_past_but_for({2, 3});
  for (int id = 2; id <= 3; ++id) fs::remove_all(home(id) / "data/logs");
  const Outcome done =
      replicas_({"member", "recover", "--replica", "1", "--i-accept-loss", "--json"});
  EXPECT_EQ(done.json()["logs"][0]["lacks"]["from"], 1) << done.output;
  EXPECT_TRUE(done.json()["logs"][1]["lacks"].is_null());
}

TEST_F(Promises, LastCopyOfThePastIsRemovedOnlyOnRequest) {
  lose_the_past_but_for({3});
  start(1);
  start(2);
  replicas_.await_leader();
  EXPECT_EQ(replicas_({"member", "remove", "--replica", "3"}).exit, code(Exit::held));
  EXPECT_EQ(replicas_({"member", "remove", "--replica", "3", "--i-accept-loss"}).exit, 0);
}

TEST(Promises_R68, ArchiveInMemoryIsRefusedForDisks) {
  const Scratch disk(true), memory;
  const fs::path files = disk.path() / "cluster";
  ASSERT_EQ(run({"cluster", "init", "--dir", files, "localhost", "--ring-bytes", "1MiB", "--data",
                 disk.path() / "data", "--archive", memory.path()})
                .exit,
            0);
  const Outcome made =
      run({"node", "--config", files / "node-1/node.toml", "--create", "--no-start"});
  EXPECT_NE(made.exit, 0);
  EXPECT_THAT(made.errors, HasSubstr("tmpfs"));
}

TEST_F(Promises, CorruptEntryIsNotTakenForTheEndOfAnArchive) {
  for (const char* const key : {"needle", "late"})
    ASSERT_EQ(replicas_({"map", "put", "--log", "map", key, "1"}).exit, 0);
  await_archives(1);
  replicas_.stop();
  spoil_needle(home(1) / "archive/map/00000000000000000001.segment");
  EXPECT_EQ(run({"log", "verify", home(1) / "archive/map"}).exit, code(Exit::damaged));
  const Arguments backup{"backup", "make", "--from-archive",         "--replica",
                         "1",      "--to", replicas_.scratch() / "b"};
  const std::string refusal = replicas_(backup).errors;
  ASSERT_THAT(refusal, HasSubstr("truncate"));
  EXPECT_EQ(follow(refusal.substr(refusal.find("truncate"))).exit, 0);
  EXPECT_EQ(replicas_(backup).exit, 0);
}

TEST_F(Promises, DamagedSurvivorKeepsWhatItsArchiveHas) {
  ASSERT_EQ(replicas_({"map", "put", "--log", "map", "needle", "1"}).exit, 0);
  await_archives(1);
  replicas_.stop();
  for (int id = 2; id <= 3; ++id) fs::remove_all(home(id) / "data/logs");
  spoil_needle(home(1) / "data/logs/map/region");
  ASSERT_EQ(replicas_({"member", "recover", "--replica", "1", "--i-accept-loss", "--accept-damage"})
                .errors,
            "");
  start(1);
  EXPECT_EQ(replicas_({"map", "list", "--log", "map"}).output, "needle\t1\n");
}

TEST_F(Promises, BackupOfAStaleReplicaIsMadeOnlyOnRequest) {
  ASSERT_EQ(replicas_({"cluster", "kill", "--replica", "3"}).exit, 0);
  ASSERT_EQ(replicas_.append("more\n").exit, 0);
  const fs::path backup = replicas_.scratch() / "b";
  Arguments make{"backup", "make", "--replica", "3", "--to", backup, "--timeout", "0.2"};
  const auto expect_refusal = [&] {
    const Outcome refused = replicas_(make);
    EXPECT_EQ(refused.exit, code(Exit::timed_out));
    EXPECT_THAT(refused.errors, testing::AllOf(HasSubstr("is behind"), HasSubstr("--allow-stale")));
    EXPECT_FALSE(fs::exists(backup));
  };
  expect_refusal();
  replicas_.stop();
  expect_refusal();  // the files of the other replicas show it now
  make.insert(make.end(), {"--allow-stale", "--json"});
  const Outcome made = replicas_(make);
  EXPECT_EQ(made.exit, 0);
  EXPECT_THAT(made.errors, HasSubstr("is behind"));
  EXPECT_EQ(made.json()["stale"][0], "main");
  EXPECT_EQ(run({"backup", "verify", "--from", backup, "--strict"}).exit, code(Exit::missed));
}

TEST_F(Promises, ReaderOutlastsTheRegionOfItsLeader) {
  const fs::path seen = replicas_.scratch() / "seen";
  const Background reader({"read", "--follow", "--dir", replicas_.directory()}, "", seen);
  ASSERT_TRUE(eventually([&] { return read_file(seen) == lines_; }));
  const int leader = replicas_.await_leader();
  fs::remove(region(leader));
  ASSERT_TRUE(eventually([&] { return replicas_.leader() != leader; }));
  ASSERT_EQ(replicas_.append("more\n").exit, 0);
  EXPECT_TRUE(eventually([&] { return read_file(seen) == lines_ + "more\n"; }));
  EXPECT_EQ(replicas_({"cluster", "kill", "--replica", std::to_string(leader)}).exit, 0);
}

TEST_F(Promises, ClientsGoOnWhenAPromiseHangsAtTheirLeader) {
  const fs::path hold = replicas_.scratch() / "hold";
  const auto library = fs::read_symlink("/proc/self/exe").replace_filename("libheld_flush.so");
  ASSERT_EQ(replicas_({"cluster", "kill", "--replica", "1"}).exit, 0);
  ASSERT_EQ(run_other({"/usr/bin/env", "LD_PRELOAD=" + library.string(),
                       "CAISSON_TEST_HOLD_FLUSHES=" + hold.string(), program(), "cluster", "start",
                       "--dir", replicas_.directory()})
                .exit,
            0);
  ASSERT_TRUE(eventually([&] { return replicas_({"leader", "transfer", "--to", "1"}).exit == 0; }));
  ASSERT_EQ(replicas_({"leader", "transfer", "--log", "map", "--to", "3"}).exit, 0);
  const fs::path seen = replicas_.scratch() / "seen";
  const Background reader({"read", "--follow", "--dir", replicas_.directory()}, "", seen);
  ASSERT_TRUE(eventually([&] { return read_file(seen) == lines_; }));
  pause_ms(1000);  // a leader with a flush under way would hand over
  write_file(hold, "");
  // The promise for the other log hangs.
  (void)replicas_({"leader", "transfer", "--log", "map", "--to", "2", "--timeout", "2"});
  EXPECT_EQ(replicas_({"append", "--timeout", std::to_string(patient(15U))}, "more\n").exit, 0);
  EXPECT_TRUE(eventually([&] { return read_file(seen) == lines_ + "more\n"; }, 10'000));
  fs::remove(hold);
}

TEST_F(Promises, StaleSurvivorGivesWayToOneThatAnswers) {
  ASSERT_EQ(replicas_({"cluster", "kill", "--replica", "3"}).exit, 0);
  ASSERT_EQ(replicas_.append(some_lines(20'000, 2)).exit, 0);  // it loses its vote
  ASSERT_EQ(replicas_({"cluster", "kill", "--replica", "2"}).exit, 0);
  EXPECT_TRUE(eventually([&] {
    return replicas_({"member", "recover", "--replica", "3", "--i-accept-loss"})
               .errors.find("replica 1 has committed") != std::string::npos;
  }));
}

}  // namespace
}  // namespace caisson::test
