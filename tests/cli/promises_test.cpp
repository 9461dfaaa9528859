// SPDX-License-Identifier: BSD-3-Clause
// The promises to the operator (docs/promises.md), on disks with archives.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <fstream>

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
  for (int id = 1; id <= 3; ++id)
    EXPECT_TRUE(eventually([&] { return fs::file_size(region(id)) == bytes; }));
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
  ASSERT_TRUE(eventually([&] {
    return replicas_({"member", "list", "--json"}).output.find(R"("suspected":true)") !=
           std::string::npos;
  }));
  EXPECT_THAT(replicas_({"member", "remove", "--replica", "2"}).errors,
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

}  // namespace
}  // namespace caisson::test
