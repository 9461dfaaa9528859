// SPDX-License-Identifier: BSD-3-Clause
// `caisson bench cluster` with all hosts on this machine, joined by shared memory: everything but
// the adapters. scripts/guest/bench runs it on virtual machines.
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <unistd.h>

#include <filesystem>
#include <set>

#include "bench/hosts/bench_link.hpp"
#include "tests/support/dpdk_ports.hpp"
#include "tests/support/program.hpp"
#include "tools/shared/encoding.hpp"
#include "tools/shared/exit_codes.hpp"

namespace caisson::test {
namespace {

using ::testing::HasSubstr;
using tools::Exit;

class BenchCluster : public testing::Test {
 protected:
  static int first_port() { return 20'000 + getpid() % 1'000 * 10; }
  std::string hosts(const std::string& more = "",
                    const std::string& launcher = R"(["sh", "-c", "{command}"])") const {
    const auto file = scratch_.path() / "hosts.toml";
    std::string text = "launcher = " + launcher + "\nprogram = \"" + program() +
                       "\"\ndirectory = \"" + there().string() +
                       "\"\nfabric = \"shm\"\nport = " + std::to_string(first_port()) + "\n" + more;
    for (const char* name : {"one", "two", "three"}) {
      text += "[[host]]\nname = \"" + std::string(name) + "\"\naddress = \"127.0.0.1\"\n";
    }
    write_file(file, text);
    return file;
  }
  std::filesystem::path there() const {
    const auto path = scratch_.path() / "there";
    std::filesystem::create_directories(path);
    return path;
  }
  std::filesystem::path out() const { return scratch_.path() / "out"; }
  Outcome bench(const std::string& file, Arguments more = {}) const {
    Arguments all{"bench", "cluster", "--hosts", file, "--out", out(), "--json"};
    all.insert(all.end(), more.begin(), more.end());
    return run(all);
  }

  const Scratch scratch_;
};

TEST_F(BenchCluster, DpdkIsMeasuredBesideItsBareLoopAndUnderLoss) {
  if (const char* const why = why_no_dpdk()) GTEST_SKIP() << why;
  const std::string file = hosts();
  EXPECT_THAT(bench(file, {"--lose", "1"}).output, HasSubstr("--lose drops frames"));
  std::string text = read_file(file);
  text.replace(text.find("\"shm\""), 5, "\"dpdk\"");
  write_file(file, text);
  EXPECT_THAT(bench(file).output, HasSubstr("dpdk.ports"));
  text.erase(text.find("[[host]]"));
  for (int id = 1; id <= 3; ++id) {
    const DpdkOptions dpdk = dpdk_options(id, 3);
    text += "[[host]]\nname = \"127.0.0.1\"\n[host.dpdk]\nhuge_pages = false\naddress = \"" +
            dpdk.address + "\"\nports = " + Json(dpdk.ports).dump() + "\n";
  }
  write_file(file, text);
  const Outcome done =
      bench(file, {"--size", "4KiB", "--inflight", "16", "--seconds", "0.2", "--lose", "5"});
  ASSERT_EQ(done.exit, 0) << done.output << done.errors;
  const Json point = done.json()["points"][0];
  for (const char* load : {"caisson", "bare", "lossy"}) {
    EXPECT_GT(point[load]["per_s"], 0) << load;
    EXPECT_GT(point[load]["frames_per_s"], 2 * point[load].value("per_s", 0.0)) << load;
  }
  EXPECT_GT(done.json()["leaders"][0]["fabric"]["repeated"], 0);
  EXPECT_THAT(read_file(out() / "report.html"), HasSubstr("with 5 % of the frames lost"));
}

TEST_F(BenchCluster, MeasuresEveryPointAndDrawsThem) {
  const auto page = scratch_.path() / "page.html";
  const Outcome done = bench(
      hosts(), {"--size", "64,4KiB", "--inflight", "1,16", "--durability", "replicated,persisted",
                "--seconds", "0.2", "--ring-bytes", "4MiB", "--html", page});
  ASSERT_EQ(done.exit, 0) << done.output << done.errors;
  const Json result = done.json();
  ASSERT_EQ(result["points"].size(), 8u);
  for (size_t i = 0; i < 8; ++i) {
    const Json& point = result["points"][i];
    EXPECT_EQ(point["replicas"], 3);
    EXPECT_GT(point["caisson"]["p50_ns"], 0);
    EXPECT_GE(point["caisson"]["p99_ns"], point["caisson"]["p50_ns"]);
    EXPECT_GT(point["caisson"]["per_s"], 0);
    const auto file = out() / "replicas-3-any" / ("point-" + std::to_string(i) + ".u32");
    EXPECT_EQ(std::filesystem::file_size(file), 4 * point["caisson"]["samples"].get<uint64_t>());
  }
  EXPECT_EQ(result["leaders"].size(), 1u);
  ASSERT_EQ(result["perftest"].size(), 2u);
  EXPECT_THAT(result["perftest"][0]["why_not"].get<std::string>(), HasSubstr("shared memory"));
  EXPECT_EQ(Json::parse(read_file(out() / "result.json")), result);
  const std::string drawn = read_file(page);
  EXPECT_EQ(drawn, read_file(out() / "report.html"));
  EXPECT_THAT(drawn, HasSubstr("<polyline"));
  EXPECT_THAT(drawn, testing::Not(HasSubstr("http")));
  EXPECT_TRUE(std::filesystem::is_empty(there())) << "something was left on the hosts";
}

TEST_F(BenchCluster, SeveralLogsAreLedByAllHostsAndFailOver) {
  const Outcome done = bench(
      hosts(), {"--size", "64", "--inflight", "16", "--seconds", "0.2", "--ring-bytes", "4MiB",
                "--logs", "4", "--poller", "default", "--failover", "2", "--offered", "50"});
  ASSERT_EQ(done.exit, 0) << done.output << done.errors;
  Json result = done.json();
  std::multiset<std::string> leaders;
  for (const Json& log : result["spread"][0]["logs"]) leaders.insert(log.value("leader", ""));
  EXPECT_THAT(leaders, testing::ElementsAre("one", "one", "three", "two"));
  EXPECT_GT(result["spread"][0]["offered"][0]["p50_ns"], 0);
  EXPECT_GT(result["points"][0]["offered"][0]["p50_ns"], 0);
  EXPECT_TRUE(result["leaders"][0].contains("poller_core"));
  EXPECT_GE(result["failover"][0]["compared_entries"], 16);
  EXPECT_THAT(read_file(out() / "report.html"), HasSubstr("p99, 4 logs"));
  EXPECT_TRUE(std::filesystem::is_empty(there()));
}

TEST_F(BenchCluster, InterruptionLeavesNothingOnTheHosts) {
  const std::string interrupts =
      R"(["sh", "-c", "case $0 in *bench-lead*) sleep 1; kill $PPID; exec sleep 600; esac; exec sh -c \"$0\"", "{command}"])";
  const Arguments little{"--size", "64", "--inflight", "1", "--seconds", "0.2"};
  EXPECT_NE(bench(hosts("", interrupts), little).exit, 0);
  EXPECT_TRUE(std::filesystem::is_empty(there()));
  EXPECT_EQ(bench(hosts(), little).exit, 0) << "the ports are still taken";
}

TEST_F(BenchCluster, TakenPortIsNamedWithTheKeyThatMovesIt) {
  for (const int after_the_first : {0, 2}) {  // of the leader, and of a follower
    const auto taken =
        bench::BenchListener::start(static_cast<uint16_t>(first_port() + after_the_first), "", {});
    EXPECT_THAT(
        bench(hosts()).errors,
        testing::MatchesRegex("caisson: (one|two): [^{]* the key port of a file of hosts\n"));
  }
}

TEST_F(BenchCluster, FailureOfALaterRunKeepsTheFiguresSoFar) {
  const std::string fails =
      R"(["sh", "-c", "case $0 in *conductor*) exit 9; esac; exec sh -c \"$0\"", "{command}"])";
  const Outcome done = bench(hosts("", fails), {"--size", "64", "--inflight", "1", "--seconds",
                                                "0.2", "--logs", "2", "--ring-bytes", "4MiB"});
  EXPECT_EQ(done.exit, code(Exit::missed));
  EXPECT_EQ(done.json()["points"].size(), 1U);
  EXPECT_THAT(done.json().value("unfinished", ""), HasSubstr("exit code 9"));
}

TEST_F(BenchCluster, TrialsThatTheHostsCannotRunAreRefused) {
  EXPECT_THAT(bench(hosts(), {"--ring-bytes", "3MiB"}).errors, HasSubstr("--ring-bytes is no"));
  EXPECT_THAT(bench(hosts(), {"--batch", "128"}).errors, HasSubstr("nothing to measure"));
  EXPECT_THAT(bench(hosts(), {"--html", there() / "none/a.html"}).errors,
              HasSubstr("--html: make"));
  EXPECT_THAT(bench(hosts(), {"--failover", "1", "--replicas", "2"}).errors,
              HasSubstr("needs three"));
  EXPECT_THAT(
      bench(hosts("[[host]]\nname = \"a\"\ndevice = \"/dev/dax9.0\"\n"), {"--logs", "2"}).errors,
      HasSubstr("holds one log"));
  EXPECT_THAT(run({"bench", "qualify", "--hosts", hosts()}).errors, HasSubstr("checks RDMA"));
  EXPECT_THAT(run({"bench", "qualify", "--hosts", "127.0.0.1,127.0.0.2"}).errors,
              HasSubstr("name one of them twice"));
}

TEST_F(BenchCluster, AHostThatCannotBeUsedIsNamed) {
  const Outcome refused =
      bench(hosts("", R"(["sh", "-c", "echo {host} is off >&2; exit 7", "{command}"])"));
  EXPECT_EQ(refused.exit, code(Exit::io)) << refused.errors;
  EXPECT_THAT(refused.errors, HasSubstr("one is off"));
  EXPECT_THAT(refused.errors, HasSubstr("exit code 7"));
  const Outcome missing = bench(hosts("", R"(["no-such-launcher", "{host}", "{command}"])"));
  EXPECT_NE(missing.exit, 0);
  EXPECT_THAT(missing.errors, HasSubstr("no-such-launcher"));
}

TEST_F(BenchCluster, AHostsGreetingIsNotTakenForAnAnswer) {
  const Outcome done = bench(
      hosts("", R"(["sh", "-c", "echo Authorized use only; exec sh -c \"$0\"", "{command}"])"),
      {"--size", "64", "--inflight", "1", "--seconds", "0.2", "--ring-bytes", "4MiB"});
  ASSERT_EQ(done.exit, 0) << done.output << done.errors;
  EXPECT_EQ(done.json()["points"].size(), 1u);
}

TEST_F(BenchCluster, AFileOfHostsThatMakesNoSenseIsRefusedByLine) {
  const auto refused = [&](const std::string& file, const std::string& words) {
    const Outcome done = bench(file);
    EXPECT_NE(done.exit, 0);
    EXPECT_THAT(done.errors, HasSubstr(words));
  };
  refused(hosts("colour = \"blue\"\n"), "hosts.toml:6: colour: is no known key");
  refused(hosts("persistence = \"hopeful\"\n"), "use one of \"emulated\", \"real\"");
  refused(hosts("round_trip_us = 1\n"),
          "round_trip_us: 1 is not allowed: use a whole number from 100");
  refused(hosts("", R"(["ssh", "{host}"])"), "no word {command}");
  refused(hosts("", "\"ssh\""), "launcher: \"ssh\" is no list of words");
  refused(hosts("ib_write_bw = \"-D 8\"\n"), "is no list of words: use [\"-D\", \"8\"]");
  refused((scratch_.path() / "nowhere.toml").string(), "nowhere.toml");
  const auto empty = scratch_.path() / "empty.toml";
  write_file(empty, "fabric = \"shm\"\n");
  refused(empty, "write a [[host]]");
  write_file(empty, "directory = \"tmp\"\n");
  refused(empty, "write the whole path");
  write_file(empty, "directory = \"/tmp/$HOME\"\n");
  refused(empty, "mean something to a shell");
  write_file(empty, "[[host]]\nname = \"a;b\"\n");
  refused(empty, "empty.toml:1: host[0].address: is missing");
  write_file(empty, "[[host]]\nname = \"a\"\naddress = \"a;b\"\n");
  refused(empty, "empty.toml:3: host[0].address: has characters");
  write_file(empty, "fabric = \n");
  refused(empty, "empty.toml:1");
  write_file(empty, "[[|log]]\n");
  refused(empty, "empty.toml:1: not valid TOML");
  const Outcome few = bench(hosts(), {"--replicas", "5"});
  EXPECT_THAT(few.errors, HasSubstr("names 3 hosts"));
  const Outcome large = bench(hosts(), {"--size", "1GiB"});
  EXPECT_THAT(large.errors, HasSubstr("sixteenth"));
}

TEST(Base64, IsReadAsItWasWritten) {
  for (size_t n = 0; n < 100; ++n) {
    std::vector<std::byte> bytes(n);
    for (size_t i = 0; i < n; ++i) bytes[i] = static_cast<std::byte>(i * 37 + n);
    const auto back = tools::from_base64(tools::to_base64(bytes));
    ASSERT_TRUE(back) << n;
    EXPECT_EQ(*back, bytes);
  }
  for (const char* text : {"a", "ab", "abc", "ab!=", "====", "a==="}) {
    EXPECT_FALSE(tools::from_base64(text)) << text;
  }
}

}  // namespace
}  // namespace caisson::test
