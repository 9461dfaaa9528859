// SPDX-License-Identifier: BSD-3-Clause
// The rights of the certificates of `cluster init`, at its node and at its mirrors.
#include <gmock/gmock.h>

#include <csignal>
#include <map>
#include <regex>

#include "tests/support/program.hpp"
#include "tools/shared/cluster.hpp"
#include "tools/shared/exit_codes.hpp"

namespace caisson::test {
namespace {

class ClientRights_R52 : public testing::Test {
 protected:
  static constexpr int kDenied = static_cast<int>(tools::Exit::denied);

  void SetUp() override {
    ASSERT_EQ(run({"cluster", "init", "--dir", files_, "--ring-bytes", "8MiB", "--logs",
                   "main,orders", host(0)})
                  .exit,
              0);
    ASSERT_EQ(run({"node", "--config", node_file_, "--create", "--no-start"}).exit, 0);
    start_node();
  }
  std::string host(int index) const { return "127.0.0.1:" + std::to_string(port_ + index); }
  void start_node() {
    node_.emplace(Arguments{"node", "--config", node_file_}, "", scratch_.path() / "node");
    if (!eventually([&] { return with(node_file_, {"status", "--strict"}).exit == 0; }))
      throw std::runtime_error(with(node_file_, {"status"}).output);
  }
  static Outcome with(const std::string& file, Arguments words, const std::string& input = "") {
    words.insert(words.end(), {"--config", file});
    return run(words, input);
  }
  static std::string succeeded(const Outcome& done) {
    if (done.exit != 0) throw std::runtime_error(done.errors);
    return done.output;
  }
  std::string tell(const Arguments& words, const std::string& input = "") const {
    return succeeded(with(cli_, words, input));
  }
  static void edit(const std::string& file, const char* pattern, const std::string& text) {
    write_file(file, std::regex_replace(read_file(file), std::regex(pattern), text));
  }
  // Returns the file of a new client of the node.
  std::string make_client(const std::string& name) const {
    const std::filesystem::path home = scratch_.path() / name;
    std::filesystem::create_directory(home);
    for (const char* const file : {"client.toml", "authority.crt"})
      std::filesystem::copy(files_ / "client" / file, home);
    succeeded(run(
        {"cert", "make", "--authority", authority_, "--client", name, "--out", home / "client"}));
    return home / "client.toml";
  }
  // Returns the file of the same client for the mirror with this index, or for the node with 0.
  std::string at(int index, const std::string& client) const {
    const std::string file = client + "." + std::to_string(index) + ".toml";
    write_file(file, read_file(client));
    edit(file, R"(addresses = .*(\nmirrors = true)?)",
         "addresses = [\"" + host(index) + (index != 0 ? "\"]\nmirrors = true" : "\"]"));
    return file;
  }
  // Writes a chain of the mirrors 1 and 2 for the log "orders".
  void make_mirrors(Arguments words = {}) const {
    words.insert(words.begin(),
                 {"mirror", "init", "--out", mirrors_, "--logs", "orders", host(1), host(2)});
    tell(words);
  }
  std::string mirror_file(int index) const {
    return mirrors_ / ("mirror-127.0.0.1-" + std::to_string(port_ + index)) / "mirror.toml";
  }
  void start_mirror(int index) {
    running_.erase(index);
    running_.try_emplace(index, Arguments{"mirror", "run", "--config", mirror_file(index)}, "",
                         scratch_.path() / ("mirror-" + std::to_string(index)));
  }
  bool shows(int index, const std::string& words) const {
    return eventually([&] {
      return with(mirror_file(index), {"mirror", "status"}).output.contains(words);
    });
  }
  static Outcome orders_of(const std::string& client) {
    return with(client, {"read", "--log", "orders", "--timeout", "1"});
  }
  static bool gets(const std::string& client, const std::string& orders) {
    return eventually([&] { return orders_of(client).output == orders; });
  }
  static bool is_turned_away(const std::string& client, const std::string& words) {
    return eventually([&] {
      const Outcome read = orders_of(client);
      return read.output.empty() && read.errors.contains(words);
    });
  }
  // The mirror 1 stops at an entry that does not fit into its ring, and serves those before it.
  void stop_first_mirror(const std::string& reader) {
    make_mirrors({"--ring-bytes", "1MiB"});
    tell({"append", "--log", "orders"}, "one\n");
    start_mirror(1);
    ASSERT_TRUE(gets(reader, "one\n"));
    tell({"append", "--log", "orders"}, std::string(1 << 20, 'x') + "\n");
    ASSERT_TRUE(shows(1, "stopped"));
  }

  const Scratch scratch_{true};
  const std::filesystem::path files_ = scratch_.path() / "files";
  const std::filesystem::path mirrors_ = scratch_.path() / "mirrors";
  const std::string authority_ = files_ / "authority";
  const std::string node_file_ = files_ / "node-1/node.toml";
  const std::string cli_ = files_ / "client/client.toml";
  const uint16_t port_ = tools::free_ports_in_a_row(4).value();
  std::optional<Background> node_;
  std::map<int, Background> running_;  // mirrors
};

TEST_F(ClientRights_R52, NewCertificateUsesLogsAndRecipesAndNothingMore) {
  const std::string shop = make_client("shop");
  EXPECT_EQ(with(shop, {"log", "remove", "orders", "--i-accept-loss"}).exit, kDenied);
  EXPECT_EQ(with(shop, {"access", "grant", "shop", "--right", "administer"}).exit, kDenied);
  const Arguments operate{"salvage", "discard", "--replica", "1", "--record", "1"};
  EXPECT_EQ(with(shop, operate).exit, kDenied);
  succeeded(with(shop, {"append"}, "one\n"));
  EXPECT_EQ(with(shop, {"read"}).output, "one\n");
  // A recipe trims its log after a 16th of the ring.
  tell({"log", "create", "map", "--ring-bytes", "1MiB"});
  for (int i = 0; i < 25; ++i)
    succeeded(with(shop, {"map", "put", "--log", "map", "key", std::string(4'000, 'x')}));
  EXPECT_THAT(with(shop, {"read", "--log", "map", "--from", "1"}).errors,
              testing::HasSubstr("trimmed"));
  tell({"access", "grant", "shop", "--right", "operate"});
  EXPECT_NE(with(shop, operate).exit, kDenied);
  EXPECT_EQ(with(shop, {"log", "remove", "orders"}).exit, kDenied);
  EXPECT_EQ(with(cli_, {"access", "list", "--json"}).json()["administrators"],
            Json::array({"cli"}));
}

TEST_F(ClientRights_R52, ReaderOfMirrorsOnlyReadsAlsoAfterARenewalAndAGrant) {
  tell({"append"}, "one\n");
  make_mirrors();
  const std::string reader = at(0, mirrors_ / "client/client.toml");
  EXPECT_EQ(with(reader, {"append"}, "forged\n").exit, kDenied);
  succeeded(run({"cert", "renew", "--authority", authority_, mirrors_ / "client/client.crt"}));
  tell({"access", "grant", "reader", "--right", "administer"});
  EXPECT_EQ(with(reader, {"append"}, "forged\n").exit, kDenied);
  EXPECT_EQ(with(reader, {"log", "remove", "orders"}).exit, kDenied);
  EXPECT_EQ(with(reader, {"read"}).output, "one\n");
}

TEST_F(ClientRights_R52, HolderOfTheAuthoritysKeyNamesAnAdministrator) {
  succeeded(with(node_file_, {"access", "withdraw", "*"}));
  succeeded(with(node_file_, {"access", "withdraw", "cli"}));
  const std::string ada = make_client("ada");
  Arguments grant{"access", "grant", "ada", "--right", "administer"};
  EXPECT_EQ(with(ada, grant).exit, kDenied);
  grant.insert(grant.end(), {"--authority", authority_});
  succeeded(with(ada, grant));
  EXPECT_EQ(with(ada, {"access", "list", "--json"}).json()["administrators"], Json::array({"ada"}));
  EXPECT_EQ(std::distance(std::filesystem::directory_iterator(authority_), {}), 2)
      << "no key is left";
}

TEST_F(ClientRights_R52, RestrictedLogThatIsCreatedAgainStaysClosedAlsoAfterARestore) {
  tell({"access", "withdraw", "*", "--log", "orders"});
  tell({"log", "remove", "orders"});
  const std::string backup = scratch_.path() / "backup";
  succeeded(with(node_file_, {"backup", "make", "--to", backup}));
  const auto expect_closed = [&](const std::string& client) {
    tell({"log", "create", "orders", "--ring-bytes", "1MiB"});
    EXPECT_EQ(with(make_client(client), {"read", "--log", "orders"}).exit, kDenied);
    EXPECT_EQ(with(cli_, {"access", "list", "--json"}).json()["refused"], Json::array());
  };
  tell({"log", "purge", "orders"});
  expect_closed("first");
  node_.reset();
  std::filesystem::remove_all(files_);
  succeeded(run({"cluster", "init", "--dir", files_, "--ring-bytes", "1MiB", host(0)}));
  succeeded(with(node_file_, {"restore", "--from", backup}));
  start_node();
  expect_closed("second");
}

TEST_F(ClientRights_R52, MirrorsServeNoRemovedLog) {
  make_mirrors({"--archive", "archive"});
  edit(mirror_file(2), "sources = .*", "sources = [\"" + host(1) + "\"]");
  tell({"append", "--log", "orders"}, "one\n");
  const std::string shop = make_client("shop");
  for (const int index : {1, 2}) start_mirror(index);
  ASSERT_TRUE(gets(at(2, shop), "one\n"));
  tell({"log", "remove", "orders"});
  for (const int index : {1, 2})
    ASSERT_TRUE(is_turned_away(at(index, shop), "was removed")) << index;
  EXPECT_EQ(orders_of(mirror_file(2)).output, "");
  tell({"log", "restore", "orders"});
  EXPECT_TRUE(gets(at(2, shop), "one\n"));
  tell({"log", "remove", "orders", "--i-accept-loss"});
  start_mirror(1);
  EXPECT_TRUE(is_turned_away(at(1, shop), "was removed"));
}

TEST_F(ClientRights_R52, StoppedMirrorHearsOfWithdrawnRightsAndCertificates) {
  const std::string shop = at(1, make_client("shop"));
  const std::string desk = at(1, make_client("desk"));
  ASSERT_NO_FATAL_FAILURE(stop_first_mirror(shop));
  tell({"access", "grant", "desk", "--right", "read"});
  tell({"access", "withdraw", "*"});
  ASSERT_TRUE(is_turned_away(shop, "may not read"));
  EXPECT_TRUE(gets(desk, "one\n"));
  tell({"access", "refuse", "--client", "desk"});
  EXPECT_TRUE(is_turned_away(desk, "withdrawn"));
}

TEST_F(ClientRights_R52, StoppedMirrorHearsOfTheRightsInAReloadedFile) {
  const std::string shop = at(1, make_client("shop"));
  ASSERT_NO_FATAL_FAILURE(stop_first_mirror(shop));
  edit(node_file_, "name = \"orders\"", "$&\noperators = [\"cli\"]");
  node_->signal(SIGHUP);
  EXPECT_TRUE(is_turned_away(shop, "may not read"));
  EXPECT_TRUE(gets(at(1, cli_), "one\n"));
}

TEST_F(ClientRights_R52, RestartedMirrorKeepsItsArchiveFromRefusedCertificates) {
  make_mirrors({"--archive", "archive"});
  for (const int index : {1, 2})
    edit(mirror_file(index), "name = \"orders\"", "$&\nreaders = [\"*\"]");
  tell({"append", "--log", "orders"}, "one\n");
  const std::string shop = at(1, make_client("shop"));
  start_mirror(1);
  ASSERT_TRUE(gets(shop, "one\n"));
  tell({"access", "refuse", "--client", "shop"});
  tell({"access", "refuse", "--mirror", "127.0.0.1-" + std::to_string(port_ + 2)});
  ASSERT_TRUE(eventually([&] {
    Json log = with(mirror_file(1), {"mirror", "status", "--json"}).json()["mirrors"][0]["logs"][0];
    return log["archive"]["through"] == log["through"];
  }));
  node_.reset();
  start_mirror(1);
  ASSERT_TRUE(gets(mirror_file(1), "one\n")) << "its own key reads the archive";
  ASSERT_EQ(orders_of(shop).output, "");
  start_mirror(2);
  EXPECT_TRUE(shows(2, "who may still have"));
  start_node();
  EXPECT_TRUE(gets(at(1, cli_), "one\n"));
  EXPECT_TRUE(is_turned_away(shop, "withdrawn"));
}

}  // namespace
}  // namespace caisson::test
