// SPDX-License-Identifier: BSD-3-Clause
// R57 from the command line: real processes, with the certificates that `mirror init` makes.
#include <gmock/gmock.h>
#include <signal.h>

#include <regex>

#include "bench/costs/http_get.hpp"
#include "tests/support/must.hpp"
#include "tests/support/program.hpp"
#include "tools/shared/cluster.hpp"
#include "tools/shared/exit_codes.hpp"

namespace caisson::test {
namespace {

using ::testing::HasSubstr;
using tools::Exit;

class MirrorCommands_R57 : public testing::Test {
 protected:
  static constexpr int kMirrors = 3;

  void SetUp() override {
    Arguments init{"mirror",
                   "init",
                   "--out",
                   out,
                   "--json",
                   "--metrics-port",
                   std::to_string(first_port + kMirrors)};
    for (int i = 0; i < kMirrors; ++i)
      init.push_back("127.0.0.1:" + std::to_string(first_port + i));
    const Outcome made = replicas(init);
    ASSERT_EQ(made.exit, 0) << made.errors;
    homes = made.json()["mirrors"];
  }
  std::string file(size_t index) const {
    return homes[index]["directory"].get<std::string>() + "/mirror.toml";
  }
  void start(size_t index) {
    running[index] =
        std::make_unique<Background>(Arguments{"mirror", "run", "--config", file(index)}, "",
                                     out + "/output-" + std::to_string(index));
  }
  Outcome status_of(const std::string& config) const {
    return run({"mirror", "status", "--config", config, "--strict", "--json"});
  }
  void start_all() {
    for (size_t i = 0; i < kMirrors; ++i) start(i);
    ASSERT_TRUE(eventually([&] { return status_of(client).exit == 0; }))
        << status_of(client).output;
  }
  bench::HttpReply get(int index, const std::string& path) const {
    return bench::http_get(static_cast<uint16_t>(first_port + kMirrors + index), path)
        .value_or(bench::HttpReply{});
  }

  const Replicas replicas;
  const uint16_t first_port = must(tools::free_ports_in_a_row(2 * kMirrors));
  const std::string out = replicas.scratch() / "M";
  const std::string client = out + "/client/client.toml";
  Json homes;
  std::array<std::unique_ptr<Background>, kMirrors> running;
};

TEST_F(MirrorCommands_R57, AReaderFollowsThroughTheDeathOfMirrors) {
  ASSERT_NO_FATAL_FAILURE(start_all());
  const std::string seen = out + "/seen";
  const Background reader({"read", "--config", client, "--follow"}, "", seen);
  std::string all;
  for (uint32_t round = 0; round < 3; ++round) {
    const std::string lines = some_lines(2000, round + 1);
    ASSERT_EQ(replicas.append(lines).exit, 0);
    all += lines;
    ASSERT_TRUE(eventually([&] { return read_file(seen) == all; })) << round;
    if (round < 2) running[round].reset();
  }
  EXPECT_EQ(run({"read", "--config", file(2)}).output, all);
  EXPECT_EQ(run({"tail", "--config", client}).output, replicas({"tail"}).output);
  const Outcome some_dead = status_of(client);
  EXPECT_EQ(some_dead.exit, code(Exit::unreachable));
  EXPECT_EQ(some_dead.json()["mirrors"][0]["answers"], false);
  EXPECT_EQ(some_dead.json()["mirrors"][2]["logs"][0]["depth"], 1);
  running[2]->signal(SIGTERM);
  EXPECT_EQ(running[2]->wait(), 0);
}

TEST_F(MirrorCommands_R57, ReaderPassesOverAMirrorThatHasReachedNoSource) {
  ASSERT_EQ(replicas.append("one\n").exit, 0);
  start(1);
  ASSERT_TRUE(eventually([&] { return run({"read", "--config", file(1)}).output == "one\n"; }));
  const std::string nowhere = "127.0.0.1:" + std::to_string(first_port + 2);
  write_file(file(0), std::regex_replace(read_file(file(0)), std::regex(R"(sources = \[[^\]]*\])"),
                                         "sources = [\"" + nowhere + "\"]"));
  start(0);
  ASSERT_TRUE(
      eventually([&] { return status_of(client).output.find("no source") != std::string::npos; }));
  for (int attempt = 0; attempt < 5; ++attempt)
    EXPECT_EQ(run({"read", "--config", client}).output, "one\n");
}

TEST_F(MirrorCommands_R57, MirrorLeavesASourceThatWasRemoved) {
  ASSERT_NO_FATAL_FAILURE(start_all());
  const int leader = replicas.await_leader();
  for (const int follower : {leader % 3 + 1, (leader + 1) % 3 + 1})
    ASSERT_EQ(
        replicas({"member", "remove", "--fewer-voters", "--replica", std::to_string(follower)})
            .exit,
        0);
  pause_ms(1000);  // the leader still sends to a replica that has just left
  ASSERT_EQ(replicas.append("one\n").exit, 0);
  for (size_t i = 0; i < kMirrors; ++i)
    ASSERT_TRUE(eventually([&] {
      return run({"read", "--config", file(i)}).output == "one\n";
    })) << i;
}

TEST_F(MirrorCommands_R57, StatusAndMetricsShowEachLag) {
  ASSERT_NO_FATAL_FAILURE(start_all());
  const Json last = replicas.append(some_lines(100), {"--json"}).json()["last_position"];
  EXPECT_TRUE(eventually([&] {
    const Json mirrors = replicas.status()["logs"][0]["mirrors"];
    return mirrors.size() == kMirrors &&
           std::ranges::all_of(mirrors, [&](const Json& one) { return one["through"] >= last; });
  })) << replicas.status()["logs"];
  EXPECT_THAT(replicas({"status"}).output,
              HasSubstr("mirror " + homes[2]["name"].get<std::string>()));
  EXPECT_THAT(run({"mirror", "status", "--config", file(2)}).output, HasSubstr("lacks 0 entries"));
  EXPECT_EQ(get(2, "/ready").status, 200);
  const std::string metrics = get(2, "/metrics").body;
  EXPECT_THAT(metrics, testing::ContainsRegex("caisson_mirror_lag_entries[{][^}]*[}] 0"));
  const Outcome checked = run_other({"/usr/bin/env", "promtool", "check", "metrics"}, metrics);
  EXPECT_EQ(checked.exit, 0) << checked.output << checked.errors;
  replicas.stop();
  EXPECT_TRUE(eventually([&] { return get(2, "/ready").status == 503; }));
  EXPECT_EQ(get(2, "/live").status, 200);
}

TEST_F(MirrorCommands_R57, OnlyAMirrorsCertificateGetsTheRing) {
  const std::string name = homes[0]["name"];
  const std::string stem = homes[0]["directory"].get<std::string>() + "/mirror";
  const auto certify = [&](const std::string& as) {
    for (const char* end : {".crt", ".key"}) std::filesystem::remove(stem + end);
    return run({"cert", "make", "--authority", replicas.directory(), as, name, "--out", stem}).exit;
  };
  ASSERT_EQ(certify("--client"), 0);
  const Outcome refused = run({"mirror", "run", "--config", file(0)});
  EXPECT_NE(refused.exit, 0);
  EXPECT_THAT(refused.errors, HasSubstr("client " + name));
  EXPECT_EQ(run({"mirror", "run", "--config", file(0), "--check"}).exit, refused.exit);
  ASSERT_EQ(certify("--mirror"), 0);
  EXPECT_EQ(run({"mirror", "run", "--config", file(0), "--check"}).exit, 0);
}

TEST_F(MirrorCommands_R57, MistakesNameTheirCure) {
  const auto refused = [](const Outcome& outcome, const std::string& words) {
    EXPECT_NE(outcome.exit, 0);
    EXPECT_THAT(outcome.errors, HasSubstr(words));
  };
  const std::string other = replicas.scratch() / "N";
  refused(replicas({"mirror", "init", "--out", out, "a"}), "name a new directory");
  refused(replicas({"mirror", "init", "--out", other, "a", "a"}), "two mirrors");
  refused(replicas({"mirror", "init", "--out", other, "a", "--logs", "x"}), "there is no log 'x'");
  refused(replicas({"mirror", "init", "--out", other, "a", "--ring-bytes", "3MiB"}),
          "power of two");
  refused(replicas({"mirror", "init", "--out", other, "a", "--authority", out}), "--authority");
  EXPECT_FALSE(std::filesystem::exists(other));
  refused(run({"append", "--config", client}, "x\n"), "names mirrors");
  refused(run({"node", "--config", file(0)}), "the file of a mirror");
  refused(run({"mirror", "run", "--config", replicas.directory() / "replica-1/node.toml"}),
          "mirror init");
  refused(run({"read", "--config", client, "--replica", "1"}), "leave out --replica");
  ASSERT_NO_FATAL_FAILURE(start_all());
  refused(run({"mirror", "run", "--config", file(0)}), "in use");
  refused(run({"read", "--config", client, "--linearizable", "leader"}), "no linearizable reads");
}

}  // namespace
}  // namespace caisson::test
