// SPDX-License-Identifier: BSD-3-Clause
// One replica's data are put back from an older copy while another replica is down (P27), with real
// processes: what it acknowledged since must not be lost without a word.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "tests/support/program.hpp"
#include "tools/shared/exit_codes.hpp"

namespace caisson::test {
namespace {

using ::testing::HasSubstr;
using tools::Exit;
namespace fs = std::filesystem;

Json report_of(const Replicas& replicas, int replica) {
  return replicas.status()["replicas"][static_cast<size_t>(replica - 1)];
}

// The commands that a message advises, as they are pasted into a shell.
Outcome paste(const std::string& message, const std::string& from) {
  const size_t begin = message.find(from);
  if (begin == std::string::npos) return {-1, "", "no '" + from + "' in: " + message};
  return run_other(
      {"/bin/bash", "-ec", "caisson() { " + program() + " \"$@\"; }; " + message.substr(begin)});
}

class Rollback : public ::testing::Test {
 protected:
  fs::path marks(int replica) const { return replicas_.data(replica).string() + ".marks"; }
  void end(const std::string& replica) const {
    ASSERT_EQ(replicas_({"cluster", "kill", "--replica", replica, "--signal", "TERM"}).exit, 0);
    ASSERT_TRUE(
        eventually([&] { return report_of(replicas_, std::stoi(replica))["pid"].is_null(); }));
  }
  // Replica 3 is put back to a time before `precious`, which replica 2 holds, too; 2 is down.
  void put_back() const {
    ASSERT_EQ(replicas_.append("old\n").exit, 0);
    end("3");
    const auto copy = fs::copy_options::recursive;
    fs::copy(replicas_.data(3), replicas_.scratch() / "yesterday", copy);
    ASSERT_EQ(replicas_({"cluster", "start", "--replica", "3"}).exit, 0);
    end("1");
    ASSERT_EQ(replicas_.append("precious\n").exit, 0);
    replicas_.stop();
    fs::remove_all(replicas_.data(3));
    fs::rename(replicas_.scratch() / "yesterday", replicas_.data(3));
    (void)replicas_({"cluster", "start", "--replica", "1", "--timeout", "0"});
  }
  Outcome start(int replica) const {
    return replicas_({"cluster", "start", "--replica", std::to_string(replica), "--json"});
  }

  Replicas replicas_;
};

TEST_F(Rollback, AReplicaWhoseDataAreOlderThanItsMarkHasNoVote) {
  ASSERT_NO_FATAL_FAILURE(put_back());
  for (int attempt = 0; attempt < 2; ++attempt) {
    const Outcome refused = start(3);
    EXPECT_EQ(refused.exit, code(Exit::amnesia)) << refused.output;
    EXPECT_THAT(refused.output, HasSubstr("went back in time"));
  }
  const Outcome alone = run({"append", "--dir", replicas_.directory(), "--timeout", "1"}, "new\n");
  EXPECT_EQ(alone.exit, code(Exit::unreachable)) << alone.output << alone.errors;
  ASSERT_EQ(start(2).exit, 0);
  ASSERT_EQ(replicas_.append("new\n").exit, 0);
  EXPECT_EQ(replicas_.read(2), "old\nprecious\nnew\n");

  // As docs/operate/runbook.md says.
  fs::rename(replicas_.data(3), replicas_.scratch() / "older");
  ASSERT_EQ(replicas_({"cluster", "start", "--replica", "3", "--join"}).exit, 0);
  ASSERT_EQ(replicas_({"member", "replace", "--replica", "3", "--by", "3"}).exit, 0);
  EXPECT_TRUE(eventually([&] { return replicas_.read(3) == "old\nprecious\nnew\n"; }));
}

// Without a mark, as of an earlier version, or where the whole machine was put back, nobody who
// runs knows. The contradiction shows when the replica returns that remembers.
TEST_F(Rollback, EntriesThatOnlyOneReplicaHoldsAreAnErrorWithItsCure) {
  ASSERT_NO_FATAL_FAILURE(put_back());
  fs::remove_all(marks(3));
  ASSERT_EQ(start(3).exit, 0) << "what is not known is no amnesia";
  ASSERT_EQ(replicas_.append("new\n").exit, 0);

  const Outcome back = start(2);
  EXPECT_EQ(back.exit, code(Exit::damaged)) << back.output;
  EXPECT_THAT(back.output, HasSubstr("are only at replica 2"));
  ASSERT_TRUE(eventually([&] { return report_of(replicas_, 2)["state"] == "diverged"; }));
  const std::string problem = report_of(replicas_, 2)["problem"];
  for (const int id : {2, replicas_.await_leader()}) {
    const fs::path log = replicas_.data(id).parent_path() / "log";
    EXPECT_TRUE(eventually([&] {
      return read_file(log).find("replica 2 is the only one with") != std::string::npos;
    })) << read_file(log);
  }

  const fs::path saved = replicas_.scratch() / "saved";
  std::string save = problem.substr(0, problem.find("FILE;")) + saved.string();
  const Outcome read = paste(save, "caisson read");
  ASSERT_EQ(read.exit, 0) << read.errors << save;
  EXPECT_EQ(read_file(saved), std::string("\x08\0\0\0precious", 12));
  const Outcome cured = paste(problem, "caisson cluster kill");
  ASSERT_EQ(cured.exit, 0) << cured.errors << cured.output;
  EXPECT_TRUE(eventually([&] { return report_of(replicas_, 2)["state"] == "running"; }));
  ASSERT_EQ(replicas_.append(read_file(saved), {"--frame", "length32"}).exit, 0);
  EXPECT_TRUE(eventually([&] { return replicas_.read(2) == "old\nnew\nprecious\n"; }));
}

// A cluster that was stopped may be copied elsewhere, marks or not.
TEST_F(Rollback, AStoppedClusterMayBeCopiedWithItsMarksOrWithout) {
  ASSERT_EQ(replicas_.append("old\n").exit, 0);
  replicas_.stop();
  ASSERT_TRUE(fs::exists(marks(1) / "main"));
  fs::copy(replicas_.directory(), replicas_.scratch() / "copy", fs::copy_options::recursive);
  const std::string copy = (replicas_.scratch() / "copy").string();
  for (const bool marked : {true, false}) {
    if (!marked) fs::remove_all(copy + "/replica-1/data.marks");
    const Outcome started = run({"cluster", "start", "--dir", copy});
    EXPECT_EQ(started.exit, 0) << started.output << started.errors;
    EXPECT_EQ(run({"cluster", "stop", "--dir", copy}).exit, 0);
  }
}

}  // namespace
}  // namespace caisson::test
