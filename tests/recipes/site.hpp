// SPDX-License-Identifier: BSD-3-Clause
// A cluster of embedded engines for recipes, with handles on any replica and through clients.
#pragma once

#include "caisson/recipes/state_machine.hpp"
#include "tests/client/served_cluster.hpp"

namespace caisson::recipes {

using engine_test::expect_error;
using engine_test::kPatienceNs;
using engine_test::kSecondNs;
using engine_test::must;
using testing::ElementsAre;

inline constexpr uint64_t kMsNs = 1'000'000;
inline constexpr uint64_t kLongNs = 3600 * kSecondNs;  // a lease that no test waits for
inline const Options kPatient{.timeout_ns = kPatienceNs};

// Small rings, so that they wrap soon.
inline engine_test::Shape site_shape(std::vector<std::string> logs = {"main"}) {
  engine_test::Shape shape;
  shape.logs = std::move(logs);
  shape.ring_bytes = 1 << 20;
  shape.adjust = [](EngineOptions& options) { options.server.enabled = true; };
  return shape;
}

// An absent voter keeps the ring from being trimmed, in every setup.
inline engine_test::Shape waiting_shape() {
  engine_test::Shape shape = site_shape();
  shape.with_archives = shape.with_demotions = false;
  return shape;
}

inline ClientOptions options_of_client(const engine_test::Cluster& cluster) {
  ClientOptions options;
  options.tls = cluster.tls_of_client();
  options.cluster = cluster.options(1).cluster;
  options.timeout_ns = kPatienceNs;
  for (const PeerOptions& peer : cluster.options(1).peers)
    options.addresses.push_back("127.0.0.1:" + std::to_string(peer.port));
  return options;
}

inline std::unique_ptr<Client> connect_to(const engine_test::Cluster& cluster) {
  return must(Client::connect(options_of_client(cluster)));
}

// Replica 4, if there is one, is a spare, and follows no leader at first.
class Site : public engine_test::Cluster {
 public:
  explicit Site(engine_test::Shape shape = site_shape()) : Cluster(std::move(shape)) {
    start();
    if (testing::Test::HasFatalFailure() || leader({}, {4}) == 0)
      throw std::runtime_error("no replica leads");
  }

  Log& at_leader(std::string_view name = {}) { return log(leader(name, {4}), name); }
  Log& at_follower(std::string_view name = {}) { return log(leader(name) % 3 + 1, name); }
  Log& of_client(std::string_view name = "main") {
    return *must(clients_.emplace_back(connect_to(*this))->open_log(name));
  }
  void move_the_lead() {
    const int from = leader();
    ASSERT_TRUE(until([&] {
      return !log(from).leadership().is_self ||
             log(from).hand_over(engine_test::replica(from % 3 + 1), kPatienceNs) == Code::ok;
    }));
    ASSERT_NE(leader({}, {from}), 0);
  }

 private:
  std::vector<std::unique_ptr<Client>> clients_;
};

// Acknowledges volatile appends at a leader that is deposed and does not know it yet.
class DeposedLeader : public engine_test::Cluster {
 public:
  DeposedLeader() : Cluster(engine_test::inline_shape()) {
    start();
    old = leader();
  }
  void depose() {
    sleep(old);
    successor = leader({}, {old});
    ASSERT_EQ(appender(successor)->append(as_bytes("elsewhere")).code, Code::ok);
  }
  int old = 0;
  int successor = 0;
};

}  // namespace caisson::recipes
