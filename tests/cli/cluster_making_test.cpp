// SPDX-License-Identifier: BSD-3-Clause
// A cluster is made by a command that may be interrupted, and by processes that leave the directory
// of that command alone.
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <signal.h>

#include <thread>

#include "tests/support/program.hpp"
#include "tools/shared/exit_codes.hpp"

namespace caisson::test {
namespace {

namespace fs = std::filesystem;
using ::testing::HasSubstr;
using tools::Exit;

class ClusterMaking : public testing::Test {
 protected:
  ~ClusterMaking() override { (void)on({"cluster", "stop"}); }
  Outcome on(Arguments arguments, const std::string& input = "") const {
    arguments.insert(arguments.end(), {"--dir", directory_.string()});
    return run(arguments, input);
  }

  const Scratch scratch_;
  const fs::path directory_ = scratch_.path() / "cluster";
};

TEST_F(ClusterMaking, InterruptedAtAnyPointItIsBegunAgain) {
  int cut_short = 0;
  for (const auto& [part, signal] :
       {std::pair{"making", SIGTERM}, {"client.crt", SIGKILL}, {"replica-2", SIGKILL}}) {
    SCOPED_TRACE(part);
    Background start({"cluster", "start", "--dir", directory_.string(), "--ring-bytes", "1MiB"}, "",
                     scratch_.path() / "out");
    while (start.runs() && !fs::exists(directory_ / part)) std::this_thread::yield();
    start.signal(signal);
    (void)start.wait();
    cut_short += fs::exists(directory_ / "cluster.json") ? 0 : 1;
    const Outcome again = on({"cluster", "start", "--ring-bytes", "1MiB"});
    ASSERT_EQ(again.exit, 0) << again.errors;
    EXPECT_FALSE(fs::exists(directory_ / "making"));
    ASSERT_EQ(on({"cluster", "stop"}).exit, 0);
    fs::remove_all(directory_);
  }
  EXPECT_GT(cut_short, 0) << "every signal came after the cluster had been made";
}

// The list of what was being made says nothing about replicas that have run since.
TEST_F(ClusterMaking, ReplicasThatHaveRunAreNeverRemoved) {
  ASSERT_EQ(on({"cluster", "start", "--ring-bytes", "1MiB"}).exit, 0);
  ASSERT_EQ(on({"append"}, "kept\n").exit, 0);
  ASSERT_EQ(on({"cluster", "stop"}).exit, 0);
  const std::string description = read_file(directory_ / "cluster.json");
  fs::remove(directory_ / "cluster.json");
  write_file(directory_ / "making", "authority.crt\nreplica-1\nreplica-2\nreplica-3\n../x\n");
  const Outcome refused = on({"cluster", "start"});
  EXPECT_EQ(refused.exit, static_cast<int>(Exit::exists)) << refused.errors;
  EXPECT_THAT(refused.errors, HasSubstr("restore that file"));
  write_file(directory_ / "cluster.json", description);
  EXPECT_EQ(on({"cluster", "start"}).exit, 0);
  EXPECT_EQ(on({"read"}).output, "kept\n");
}

TEST_F(ClusterMaking, NodesWorkInDirectoriesOfTheirOwn) {
  const Outcome started = on({"cluster", "start", "--ring-bytes", "1MiB", "--json"});
  ASSERT_EQ(started.exit, 0) << started.output;
  const Json result = started.json();
  ASSERT_FALSE(result["replicas"].empty());
  for (const Json& replica : result["replicas"]) {
    const std::string process = std::to_string(replica["pid"].get<int>());
    EXPECT_EQ(fs::read_symlink("/proc/" + process + "/cwd"),
              directory_ / ("replica-" + std::to_string(replica["id"].get<int>())));
  }
}

}  // namespace
}  // namespace caisson::test
