// SPDX-License-Identifier: BSD-3-Clause
// A log knows how many voters it is meant to have, whether it has archives, and who owns it (R72).
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "tests/cli/advice.hpp"
#include "tools/shared/exit_codes.hpp"

namespace caisson::test {
namespace {

namespace fs = std::filesystem;
using ::testing::HasSubstr;
using tools::Exit;

bool status_says(const Replicas& replicas, const std::string& part) {
  return eventually([&] { return replicas({"status"}).output.contains(part); });
}

bool turns_green(const Replicas& replicas) {
  return eventually([&] { return replicas({"status", "--strict"}).exit == 0; });
}

TEST(VotersMeant_R72, SoundVoterLeavesOnlyIfEnoughAreLeftOrOnRequest) {
  const Replicas replicas({"--spares", "1"});
  ASSERT_EQ(replicas({"member", "add", "--replica", "4"}).exit, 0);
  ASSERT_EQ(replicas({"member", "remove", "--replica", "1"}).exit, 0) << "four become three";
  ASSERT_TRUE(turns_green(replicas));
  const Outcome refused = replicas({"member", "remove", "--replica", "2"});
  EXPECT_NE(refused.exit, 0);
  EXPECT_THAT(refused.errors, HasSubstr("meant to have 3 voters"));
  ASSERT_EQ(replicas({"member", "remove", "--replica", "2", "--fewer-voters"}).exit, 0);
  EXPECT_TRUE(turns_green(replicas));
  ASSERT_EQ(replicas({"member", "add", "--replica", "1"}).exit, 0);
  EXPECT_EQ(replicas({"member", "list", "--json"}).json()["logs"][0]["voters_meant"], 3);
}

TEST(VotersMeant_R72, LogThatHasLostAVoterIsAmberOverTrimsAndRestartsUntilThatIsAccepted) {
  const Replicas replicas;
  ASSERT_EQ(replicas({"cluster", "kill", "--replica", "3"}).exit, 0);
  replicas.await_leader();
  ASSERT_EQ(replicas({"member", "remove", "--replica", "3"}).exit, 0);
  const std::string last = replicas.append("one\n", {"--json"}).json()["last_position"].dump();
  ASSERT_TRUE(eventually([&] { return replicas({"trim", "--through", last}).exit == 0; }));
  replicas.stop();
  ASSERT_EQ(replicas({"cluster", "start"}).exit, 0);
  EXPECT_TRUE(status_says(replicas, "2 of the 3 voters"));
  EXPECT_NE(replicas({"status", "--strict"}).exit, 0);
  ASSERT_EQ(replicas({"member", "accept"}).exit, 0);
  EXPECT_TRUE(turns_green(replicas));
}

class ArchiveKey_R72 : public testing::Test {
 protected:
  ArchiveKey_R72() { EXPECT_EQ(replicas_.append(lines_).exit, 0); }
  fs::path file(int id) const {
    return replicas_.directory() / ("replica-" + std::to_string(id)) / "node.toml";
  }
  void stop_and_drop_the_key(int id) const {
    ASSERT_EQ(
        replicas_({"cluster", "kill", "--replica", std::to_string(id), "--signal", "TERM"}).exit,
        0);
    std::string text = read_file(file(id));
    write_file(file(id), text.insert(text.find("\narchive =") + 1, "#"));
  }
  void start_without_archive(int id) const {
    ASSERT_NO_FATAL_FAILURE(stop_and_drop_the_key(id));
    fs::remove(replicas_.data(id) / "logs/main/has-archive");
    ASSERT_EQ(replicas_({"cluster", "start", "--replica", std::to_string(id)}).exit, 0);
  }

  const Replicas replicas_{{"--ring-bytes", "1MiB", "--archive", "--spares", "1"}};
  const std::string lines_ = some_lines(15'000);
};

TEST_F(ArchiveKey_R72, NodeThatHasLostItDoesNotStart) {
  ASSERT_NO_FATAL_FAILURE(stop_and_drop_the_key(3));
  EXPECT_THAT(run({"node", "--config", file(3)}).errors, HasSubstr("add the key again"));
}

TEST_F(ArchiveKey_R72, VoterWithoutItIsNoCopyAndNoReadBeginsLateThere) {
  ASSERT_NO_FATAL_FAILURE(start_without_archive(3));
  EXPECT_TRUE(status_says(replicas_, "replica 3 has no archive"));
  EXPECT_EQ(replicas_.status()["health"]["logs"][0]["survives"], 0);
  for (const Arguments& words :
       {Arguments{"read", "--replica", "3"}, Arguments{"read", "--replica", "3", "--from", "5"}}) {
    const Outcome read = replicas_(words);
    EXPECT_EQ(read.exit, code(Exit::damaged));
    EXPECT_EQ(read.output, "");
    EXPECT_THAT(read.errors, HasSubstr("read another replica"));
  }
  EXPECT_TRUE(replicas_.read(1, {"--linearizable", "leader"}) == lines_);
}

TEST_F(ArchiveKey_R72, NodeWithoutItBecomesALearnerAtMost) {
  ASSERT_NO_FATAL_FAILURE(start_without_archive(4));
  for (const Arguments& admit : {Arguments{"member", "add", "--replica", "4"},
                                 Arguments{"member", "replace", "--replica", "3", "--by", "4"},
                                 Arguments{"member", "add", "--replica", "4", "--standby"}}) {
    const Outcome refused = replicas_(admit);
    EXPECT_NE(refused.exit, 0);
    EXPECT_THAT(refused.errors, HasSubstr("no copy of the log"));
  }
  EXPECT_EQ(replicas_({"member", "add", "--replica", "4", "--learner"}).exit, 0);
  EXPECT_TRUE(turns_green(replicas_));
}

}  // namespace
}  // namespace caisson::test
