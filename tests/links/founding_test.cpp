// SPDX-License-Identifier: BSD-3-Clause
// P17: a node without regions joins a cluster that exists, and never founds one.
#include "core/links/founding.hpp"

#include <gmock/gmock.h>

#include "tests/links/cluster_fixture.hpp"
#include "tests/support/must.hpp"

namespace caisson::tests {
namespace {

class Founding_P17 : public LinksTest {
 protected:
  void SetUp() override {
    options_.cluster = cluster_;
    options_.replica = one_;
    options_.listen_port = vacant_port();
    options_.tls = node_options(one_).tls;
    options_.server.enabled = true;
    list(one_, options_.listen_port);
  }
  void list(ReplicaId id, uint16_t port, bool spare = false) {
    options_.peers.push_back({id, "127.0.0.1", port, "", spare});
  }
  uint16_t run(ReplicaId id, bool fresh, uint64_t catalogue_version = 0) {
    auto options = node_options(id);
    options.peers = {{one_, "127.0.0.1", options_.listen_port}};
    options.is_fresh = [=] { return fresh; };
    options.catalogue_version = [=] { return catalogue_version; };
    return nodes_.emplace_back(start(options, told_))->port();
  }
  bool joins() {
    const auto until = std::chrono::steady_clock::now() + kPatience;
    return test::must(links::await_founded_cluster(
        options_, [&] { return std::chrono::steady_clock::now() < until; }));
  }

  EngineOptions options_;
  NodeRecorder told_;
  std::vector<std::unique_ptr<links::Links>> nodes_;
};

TEST_F(Founding_P17, ASpareJoins) {
  options_.peers[0].spare = true;
  EXPECT_TRUE(joins());
}

TEST_F(Founding_P17, OnePeerWithAHistoryMakesANodeJoin) {
  list(two_, run(two_, false));
  list(three_, unused_port_);
  EXPECT_TRUE(joins());
}

TEST_F(Founding_P17, NodeAmongFreshFoundersWaitsAndTellsClientsThatItStarts) {
  list(two_, run(two_, true));
  std::string refusal;
  int looks = 0;
  EXPECT_FALSE(test::must(links::await_founded_cluster(options_, [&] {
    const auto client = links::ClientConnection::connect(client_options(options_.listen_port));
    if (!client) refusal = client.error().message;
    return ++looks < 20;
  })));
  EXPECT_THAT(refusal, testing::HasSubstr("starting"));
}

TEST_F(Founding_P17, LoneFounderJoinsOnceANodeThatWasAddedLaterDialsIt) {
  run(two_, true, 7);
  EXPECT_TRUE(joins());
}

}  // namespace
}  // namespace caisson::tests
