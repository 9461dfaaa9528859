// SPDX-License-Identifier: BSD-3-Clause
// R52: withdrawn certificates, removed peers, and the catalogue version in the greeting.
#include <gmock/gmock.h>

#include "core/links/ban_list.hpp"
#include "core/links/greeting.hpp"
#include "tests/links/cluster_fixture.hpp"
#include "tests/support/must.hpp"
#include "transport/buffered_socket.hpp"

namespace caisson::tests {
namespace {

class Access_R52 : public LinksTest {
 protected:
  static std::string key_of(const TlsOptions& files) {
    return test::must(links::inspect_certificate(files.certificate_file)).key;
  }
  static bool ends(const transport::OpenSocket& socket) {
    pollfd look{socket.fd, POLLRDHUP, 0};
    return ::poll(&look, 1, static_cast<int>(std::chrono::milliseconds(kPatience).count())) == 1;
  }
  // Each node also dials a socket of the fabric.
  void link_both() {
    a_ = start(first_, at_a_);
    b_ = start(second_, at_b_);
    connect_both(*a_, one_, *b_, two_);
    a_->dial_socket(two_, {0, 0});
    b_->dial_socket(one_, {1, 1});
    for (NodeRecorder* at : {&at_a_, &at_b_})
      ASSERT_TRUE(at->wait([&] { return at->sockets.size() == 2; }));
  }
  void expect_all_ended() {
    EXPECT_TRUE(at_a_.wait_link(two_, false));
    EXPECT_TRUE(at_b_.wait_link(one_, false));
    for (const auto& socket : at_b_.sockets) EXPECT_TRUE(ends(*socket));
  }

  links::LinksOptions first_ = node_options(one_), second_ = node_options(two_);
  NodeRecorder at_a_, at_b_;
  std::unique_ptr<links::Links> a_, b_;
};

TEST_F(Access_R52, BansMatchByNameOrKeyAndSpareOneKey) {
  const config::Bans bans{{"client:a", ""}, {"node:3", "new"}, {"key:lost", ""}};
  EXPECT_TRUE(is_banned(bans, {"client:a", "any"}));
  EXPECT_TRUE(is_banned(bans, {"client:a", ""}));
  EXPECT_FALSE(is_banned(bans, {"mirror:a", "any"}));
  EXPECT_TRUE(is_banned(bans, {"node:3", "old"}));
  EXPECT_FALSE(is_banned(bans, {"node:3", "new"}));
  EXPECT_FALSE(is_banned(bans, {"node:3", ""}));
  EXPECT_TRUE(is_banned(bans, {"client:b", "lost"}));
}

TEST_F(Access_R52, AFingerprintOutlastsARenewal) {
  const std::string key = key_of(first_.tls);
  EXPECT_THAT(key, testing::MatchesRegex("[0-9a-f]{64}"));
  EXPECT_NE(key, key_of(second_.tls));
  ASSERT_TRUE(links::renew_certificate(authority(cluster_), first_.tls.certificate_file));
  EXPECT_EQ(key, key_of(first_.tls));
}

TEST_F(Access_R52, ABannedNodeLosesAllConnectionsAndItsReplacementGetsIn) {
  ASSERT_NO_FATAL_FAILURE(link_both());
  const auto replacement = node_options(two_);
  a_->set_bans({{"node:2", key_of(replacement.tls)}});
  expect_all_ended();
  EXPECT_TRUE(at_a_.wait_problem(
      std::to_string(b_->port()) + ": the certificate of node 2 was withdrawn", Code::denied));
  EXPECT_TRUE(at_b_.wait_problem("withdrawn", Code::denied));
  auto command = client_options(a_->port());
  command.tls = second_.tls;
  command.beside_node = true;
  EXPECT_FALSE(links::ClientConnection::connect(command));
  command.tls = replacement.tls;
  ASSERT_TRUE(links::ClientConnection::connect(command));
  EXPECT_EQ(at_a_.wait_client()->channel->holder().who, "node:2");
  b_ = start(replacement, at_b_);
  connect_both(*a_, one_, *b_, two_);
  EXPECT_TRUE(at_a_.wait_link(two_, true) && at_b_.wait_link(one_, true));
}

TEST_F(Access_R52, WithoutTlsTheGreetedNameIsBanned) {
  first_.tls.enabled = second_.tls.enabled = false;
  ASSERT_NO_FATAL_FAILURE(link_both());
  a_->set_bans({{"node:2", ""}});
  expect_all_ended();
  EXPECT_TRUE(at_a_.wait_problem(std::to_string(b_->port()) + ": the certificate", Code::denied));
}

TEST_F(Access_R52, ABannedClientEndsEvenWhilePausedAndOthersStay) {
  a_ = start(first_, at_a_);
  const auto options = client_options(a_->port());
  const auto banned = test::must(links::ClientConnection::connect(options));
  const auto other = test::must(links::ClientConnection::connect(client_options(a_->port())));
  const auto session = at_a_.wait_client();
  session->channel->pause_reading(true);
  a_->set_bans({{"key:" + key_of(options.tls), ""}});
  EXPECT_TRUE(session->wait([&] { return !session->closed_because.empty(); }));
  const auto again = links::ClientConnection::connect(options);
  ASSERT_FALSE(again);
  EXPECT_EQ(again.error().code, Code::denied);
  EXPECT_EQ(at_a_.wait_client(1)->channel->send("still"), Code::ok);
  EXPECT_EQ(other->receive(kPatience).value_or(""), "still");
  a_->set_bans({});
  EXPECT_TRUE(links::ClientConnection::connect(options));
}

TEST_F(Access_R52, ASocketBannedSinceItsGreetingDeliversNothing) {
  links::BanList bans({config::Ban{"client:a", ""}});
  int pair[2];
  ASSERT_EQ(::socketpair(AF_UNIX, SOCK_STREAM, 0, pair), 0);
  const transport::OpenSocket theirs(pair[0]);
  ASSERT_EQ(::write(theirs.fd, "x", 1), 1);
  transport::BufferedSocket ours(
      bans.watch(std::make_unique<transport::OpenSocket>(pair[1]), {"client:a", ""}), {0, 100});
  EXPECT_FALSE(ours.read());
  EXPECT_TRUE(ours.ended());
}

TEST_F(Access_R52, ARemovedPeerLosesAllConnectionsAndCanBeAddedAgain) {
  ASSERT_NO_FATAL_FAILURE(link_both());
  a_->remove_peer(two_);
  expect_all_ended();
  EXPECT_TRUE(at_b_.wait_problem("no peer", Code::denied));
  a_->set_peer({two_, "127.0.0.1", b_->port()});
  ASSERT_TRUE(at_a_.wait_link(two_, true) && at_b_.wait_link(one_, true));
  a_->send(two_, "back");
  EXPECT_TRUE(at_b_.wait_frames(1));
}

TEST_F(Access_R52, AnUnknownNodeWithANewerCatalogueIsHeardUnlessBanned) {
  first_.bans = {{"node:2", ""}};
  second_.catalogue_version = [] { return uint64_t{1}; };
  a_ = start(first_, at_a_);
  b_ = start(second_, at_b_);
  b_->set_peer({one_, "127.0.0.1", a_->port()});
  b_->send(one_, "catalogue");
  EXPECT_TRUE(at_b_.wait_problem("withdrawn", Code::denied));
  a_->set_bans({});
  EXPECT_TRUE(at_a_.wait_frames(1));
}

TEST_F(Access_R52, ANewerCatalogueOpensOnlyTheControlLinkOfAnotherNode) {
  const auto self = links::Identity::of_node(cluster_, one_);
  links::Greeting greeting;
  greeting.self = links::Identity::of_node(cluster_, two_);
  greeting.catalogue_version = 5;
  EXPECT_EQ(judge(greeting, greeting.self, self, {}, 4).code, Code::ok);
  EXPECT_EQ(judge(greeting, greeting.self, self, {}, 5).code, Code::denied);
  EXPECT_EQ(judge(greeting, greeting.self, greeting.self, {}, 4).code, Code::denied);
  EXPECT_EQ(judge(greeting, greeting.self, links::Identity::of_mirror(cluster_, "m"), {}).code,
            Code::denied);
  greeting.socket = links::SocketEnds{0, 0};
  EXPECT_EQ(judge(greeting, greeting.self, self, {}, 4).code, Code::denied);
}

TEST_F(Access_R52, ANodeWarnsOnceOfAClientCertificateThatEndsSoon) {
  a_ = start(first_, at_a_);
  auto options = client_options(a_->port());
  ASSERT_TRUE(links::ClientConnection::connect(options));
  options.tls =
      tls(links::Identity::of_client(cluster_, "late"), {.ends_in = std::chrono::hours(60)});
  for (int i = 0; i < 2; ++i) ASSERT_TRUE(links::ClientConnection::connect(options));
  EXPECT_THAT(at_a_.problems_text(), testing::HasSubstr("client late ends in 2 days"));
  EXPECT_EQ(at_a_.problem_count(), 1U);
}

}  // namespace
}  // namespace caisson::tests
