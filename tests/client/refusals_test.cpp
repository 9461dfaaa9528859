// SPDX-License-Identifier: BSD-3-Clause
// A client that cannot connect, or lacks a right, learns why.
#include "core/config/client_config.hpp"
#include "tests/client/served_cluster.hpp"

namespace caisson::engine_test {
namespace {

TEST(ClientErrors, EachMistakeHasItsCodeAndItsCure) {
  ServedCluster cluster({.replicas = 1});
  ServedCluster other({.replicas = 1,
                       .adjust = [](EngineOptions& options) { options.server.enabled = false; },
                       .uuid = {1}});
  const auto connect = [&](const std::function<void(ClientOptions&)>& spoil) {
    ClientOptions options = cluster.client_options();
    options.timeout_ns = 2 * kSecondNs;
    spoil(options);
    return Client::connect(options);
  };
  const links::Validity ended{std::chrono::hours(-2), std::chrono::hours(-1)};
  expect_error(connect([](auto& o) { o.addresses = {"127.0.0.1"}; }), Code::invalid, "host:port");
  expect_error(
      connect([](auto& o) { o.addresses = {"127.0.0.1:" + std::to_string(free_ports(1)[0])}; }),
      Code::no_quorum, "check the address");
  expect_error(connect([](auto& o) { o.tls.key_file += "x"; }), Code::not_found, "alice.keyx");
  expect_error(connect([](auto& o) { o.cluster[0] = 9; }), Code::wrong_cluster, "cluster.uuid");
  expect_error(connect([&](auto& o) { o.tls = other.client_options().tls; }), Code::wrong_cluster,
               "check tls.ca");
  expect_error(connect([&](auto& o) { o.tls = cluster.client_options("old", ended).tls; }),
               Code::denied, "caisson cert renew");
  expect_error(Client::connect(other.client_options()), Code::denied, "server.enabled");
  expect_error(other.log(1).appender({.forward = true}), Code::denied, "server.enabled");
  expect_error(must(connect([](auto&) {}))->open_log("mian"), Code::not_found,
               "this cluster has: main");
  Log& log = cluster.connect();
  expect_error(log.hold(Position{0}), Code::unsupported, "Engine::open");
  expect_error(log.subscribe(Position{0}, {.speculative = true}), Code::unsupported,
               "Engine::open");
}

TEST(ClientErrors, NewConnectionsUseAReplacedCertificateUnlessItIsFaulty) {
  ServedCluster cluster({.replicas = 1, .adjust = [](EngineOptions& options) {
                           options.logs[0].rights.operators = {"bob"};
                         }});
  const TlsOptions alice = cluster.client_options("alice").tls;
  const TlsOptions bob = cluster.client_options("bob").tls;
  const auto client = must(Client::connect(cluster.client_options("alice")));
  std::filesystem::copy_file(bob.key_file, alice.key_file,
                             std::filesystem::copy_options::overwrite_existing);
  expect_error(client->open_log("main"), Code::denied, "client alice");
  std::filesystem::copy_file(bob.certificate_file, alice.certificate_file,
                             std::filesystem::copy_options::overwrite_existing);
  EXPECT_TRUE(client->open_log("main"));
}

TEST(ClientErrors, FileIsReadHoweverItWasSavedAndMistakesNameTheirLine) {
  const std::string tls = "[tls]\r\nca = 'a'\r\ncertificate = 'b'\r\nkey = '/c'";
  const auto read = must(config::parse_client_config(
      "\xef\xbb\xbf[client]\r\naddresses = ['[::1]:7', 'db-1:65535']\r\ntimeout_ms = 5\r\n" + tls,
      "f", "/base"));
  EXPECT_EQ(read.timeout_ns, 5'000'000U);
  EXPECT_EQ(read.tls.ca_file, "/base/a");
  EXPECT_EQ(config::parse_address(read.addresses[0]), (config::NodeAddress{"::1", 7}));
  for (const std::string address : {"::1:7", "a:0", "a:65536", ":7", "tcp://a:7", "a :7", "a:7x"}) {
    expect_error(
        config::parse_client_config("[client]\naddresses = ['" + address + "']\n" + tls, "f"),
        Code::invalid, "f:2");
  }
  expect_error(config::parse_client_config("[client]\nadresses = ['a:7']\n" + tls, "f"),
               Code::invalid, "adresses");
  expect_error(
      config::parse_client_config("[client]\naddresses = ['a:7']\n[tls]\nenabled = false", "f"),
      Code::invalid, "cluster.uuid");
  expect_error(config::parse_config("[client]\naddresses = ['a:7']\n" + tls, "f"), Code::invalid,
               "the file of a client");
}

TEST(Rights, ClientMayDoOnlyWhatItsLogGrantsIt) {
  ServedCluster cluster({.logs = {"main", "open", "public"}, .adjust = [](EngineOptions& options) {
                           options.logs[0].rights = {{"reader"}, {"writer"}, {"admin"}};
                           options.logs[2].rights.readers = {"*"};
                         }});
  const auto written = must(config::parse_config(config::to_toml(cluster.options(1)), "f"));
  EXPECT_TRUE(written.server.enabled &&
              written.logs[0].rights == cluster.options(1).logs[0].rights);
  const auto allowed = [&](Log& log) {
    std::string what;
    const auto note = [&](char letter, Code code) { what += code == Code::denied ? '-' : letter; };
    const auto appender = log.appender();
    std::vector<std::byte> payload;
    note('r', log.read(Position{1}, payload));
    note('a', appender ? (*appender)->append(bytes_of("x")).code : appender.error().code);
    note('t', log.trim(Position{1}));
    note('m', log.change_members({}, kPatienceNs));
    note('h', log.hand_over(replica(9), kPatienceNs));
    return what;
  };
  EXPECT_EQ(allowed(cluster.connect("reader")), "r----");
  EXPECT_EQ(allowed(cluster.connect("writer")), "-a---");
  EXPECT_EQ(allowed(cluster.connect("admin")), "ratmh");
  expect_error(cluster.connect("writer").subscribe(Position{0}), Code::denied,
               "client writer may not read log 'main': add it to readers");
  // The name of a node is not its certificate.
  const auto stranger = must(Client::connect(cluster.client_options("node-1")));
  expect_error(stranger->open_log("main"), Code::denied, "may not use log 'main'");
  EXPECT_EQ(allowed(*must(stranger->open_log("open"))), "ratmh");
  EXPECT_EQ(allowed(*must(stranger->open_log("public"))), "r----");
  EXPECT_EQ(
      allowed(*must(
          must(Client::connect(config::client_beside(cluster.options(2))))->open_log("main"))),
      "ratmh");
}

TEST(Rights, RefusalOfAMajorityOrOfTheLeaderIsBelieved) {
  for (const bool of_all : {true, false}) {
    SCOPED_TRACE(of_all ? "two nodes refuse, and one is down" : "only the leader refuses");
    const auto withdrawn = std::make_shared<bool>(false);
    ServedCluster cluster({.adjust = [=](EngineOptions& options) {
      if (*withdrawn && (of_all || options.replica == replica(1)))
        options.logs[0].rights.operators = {"bob"};
    }});
    const auto appender = must(cluster.connect().appender());
    *withdrawn = true;
    for (int id = 1; id <= (of_all ? 3 : 1); ++id) cluster.close(id);
    for (int id = 1; id <= (of_all ? 2 : 1); ++id) cluster.open(id);
    ASSERT_TRUE(cluster.until([&] {
      const int leader = cluster.leader();
      if (!of_all && leader != 1) (void)cluster.log(leader).hand_over(replica(1), kSecondNs);
      return of_all || leader == 1;
    }));
    // An append that a former leader has got stays in doubt.
    const Code code = appender->append(bytes_of("x"), {.timeout_ns = 20 * kSecondNs}).code;
    EXPECT_THAT(code, testing::AnyOf(Code::denied, Code::not_leader));
    EXPECT_THAT(appender->explain(code), HasSubstr("client alice may not use log 'main'"));
  }
}

TEST(Rights, ReaderCannotFillTheRingWithReadPoints) {
  ServedCluster cluster({.replicas = 1, .adjust = [](EngineOptions& options) {
                           options.logs[0].rights = {{"reader"}, {"writer"}, {}};
                         }});
  const auto growth = [&](Log& log) {
    const Position before = cluster.log(1).tail();
    for (int i = 0; i < 20; ++i)
      EXPECT_GE(must(log.read_point(ReadPath::log, kPatienceNs)), before);
    return cluster.log(1).tail().value - before.value;
  };
  EXPECT_GE(growth(cluster.connect("writer")), 20U);
  // With an archive, one time mark follows the entries of the writer.
  EXPECT_LE(growth(cluster.connect("reader")), cluster.shape().with_archives ? 1U : 0U);
}

}  // namespace
}  // namespace caisson::engine_test
