// SPDX-License-Identifier: BSD-3-Clause
// CAISSON_DIR, CAISSON_CONFIG and CAISSON_LOG.
#include <gmock/gmock.h>

#include "tests/support/program.hpp"
#include "tools/shared/exit_codes.hpp"

namespace caisson::test {
namespace {

class Variables : public testing::Test {
 protected:
  static Outcome with(Arguments line, const Arguments& words, const std::string& input = "") {
    line.insert(line.begin(), "/usr/bin/env");
    line.push_back(program());
    line.insert(line.end(), words.begin(), words.end());
    return run_other(line, input);
  }

  const Replicas replicas{Arguments{"--logs", "main,other"}};
  const std::string home = replicas.directory();
  const std::string dir = "CAISSON_DIR=" + home;
  const std::string config = "CAISSON_CONFIG=" + home + "/client.toml";
  const std::string log = "CAISSON_LOG=other";
  const int usage = code(tools::Exit::usage);
};

TEST_F(Variables, NameClusterAndLogUnlessOptionsDo) {
  ASSERT_EQ(with({dir, log}, {"append"}, "a\n").exit, 0);
  EXPECT_EQ(with({config, log, "CAISSON_DIR="}, {"read"}).output, "a\n");
  EXPECT_EQ(with({dir, "CAISSON_LOG=main"}, {"read", "--log", "other"}).output, "a\n");
  EXPECT_EQ(with({"CAISSON_CONFIG=/nowhere", log}, {"read", "--dir", home}).output, "a\n");
  EXPECT_EQ(with({"CAISSON_DIR=/nowhere"}, {"read", "--config", home + "/client.toml"}).exit, 0);
  EXPECT_EQ(with({dir, log}, {"member", "list", "--json"}).json()["logs"].size(), 2U);
  EXPECT_EQ(with({dir}, {"cluster", "stop"}).exit, 0);
}

TEST_F(Variables, ChooseNothingInDoubtOrForADeletion) {
  EXPECT_EQ(with({dir, config}, {"read"}).exit, usage);
  EXPECT_EQ(with({dir}, {"read", "--config", ""}).exit, usage);
  EXPECT_EQ(with({config}, {"cluster", "stop"}).exit, usage);
  EXPECT_EQ(with({dir}, {"cluster", "init", "a"}).exit, usage);
  EXPECT_EQ(with({dir}, {"member", "recover", "--replica", "1", "--i-accept-loss"}).exit,
            code(tools::Exit::configuration));
  EXPECT_EQ(with({dir}, {"salvage", "discard", "--replica", "1", "--all"}).exit, usage);
  EXPECT_EQ(with({dir}, {"trim", "--through", "1"}).exit, usage);
  EXPECT_EQ(with({log}, {"trim", "--dir", home, "--through", "1"}).exit, usage);
  EXPECT_EQ(with({log}, {"trim", "--dir", home, "--log", "main", "--through", "1"}).exit, 0);
}

}  // namespace
}  // namespace caisson::test
