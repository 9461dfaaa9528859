// SPDX-License-Identifier: BSD-3-Clause
// The status explains why replicas do not answer, and a full log names the replica that holds it.
// The commands that they advise work.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "caisson/caisson.hpp"
#include "tests/support/program.hpp"
#include "tools/shared/exit_codes.hpp"

namespace caisson::test {
namespace {

using ::testing::HasSubstr;
using tools::Exit;

// `text` from `word` on, up to the next of `ends`.
std::string part_of(const std::string& text, const std::string& word, const char* ends) {
  const size_t from = text.find(word);
  return from == std::string::npos ? "" : text.substr(from, text.find_first_of(ends, from) - from);
}

TEST(Status, AReplicaInAnApplicationRunsAndServesNoClients) {
  const Replicas replicas;
  const int id = replicas.follower();
  const std::string number = std::to_string(id);
  ASSERT_EQ(replicas({"cluster", "kill", "--replica", number, "--signal", "TERM"}).exit, 0);
  Result<std::unique_ptr<Engine>> engine;
  const std::string file = replicas.directory() / ("replica-" + number) / "node.toml";
  ASSERT_TRUE(eventually([&] { return (engine = Engine::open(file)).has_value(); }))
      << engine.error().message;
  const Json replica = replicas.status()["replicas"][static_cast<size_t>(id - 1)];
  EXPECT_EQ(replica["state"], "silent") << replica.dump(1);
  EXPECT_EQ(replica["pid"], getpid());
  EXPECT_THAT(replica["problem"].get<std::string>(), HasSubstr("runs embedded in an application"));
  engine->reset();
  EXPECT_EQ(replicas.status()["replicas"][static_cast<size_t>(id - 1)]["state"], "dead");
}

TEST(Status, IsAFailureWithoutALeaderIfThatIsAskedFor) {
  const Replicas replicas;
  EXPECT_EQ(replicas({"status", "--strict"}).exit, 0);
  for (const char* const replica : {"1", "2"}) {
    ASSERT_EQ(replicas({"cluster", "kill", "--replica", replica}).exit, 0);
  }
  EXPECT_TRUE(eventually([&] { return replicas({"status", "--strict"}).exit == 16; }));
  EXPECT_EQ(replicas({"status"}).exit, 0) << "a node answers";
}

TEST(Status, AFullLogNamesTheReplicaThatHoldsItAndWhatToDo) {
  const Replicas replicas({"--ring-bytes", "1MiB"});
  replicas.wait_for_absent_voters();
  ASSERT_EQ(replicas.append("one\n").exit, 0);
  const std::string number = std::to_string(replicas.follower());
  ASSERT_EQ(replicas({"cluster", "kill", "--replica", number, "--signal", "STOP"}).exit, 0);
  std::string lines;
  for (int i = 0; i < 20'000; ++i) lines += "a line that says nothing new, number " + number + "\n";
  const Outcome full = replicas({"append", "--timeout", "2"}, lines);
  EXPECT_NE(full.exit, 0);
  EXPECT_THAT(full.errors,
              HasSubstr("replica " + number + ", which does not answer, may still need"));
  const std::string remove = part_of(full.errors, "caisson member remove", ")");
  const std::string trim = part_of(full.errors, "caisson trim", ",;\n");
  ASSERT_NE(remove, "") << full.errors;
  ASSERT_NE(trim, "") << full.errors;
  const auto paste = [](const std::string& command) {
    const std::string arguments = command.substr(std::string("caisson").size());
    return run_other({"/bin/sh", "-c", "'" + program() + "'" + arguments});
  };
  const Outcome removed = paste(remove);
  EXPECT_EQ(removed.exit, 0) << remove << "\n" << removed.errors;
  Outcome trimmed;
  EXPECT_TRUE(eventually([&] { return (trimmed = paste(trim)).exit == 0; })) << trim << "\n"
                                                                             << trimmed.errors;
  EXPECT_EQ(replicas.append("and on\n").exit, 0);
}

}  // namespace
}  // namespace caisson::test
