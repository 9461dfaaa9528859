// SPDX-License-Identifier: BSD-3-Clause
// Logs of a running engine come, go, and get other settings.
#include "core/engine/archive/archivist.hpp"
#include "core/engine/fault_hooks.hpp"
#include "core/engine/files/log_backend.hpp"
#include "core/engine/logs/hosted_log.hpp"
#include "tests/changes/changing_cluster.hpp"

namespace caisson::engine_test {
namespace {

class Logs_R52 : public testing::TestWithParam<bool> {
 protected:
  void SetUp() override { ASSERT_NO_FATAL_FAILURE(cluster_.start()); }
  ChangingCluster cluster_{shape_on(GetParam())};
};

TEST_P(Logs_R52, FollowersElectWhenTheirLeaderLeavesAtOnce) {
  ASSERT_TRUE(cluster_.spreads("before"));
  const int first = cluster_.leader();
  EXPECT_EQ(outcome_of(cluster_.node(first).remove_log("main")), Code::again);
  must(cluster_.node(first).remove_log("main", Leaving::at_once));
  ASSERT_NE(cluster_.leader({}, {first}), 0);
  EXPECT_TRUE(cluster_.engine(first).status()->logs.empty());
  EXPECT_FALSE(cluster_.until([&] { return !cluster_.engine(first % 3 + 1).suspected().empty(); },
                              kSecondNs));
  must(cluster_.node(first).add_log(cluster_.options(first).logs[0]));
  EXPECT_TRUE(cluster_.spreads("after"));
}

TEST_P(Logs_R52, LeaderCountsNoRegionThatWasClosed) {
  ASSERT_TRUE(cluster_.spreads("before"));
  const int leader = cluster_.leader();
  const auto appender = cluster_.appender(leader);
  for (const int id : {leader % 3 + 1, (leader + 1) % 3 + 1})
    must(cluster_.node(id).remove_log("main"));
  EXPECT_FALSE(cluster_.log(leader).read_point(ReadPath::leader, kSecondNs / 50));
  EXPECT_NE(appender->append(bytes_of("lost"), {.timeout_ns = kSecondNs / 2}).code, Code::ok);
}

TEST_P(Logs_R52, LogComesAndGoesMoreOftenThanThereArePlaces) {
  const auto descriptors = [] {
    return std::distance(std::filesystem::directory_iterator("/proc/self/fd"), {});
  };
  ASSERT_TRUE(cluster_.spreads("before"));
  const int id = cluster_.leader() % 3 + 1;
  const LogOptions log = cluster_.options(id).logs[0];
  const auto before = descriptors();
  for (uint32_t round = 0; round <= engine::Agenda::kPlaces; ++round) {
    must(cluster_.node(id).remove_log("main", Leaving::at_once));
    cluster_.node(id).free_unused_logs();
    must(cluster_.node(id).add_log(log));
  }
  EXPECT_LT(descriptors(), before + 30);
  EXPECT_TRUE(cluster_.spreads("after"));
}

TEST_P(Logs_R52, FirstNamedRequestNeedsNoWordOfAMemberThatIsDown) {
  ASSERT_TRUE(cluster_.spreads("before"));
  for (int id = 1; id <= 3; ++id) cluster_.close(id);
  for (int id = 1; id <= 2; ++id) ASSERT_NO_FATAL_FAILURE(cluster_.open(id));
  int leader = 0;
  const auto appender = cluster_.appender_at_leader(leader);
  EXPECT_EQ(appender->append(bytes_of("x"), {.timeout_ns = 10 * kSecondNs, .name = "order"}).code,
            Code::ok);
}

INSTANTIATE_TEST_SUITE_P(On, Logs_R52, testing::Bool(), medium_name);

TEST(Opening_R52, SlowDiskHoldsUpNoOtherLog) {
  struct SlowDisk final : engine::FaultHooks {
    std::unique_ptr<pmem::Disk> disk(std::unique_ptr<pmem::Disk> made) override {
      meanwhile();
      return made;
    }
    std::function<void()> meanwhile;
  } hooks;
  Shape shape = shape_on(true);
  shape.logs = {"main", "late"};
  ChangingCluster cluster(shape);
  ASSERT_NO_FATAL_FAILURE(cluster.start());
  const int id = cluster.leader();
  const auto appender = cluster.appender(id);
  must(cluster.node(id).remove_log("late", Leaving::at_once));
  Code appended = Code::not_yet;
  hooks.meanwhile = [&] {
    appended = appender->append(bytes_of("x"), {.timeout_ns = 10 * kSecondNs}).code;
  };
  engine::FaultHooks& before = engine::fault_hooks();
  engine::set_fault_hooks(hooks);
  EXPECT_EQ(outcome_of(cluster.node(id).add_log(cluster.options(id).logs[1])), Code::ok);
  engine::set_fault_hooks(before);
  EXPECT_EQ(appended, Code::ok);
}

TEST(Opening_R52, CommitQuorumMayExceedTheFoundersOfTheNode) {
  Shape shape = shape_on(true);
  shape.replicas = 1;
  ChangingCluster cluster(shape);
  ASSERT_NO_FATAL_FAILURE(cluster.start());
  LogOptions log = cluster.options(1).logs[0];
  log.name = "later";
  log.id = 2;
  log.quorum = Quorums::flexible;
  log.commit_quorum = 1;
  EXPECT_EQ(outcome_of(cluster.node(1).add_log(log)), Code::invalid);
  log.commit_quorum = 3;
  must(engine::create_log_backend(cluster.options(1), log, 77));
  log.id = 3;
  EXPECT_EQ(outcome_of(cluster.node(1).add_log(log)), Code::wrong_cluster);
  log.id = 2;
  must(cluster.node(1).add_log(log));
  EXPECT_EQ(outcome_of(cluster.node(1).set_retention("later", {})), Code::ok);
  EXPECT_EQ(outcome_of(cluster.node(1).set_retention("later", {.age_ms = 5000})),
            Code::unsupported);
}

TEST(Retention_R52, BeginsAndEndsInAnOpenLog) {
  Shape shape = shape_on(true);
  shape.with_archives = true;
  ChangingCluster cluster(shape);
  ASSERT_NO_FATAL_FAILURE(cluster.start());
  const int leader = cluster.leader();
  const auto appender = cluster.appender(leader);
  const auto append_with = [&](log::RetentionLimits limits) {
    for (int id = 1; id <= 3; ++id) must(cluster.node(id).set_retention("main", limits));
    const Position before = cluster.log(leader).tail();
    for (int i = 0; i < 50; ++i)
      EXPECT_EQ(appender->append(bytes_of(std::string(16'000, 'x'))).code, Code::ok);
    EXPECT_EQ(cluster.node(leader).logs().find("main")->log.parts().archivist->kept(), limits);
    return [&, before] { return cluster.log(leader).marks().trimmed > before; };
  };
  EXPECT_EQ(outcome_of(cluster.node(1).set_retention("main", {.bytes = 1})), Code::invalid);
  EXPECT_TRUE(cluster.until(append_with({.bytes = 256 << 10}), 10 * kSecondNs));
  EXPECT_TRUE(cluster.log(leader).status()->retention);
  EXPECT_FALSE(cluster.until(append_with({}), kSecondNs / 2));
  EXPECT_FALSE(cluster.log(leader).status()->retention);
}

}  // namespace
}  // namespace caisson::engine_test
