// SPDX-License-Identifier: BSD-3-Clause
// R65, R66 after a takeover and a recovery: tokens keep growing, and `read` skips nothing.
#include <gmock/gmock.h>

#include "core/replication/term_jump.hpp"
#include "tests/support/program.hpp"
#include "tools/shared/exit_codes.hpp"

namespace caisson::test {
namespace {

using ::testing::HasSubstr;
using tools::Exit;

// The parameter is true for a takeover by the standby, and false for a recovery.
class SetBack : public testing::TestWithParam<bool> {
 protected:
  void SetUp() override {
    if (GetParam()) {
      ASSERT_EQ(replicas({"member", "add", "--replica", "4", "--standby"}).exit, 0);
    }
    kept = token_of("kept\n");
    ASSERT_TRUE(eventually([&] { return replicas.read(survivor) == "kept\n"; }));
    ASSERT_EQ(replicas({"cluster", "kill", "--replica", std::to_string(survivor)}).exit, 0);
    lost = token_of(some_lines(20) + "lost\n");
    // The survivor never hears of the last term.
    const int leader = replicas.await_leader();
    ASSERT_EQ(replicas({"leader", "transfer", "--to", std::to_string(leader % 2 + 1)}).exit, 0);
    last_term = Term{replicas.status()["logs"][0]["term"].get<uint64_t>()};
  }
  Token token_of(const std::string& lines) const {
    const Outcome appended = replicas.append(lines, {"--json"});
    if (appended.exit != 0) throw std::runtime_error(appended.errors);
    const Json said = appended.json();
    return {Term{said["terms"].back().get<uint64_t>()},
            Position{said["last_position"].get<uint64_t>()}};
  }
  void set_back() const {
    replicas.stop();
    Arguments command{"standby", "promote"};
    if (!GetParam()) {
      command = {"member", "recover"};
      for (const int id : {1, 2}) std::filesystem::remove_all(replicas.data(id));
    }
    command.insert(command.end(), {"--replica", std::to_string(survivor), "--i-accept-loss"});
    const Outcome done = replicas(command);
    ASSERT_EQ(done.exit, 0) << done.errors;
    ASSERT_EQ(replicas({"cluster", "start", "--replica", std::to_string(survivor)}).exit, 0);
  }
  Outcome read_after(Token token) const {
    return replicas(
        {"read", "--after",
         std::to_string(token.term.value) + ":" + std::to_string(token.position.value)});
  }

  const Replicas replicas{{"--spares", "1"}};
  const int survivor = GetParam() ? 4 : 3;
  Token kept, lost;
  Term last_term;
};

TEST_P(SetBack, ReaderOfLostEntriesFailsAndNewTokensAreHigher) {
  const auto output = replicas.scratch() / "followed";
  Background follower({"read", "--dir", replicas.directory(), "--follow"}, "", output);
  ASSERT_TRUE(eventually([&] { return read_file(output).ends_with("lost\n"); }));
  follower.signal(SIGSTOP);
  ASSERT_NO_FATAL_FAILURE(set_back());
  const Outcome shorter = read_after(lost);
  EXPECT_EQ(shorter.exit, code(Exit::set_back)) << shorter.errors;

  const std::string again = some_lines(50, 2);
  // Each election skips terms at random, so the survivor's own might pass `last_term` by chance.
  ASSERT_GT(token_of(again).term, Term{last_term.value + 4000 * replication::kTermStepMax});
  const Outcome regrown = read_after(lost);
  EXPECT_EQ(regrown.exit, code(Exit::set_back));
  EXPECT_EQ(regrown.output, "");
  EXPECT_THAT(regrown.errors, HasSubstr(std::to_string(lost.position.value)));
  EXPECT_EQ(read_after(kept).output, again);
  follower.signal(SIGCONT);
  ASSERT_TRUE(eventually([&] { return !follower.runs(); })) << read_file(output);
  EXPECT_EQ(follower.wait(), code(Exit::set_back));
}

INSTANTIATE_TEST_SUITE_P(By, SetBack, testing::Bool(),
                         [](const auto& with) { return with.param ? "Takeover" : "Recovery"; });

}  // namespace
}  // namespace caisson::test
