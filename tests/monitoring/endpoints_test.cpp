// SPDX-License-Identifier: BSD-3-Clause
// R59: the HTTP endpoints of real nodes, and the options that turn them on.
#include <fcntl.h>
#include <sys/resource.h>
#include <sys/stat.h>

#include <deque>

#include "base/files.hpp"
#include "bench/baselines/loopback_socket.hpp"
#include "tests/monitoring/scrape.hpp"
#include "tools/node/http_server.hpp"
#include "tools/shared/exit_codes.hpp"

namespace caisson::test {
namespace {

using ::testing::HasSubstr;
using ::testing::Not;
using tools::Exit;
namespace fs = std::filesystem;

void say_to(const bench::LoopbackSocket& socket, const std::string& text) {
  (void)send(socket.fd(), text.data(), text.size(), MSG_NOSIGNAL);
}

// Empty: the connection has ended.
std::string heard_from(const bench::LoopbackSocket& socket) {
  std::string text(4096, '\0');
  const ssize_t got = socket.await_bytes() ? recv(socket.fd(), text.data(), text.size(), 0) : 0;
  return text.substr(0, static_cast<size_t>(std::max<ssize_t>(got, 0)));
}

fs::path process_of(const Monitored& nodes) {
  return "/proc/" + nodes.replicas.status()["replicas"][0]["pid"].dump();
}

// Makes the files of one node, which does not run yet, and returns its configuration.
fs::path init_one(const Scratch& scratch, const Arguments& more) {
  Arguments init{"cluster",
                 "init",
                 "--dir",
                 scratch.path() / "d",
                 "--ring-bytes",
                 "1MiB",
                 "--persistence",
                 "emulated",
                 "127.0.0.1:" + std::to_string(must(tools::free_ports_in_a_row(1)))};
  init.insert(init.end(), more.begin(), more.end());
  EXPECT_EQ(run(init).exit, 0);
  return scratch.path() / "d/node-1/node.toml";
}

TEST(Endpoints_R59, NodeWithoutAQuorumIsLiveButNotReady) {
  const Monitored nodes;
  for (int id = 1; id <= 3; ++id) ASSERT_TRUE(nodes.becomes_ready(id));
  const bench::HttpReply scraped = get(nodes.port(1), "/metrics?ignored");
  EXPECT_THAT(scraped.head, HasSubstr("Content-Type: text/plain; version=0.0.4"));
  const Outcome checked = promtool({"check", "metrics"}, scraped.body);
  EXPECT_EQ(checked.exit, 0) << checked.output << checked.errors;
  EXPECT_GT(value_of(scraped.body, "caisson_certificate_remaining_seconds"), 30 * 86400);
  EXPECT_THAT(read_file(nodes.replicas.directory() / "replica-1/log"), Not(HasSubstr("metrics")));
  EXPECT_TRUE(eventually([&] { return value_of(nodes.scrape(1), "caisson_health_level") == 0; }));

  nodes.kill(2);
  nodes.kill(3);
  EXPECT_TRUE(eventually([&] { return get(nodes.port(1), "/ready").status == 503; }));
  EXPECT_THAT(get(nodes.port(1), "/ready").body, testing::ContainsRegex("not ready: .*log main"));
  EXPECT_EQ(get(nodes.port(1), "/live").status, 200);
  EXPECT_EQ(Json::parse(get(nodes.port(1), "/health").body)["level"], "red");
  EXPECT_TRUE(eventually([&] { return value_of(nodes.scrape(1), "caisson_health_level") == 2; }));
}

TEST(Endpoints_R59, NodeIsLiveButNotReadyWhileItsEngineOpens) {
  const Scratch scratch;
  const uint16_t port = must(tools::free_ports_in_a_row(1));
  const fs::path file = init_one(scratch, {"--metrics-port", std::to_string(port)});
  // The engine waits for a reader of its log file, just before it would scan its rings.
  const fs::path pipe = scratch.path() / "pipe";
  ASSERT_EQ(mkfifo(pipe.c_str(), 0600), 0);
  write_file(file, read_file(file) + "file = \"" + pipe.string() + "\"\n");
  Background node({"node", "--config", file, "--create"}, "", scratch.path() / "out");
  ASSERT_TRUE(eventually([&] { return get(port, "/live").status == 200; }));
  const bench::HttpReply early = get(port, "/ready");
  EXPECT_EQ(early.status, 503);
  EXPECT_EQ(early.body, "not ready: the node is starting\n");
  EXPECT_EQ(get(port, "/health").status, 503);
  const std::string text = get(port, "/metrics").body;
  EXPECT_EQ(value_of(text, "caisson_live"), 1);
  EXPECT_EQ(value_of(text, "caisson_ready"), 0);
  EXPECT_EQ(value_of(text, "caisson_health_level"), -1);

  const Descriptor reader(pipe, O_RDONLY | O_NONBLOCK);
  EXPECT_TRUE(eventually([&] { return get(port, "/ready").status == 200; }));
  node.signal(SIGTERM);
  EXPECT_EQ(node.wait(), 0);
}

TEST(Endpoints_R59, PortInUseIsRefusedBeforeAnythingIsMade) {
  const Scratch scratch;
  const bench::LoopbackSocket taken;
  const std::string port = std::to_string(taken.listen_anywhere());
  const fs::path file = init_one(scratch, {"--metrics-port", port});
  const Outcome refused = run({"node", "--config", file, "--create"});
  EXPECT_EQ(refused.exit, code(Exit::busy));
  EXPECT_THAT(refused.errors, HasSubstr("127.0.0.1:" + port));
  EXPECT_THAT(refused.errors, HasSubstr("change metrics.port"));
  EXPECT_FALSE(fs::exists(file.parent_path() / "data"));
  EXPECT_THAT(run({"node", "--config", file, "--check"}).output,
              HasSubstr("[metrics]\nlisten_host = \"127.0.0.1\"\nport = " + port));
}

TEST(Endpoints_R59, MetricsAreOffUnlessAskedFor) {
  const Scratch scratch;
  EXPECT_THAT(read_file(init_one(scratch, {})), Not(HasSubstr("[metrics]")));
  const Replicas plain({"--replicas", "1"});
  const Outcome late = plain({"cluster", "start", "--metrics-port", "9711"});
  EXPECT_EQ(late.exit, code(Exit::exists));
  EXPECT_THAT(late.errors, HasSubstr("node.toml' has no [metrics]"));
  const Outcome high =
      run({"cluster", "start", "--dir", scratch.path() / "e", "--metrics-port", "65534"});
  EXPECT_THAT(high.errors, HasSubstr("use at most 65533"));
}

TEST(Endpoints_R59, InitGivesNodesOfOneHostPortsInARow) {
  const Scratch scratch;
  ASSERT_EQ(run({"cluster", "init", "--dir", scratch.path(), "--metrics-port", "9711",
                 "--metrics-host", "::", "a:7001", "b", "a:7002"})
                .exit,
            0);
  for (const auto& [node, port] :
       {std::pair{"node-1", "9711"}, {"node-2", "9711"}, {"node-3", "9712"}}) {
    EXPECT_THAT(read_file(scratch.path() / node / "node.toml"),
                HasSubstr(std::string("[metrics]\nlisten_host = \"::\"\nport = ") + port));
  }
}

TEST(Endpoints_R59, OtherRequestsAreRefusedAndAConnectionServesMany) {
  const Monitored nodes(1);
  EXPECT_EQ(get(nodes.port(1), "/").status, 404);
  const auto answer_to = [&](const std::string& request) {
    const bench::LoopbackSocket socket;
    EXPECT_TRUE(socket.connect_to(nodes.port(1)));
    say_to(socket, request);
    return heard_from(socket);
  };
  EXPECT_THAT(answer_to("POST /live HTTP/1.1\r\nHost: a\r\n\r\n"), HasSubstr(" 405 "));
  EXPECT_THAT(answer_to("no request\r\n\r\n"), Not(HasSubstr(" 200 ")));
  const bench::LoopbackSocket kept;
  ASSERT_TRUE(kept.connect_to(nodes.port(1)));
  for (int i = 0; i < 2; ++i) {
    say_to(kept, "HEAD /live HTTP/1.1\r\nHost: a\r\n\r\n");
    EXPECT_THAT(heard_from(kept), HasSubstr(" 200 "));
  }
}

TEST(Endpoints_R59, IdleAndSlowClientsKeepNoProbeOutAndTakeFewDescriptors) {
  const Monitored nodes(1);
  const fs::path descriptors = process_of(nodes) / "fd";
  const auto open_files = [&] { return std::distance(fs::directory_iterator(descriptors), {}); };
  const auto before = open_files();
  std::string never_read;
  for (int i = 0; i < 100; ++i) never_read += "GET /metrics HTTP/1.1\r\nHost: a\r\n\r\n";
  const std::array<std::string, 3> says{"", "GET /metr", never_read};
  std::deque<bench::LoopbackSocket> clients;
  for (size_t i = 0; i < 200; ++i) {
    ASSERT_TRUE(clients.emplace_back().connect_to(nodes.port(1)));
    say_to(clients.back(), says[i % says.size()]);
  }
  const uint64_t asked_ms = now_ms();
  EXPECT_EQ(get(nodes.port(1), "/live").status, 200);
  EXPECT_LT(now_ms() - asked_ms, 5000u);
  EXPECT_TRUE(
      eventually([&] { return open_files() <= before + tools::HttpServer::kConnectionsKept; }));
  EXPECT_EQ(nodes.replicas.append("one\n").exit, 0);
}

TEST(Endpoints_R59, ServerIsOneThreadThatSleepsWhileNoClientAsks) {
  const Monitored nodes(1);
  ASSERT_EQ(get(nodes.port(1), "/live").status, 200);
  std::vector<fs::path> threads;
  for (const auto& task : fs::directory_iterator(process_of(nodes) / "task")) {
    if (read_file(task.path() / "comm").starts_with("MHD")) threads.push_back(task.path());
  }
  ASSERT_EQ(threads.size(), 1u);
  const auto switches = [&] {
    const std::string status = read_file(threads[0] / "status");
    return status.substr(status.find("voluntary_ctxt_switches"));
  };
  pause_ms(100);
  const std::string before = switches();
  pause_ms(1100);
  EXPECT_EQ(switches(), before);
}

TEST(Endpoints_R59, AbsoluteTargetIsServedOnceADescriptorIsFreeAndNothingSpins) {
  const uint16_t port = must(tools::free_ports_in_a_row(1));
  const auto server = must(tools::HttpServer::start({"127.0.0.1", port}, [](std::string_view path) {
    return tools::HttpAnswer{path == "/live" ? 200U : 404U, ""};
  }));
  const bench::LoopbackSocket scraper;
  rlimit usual{};
  ASSERT_EQ(getrlimit(RLIMIT_NOFILE, &usual), 0);
  const rlimit none{3, usual.rlim_max};
  ASSERT_EQ(setrlimit(RLIMIT_NOFILE, &none), 0);
  EXPECT_TRUE(scraper.connect_to(port));
  const std::clock_t before = std::clock();
  pause_ms(500);
  EXPECT_LT(std::clock() - before, CLOCKS_PER_SEC / 20);
  ASSERT_EQ(setrlimit(RLIMIT_NOFILE, &usual), 0);
  say_to(scraper, "GET http://node:9/live?x HTTP/1.1\r\nHost: node\r\n\r\n");
  EXPECT_THAT(heard_from(scraper), HasSubstr("200 OK"));
}

}  // namespace
}  // namespace caisson::test
