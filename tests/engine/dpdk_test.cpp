// SPDX-License-Identifier: BSD-3-Clause
// Engines on DPDK ports. With CAISSON_TEST_DPDK, the other tests of this folder run there, too.
#include <gmock/gmock.h>

#include "tests/engine/engine_cluster.hpp"

namespace caisson::engine_test {
namespace {

class Dpdk_R54 : public testing::Test {
 protected:
  void SetUp() override {
    if (const char* const why = test::why_no_dpdk()) GTEST_SKIP() << why;
  }
};

TEST_F(Dpdk_R54, LogsOfTwoPollersGoOnAfterEachEngineIsClosedAndOpened) {
  Cluster cluster({.logs = {"one", "two"},
                   .adjust =
                       [](EngineOptions& options) {
                         if (options.replica != ReplicaId{3}) options.poller_cores = {-1, -1};
                       },
                   .on_dpdk = true});
  ASSERT_NO_FATAL_FAILURE(cluster.start());
  for (const char* const log : {"one", "two"}) ASSERT_NE(cluster.leader(log), 0);
  std::vector<std::string> entries;
  for (int id = 1; id <= 3; ++id) {
    cluster.engine(id).close();  // this alone has to free the ports
    entries.emplace_back(100'000, static_cast<char>('a' + id));
    for (const char* const log : {"one", "two"}) {
      const int leader = cluster.leader(log, {id});
      ASSERT_NE(leader, 0);
      const auto appender = cluster.appender(leader, {}, log);
      ASSERT_NE(appender, nullptr);
      ASSERT_EQ(appender->append(bytes_of(entries.back())).code, Code::ok);
    }
    ASSERT_NO_FATAL_FAILURE(cluster.open(id));
    for (const char* const log : {"one", "two"}) {
      ASSERT_TRUE(cluster.until([&] { return cluster.contents(id, log) == entries; })) << log;
    }
  }
}

TEST_F(Dpdk_R54, PeerThatFramesDoNotReachIsNamedInTheStatus) {
  Cluster cluster({.adjust =
                       [](EngineOptions& options) {
                         if (options.replica != ReplicaId{3}) return;
                         options.dpdk.address = "10.99.0.3/24";
                         options.dpdk.gateway = "10.99.0.254";  // no such router exists
                       },
                   .on_dpdk = true});
  ASSERT_NO_FATAL_FAILURE(cluster.start());
  EXPECT_TRUE(cluster.until([&] {
    const auto troubles = cluster.engine(1).status()->health->troubles;
    return std::ranges::any_of(troubles, [](const monitoring::Trouble& trouble) {
      return trouble.cause == "data_path" && trouble.replica == ReplicaId{3};
    });
  }));
}

}  // namespace
}  // namespace caisson::engine_test
