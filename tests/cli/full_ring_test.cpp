// SPDX-License-Identifier: BSD-3-Clause
// `append` waits while the ring is full: it says so once, says what to do, and sleeps.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "tests/cli/advice.hpp"
#include "tests/client/relay.hpp"
#include "tools/shared/process.hpp"

namespace caisson::test {
namespace {

using ::testing::HasSubstr;
using ::testing::IsEmpty;

size_t count(const std::string& text, const std::string& part) {
  size_t found = 0;
  for (size_t at = text.find(part); at != std::string::npos; at = text.find(part, at + 1)) ++found;
  return found;
}

class FullRing : public testing::Test {
 protected:
  FullRing() { write_file(replicas_.scratch() / "in", some_lines(40'000)); }
  std::string errors() const { return read_file(replicas_.scratch() / "out.err"); }
  bool told() const { return errors().find("append waits: ") != std::string::npos; }

  const Replicas replicas_{{"--ring-bytes", "1MiB"}};
};

TEST_F(FullRing, AppendSaysOnceWhatItWaitsForAndGoesOnWhenThatIsDone) {
  EXPECT_THAT(replicas_.append("one\n").errors, IsEmpty()) << "nothing waits";
  Background append({"append", "--dir", replicas_.directory(), "--timeout", "120"},
                    replicas_.scratch() / "in", replicas_.scratch() / "out");
  ASSERT_TRUE(eventually([&] { return told(); })) << errors();
  const auto process = tools::identify(append.pid());
  ASSERT_TRUE(process);
  const double before = tools::cpu_seconds(*process);
  pause_ms(4'000);
  EXPECT_LT(tools::cpu_seconds(*process) - before, 0.4) << "it does not sleep";
  EXPECT_EQ(count(errors(), "caisson: "), 1u) << errors();

  const std::string trim = advised(errors(), "trim");
  EXPECT_TRUE(eventually([&] {
    if (!append.runs()) return true;
    // Each trim makes room for some more.
    const uint64_t last = replicas_({"tail", "--json"}).json()["position"];
    (void)follow(trim.substr(0, trim.find(" --through")) + " --through " + std::to_string(last));
    return false;
  })) << errors();
  EXPECT_EQ(append.wait(), 0) << errors();
  EXPECT_EQ(count(errors(), "append waits"), 1u) << errors();
}

TEST_F(FullRing, ReplicaThatHoldsTheLogIsNamed) {
  replicas_.wait_for_absent_voters();
  const std::string gone = std::to_string(replicas_.follower());
  ASSERT_EQ(replicas_({"cluster", "kill", "--replica", gone}).exit, 0);
  Background append({"append", "--dir", replicas_.directory(), "--timeout", "120"},
                    replicas_.scratch() / "in", replicas_.scratch() / "out");
  ASSERT_TRUE(eventually([&] { return told(); })) << errors();
  EXPECT_THAT(errors(), HasSubstr("replica " + gone + ", which does not answer, may still need"));
}

TEST_F(FullRing, NobodyIsAdvisedToRemoveABusyReplica) {
  const auto file = replicas_.directory() / "cluster.json";
  Json described = Json::parse(read_file(file));
  const auto busy = static_cast<size_t>(replicas_.follower());
  Json& port = described["replicas"][busy - 1]["port"];
  engine_test::Relay relay;
  relay.aim_at(port);
  relay.delay(1'050);
  port = relay.port();
  write_file(file, described.dump());
  Background append({"append", "--dir", replicas_.directory(), "--timeout", "120"},
                    replicas_.scratch() / "in", replicas_.scratch() / "out");
  ASSERT_TRUE(eventually([&] { return told(); })) << errors();
  EXPECT_THAT(errors(), HasSubstr("replica " + std::to_string(busy) + ", which is slow to answer"));
  EXPECT_EQ(count(errors(), "member remove"), 0u) << errors();
}

}  // namespace
}  // namespace caisson::test
