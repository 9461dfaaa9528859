// SPDX-License-Identifier: BSD-3-Clause
// With certificates, as every cluster runs unless its configuration says otherwise.
#include <chrono>
#include <nlohmann/json.hpp>
#include <thread>

#include "core/links/certs.hpp"
#include "tests/engine/engine_cluster.hpp"

namespace caisson::engine_test {
namespace {

config::ClusterUuid cluster_of(const EngineOptions& options) { return options.cluster; }

// A cluster whose nodes have certificates that are valid so long.
struct Certified {
  explicit Certified(const links::Validity& validity = {}) : cluster(shape()) {
    keys = cluster.directory();
    const config::ClusterUuid uuid = cluster_of(cluster.options(1));
    EXPECT_TRUE(links::make_authority(uuid, authority()));
    for (uint8_t id = 1; id <= 3; ++id) {
      const auto issued =
          links::issue_certificate(authority(), links::Identity::of_node(uuid, ReplicaId{id}),
                                   {node(id) + ".crt", node(id) + ".key"}, validity);
      EXPECT_TRUE(issued) << issued.error().message;
    }
  }
  links::KeyPairFiles authority() const {
    return {keys + "/authority.crt", keys + "/authority.key"};
  }
  std::string node(int id) const { return keys + "/node-" + std::to_string(id); }
  Shape shape() {
    Shape shape;
    shape.adjust = [this](EngineOptions& options) {
      const std::string me = node(options.replica.value);
      options.tls = {true, keys + "/authority.crt", me + ".crt", me + ".key"};
    };
    return shape;
  }

  std::string keys;
  Cluster cluster;
};

// R46: nobody tells the engines; the application may not even know that there are certificates.
TEST(Tls, RunningNodesTakeRenewedCertificatesByThemselves) {
  constexpr std::chrono::seconds kTerm{15};
  Certified certified({std::chrono::hours(-1), kTerm});
  Cluster& cluster = certified.cluster;
  cluster.start();
  ASSERT_FALSE(HasFatalFailure());
  const auto certificates = [&](int id) {
    return nlohmann::json::parse(cluster.engine(id).status_json()).at("certificates");
  };
  for (int id = 1; id <= 3; ++id) {
    EXPECT_TRUE(certificates(id).contains("warning")) << certificates(id);
    ASSERT_TRUE(links::renew_certificate(certified.authority(), certified.node(id) + ".crt"));
  }
  const auto until = std::chrono::steady_clock::now() + kTerm + std::chrono::seconds(1);
  std::this_thread::sleep_until(until);
  for (int id = 1; id <= 3; ++id) {
    ASSERT_FALSE(certificates(id).contains("warning")) << certificates(id);
  }
  // Links that are made after the old certificates' end.
  cluster.close(2);
  cluster.open(2);
  ASSERT_FALSE(HasFatalFailure());
  int leader = 0;
  auto appender = cluster.appender_at_leader(leader);
  ASSERT_NE(appender, nullptr);
  const Completion done = appender->append(bytes_of("later"));
  ASSERT_EQ(done.code, Code::ok) << name(done.code);
  EXPECT_EQ(cluster.log(2).wait_for(done.position, kPatienceNs), Code::ok);
}

TEST(Tls, ReplicasElectAndReplicateUnderMutualTls) {
  Certified certified;
  Cluster& cluster = certified.cluster;
  cluster.start();
  ASSERT_FALSE(HasFatalFailure());
  int leader = 0;
  auto appender = cluster.appender_at_leader(leader);
  ASSERT_NE(appender, nullptr);
  Completion done;
  for (int i = 0; i < 100; ++i) {
    done = appender->append(bytes_of(std::to_string(i)));
    ASSERT_EQ(done.code, Code::ok) << name(done.code);
  }
  for (int id = 1; id <= 3; ++id) {
    ASSERT_EQ(cluster.log(id).wait_for(done.position, kPatienceNs), Code::ok);
    EXPECT_EQ(cluster.contents(id).size(), 100u);
  }
  // A failover goes by direct messages, past the links' threads.
  if (const char* const why = why_not_one_machine()) GTEST_SKIP() << "the rest: " << why;
  const auto express = [&](int id) {
    return nlohmann::json::parse(cluster.engine(id).status_json()).at("express");
  };
  appender.reset();  // it must not outlive its engine
  cluster.close(leader);
  const int next = cluster.leader();
  ASSERT_NE(next, 0);
  EXPECT_GT(express(next).at("sent").get<uint64_t>(), 0u);
  EXPECT_GT(express(next).at("received").get<uint64_t>(), 0u);
}

TEST(Tls, WithoutItNoMessageGoesDirectly) {
  Cluster cluster;
  cluster.start();
  ASSERT_FALSE(HasFatalFailure());
  const int leader = cluster.leader();
  ASSERT_NE(leader, 0);
  for (int id = 1; id <= 3; ++id) {
    const auto status = nlohmann::json::parse(cluster.engine(id).status_json());
    EXPECT_EQ(status.at("express").at("sent"), 0u);
    EXPECT_EQ(status.at("express").at("received"), 0u);
  }
}

TEST(Tls, MissingCertificatesAreNamed) {
  Cluster cluster({.adjust = [](EngineOptions& options) {
    options.tls = {true, "/nowhere/ca.crt", "/nowhere/node.crt", "/nowhere/node.key"};
  }});
  cluster.create_all();
  ASSERT_FALSE(HasFatalFailure());
  const auto refused = Engine::open(cluster.options(1));
  ASSERT_FALSE(refused);
  EXPECT_NE(refused.error().message.find("/nowhere/"), std::string::npos)
      << refused.error().message;
}

}  // namespace
}  // namespace caisson::engine_test
