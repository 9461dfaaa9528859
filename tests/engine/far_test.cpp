// SPDX-License-Identifier: BSD-3-Clause
// R56 through the API: three voters on any fabric, and a fourth replica at another site.
#include <gtest/gtest.h>

#include "core/engine/recovery/engine_recovery.hpp"
#include "tests/engine/engine_cluster.hpp"
#include "tests/pmem/scratch.hpp"

namespace caisson::engine_test {
namespace {

class FarPeer_R56 : public testing::Test {
 protected:
  static constexpr int kFar = 4;

  Shape far_shape() const {
    Shape shape;
    shape.replicas = kFar;
    shape.adjust = [this](EngineOptions& options) {
      PeerOptions& far = options.peers[kFar - 1];
      far.spare = true;
      far.site = "far";
      far.directory.clear();
      if (options.replica != far.id) return;
      options.fabric = FabricKind::tcp;
      options.persistence = PersistenceMode::disk;
      options.directory = disk / "far";
      options.verbs = {};
      options.dpdk = {};
      for (PeerOptions& peer : options.peers) peer.directory.clear();
    };
    return shape;
  }
  void SetUp() override { ASSERT_NE(led.appender, nullptr); }

  // Through the part of a learner.
  void admit(ReplicaSet MemberChange::*asked, ReplicaSet Members::*part) {
    const ReplicaSet it = just(ReplicaId{kFar});
    ASSERT_TRUE(led.cluster.until([&] {
      const Members now = led.log().members();
      if (now.settled() && (now.*part).has(ReplicaId{kFar})) return true;
      MemberChange change;
      change.*(now.learners == it ? asked : &MemberChange::learn) = it;
      (void)led.log().change_members(change, 0);
      return false;
    })) << led.log().status_json();
  }
  void append(size_t count) {
    for (size_t i = 0; i < count; ++i) {
      const std::string& text =
          texts.emplace_back(std::to_string(texts.size()) + std::string(i, '.'));
      ASSERT_EQ(led.appender->append(bytes_of(text), {.timeout_ns = kPatienceNs}).code, Code::ok);
    }
  }
  void expect_all_at(int id) {
    EXPECT_TRUE(led.cluster.until([&] { return led.cluster.contents(id) == texts; }))
        << led.log().status_json();
  }
  void close_the_leader() {
    led.appender.reset();
    led.cluster.close(led.leader);
    led.appender = led.cluster.appender_at_leader(led.leader);
    ASSERT_NE(led.appender, nullptr);
  }

  test::Scratch disk{true};
  Led led{far_shape()};
  std::vector<std::string> texts;
};

TEST_F(FarPeer_R56, AStandbyGetsAllEntriesThroughAFailover) {
  append(200);
  admit(&MemberChange::standby, &Members::standbys);
  append(200);
  expect_all_at(kFar);
  ASSERT_NO_FATAL_FAILURE(close_the_leader());
  append(200);
  expect_all_at(kFar);
  led.cluster.close(kFar);
  append(200);
  led.cluster.open(kFar);
  expect_all_at(kFar);
}

TEST_F(FarPeer_R56, ANewLeaderTakesAppendsBeforeItHasReachedTheStandby) {
  admit(&MemberChange::standby, &Members::standbys);
  // More than the bound, so that a leader which knew nothing of the standby would have to wait.
  for (int i = 0; i < 3; ++i) append(800);
  expect_all_at(kFar);
  std::this_thread::sleep_for(std::chrono::seconds(1));
  led.appender.reset();
  for (const int id : {kFar, led.leader}) led.cluster.close(id);
  const auto appends = [&] {
    const auto appender = led.cluster.log(led.cluster.leader()).appender({.timeout_ns = kSecondNs});
    return appender &&
           (*appender)->append(bytes_of("at once"), {.timeout_ns = kSecondNs}).code == Code::ok;
  };
  EXPECT_TRUE(led.cluster.until(appends, 20 * kSecondNs));
}

// A later leader may acknowledge other entries at these positions, and never reach the standby.
TEST_F(FarPeer_R56, AStandbyGetsNoEntryThatIsNotCommitted) {
  admit(&MemberChange::standby, &Members::standbys);
  append(10);
  expect_all_at(kFar);
  for (int id = 1; id < kFar; ++id) {
    if (id != led.leader) led.cluster.close(id);
  }
  const auto used_at = [&](int id) { return led.cluster.log(id).status()->used_bytes; };
  // Over shared memory, the ring of a closed follower takes entries until the leader has noticed.
  const std::string large(10'000, '.');
  ASSERT_TRUE(led.cluster.until([&] {
    return led.appender->append(bytes_of(large), {.timeout_ns = kSecondNs / 2}).code != Code::ok;
  }));
  EXPECT_GE(used_at(led.leader), used_at(kFar) + large.size());
}

TEST_F(FarPeer_R56, OldVotersThatReturnLearnThatTheyWereGivenUp) {
  admit(&MemberChange::standby, &Members::standbys);
  append(10);
  expect_all_at(kFar);
  led.appender.reset();
  for (int id = 1; id <= kFar; ++id) led.cluster.close(id);
  const EngineOptions far = led.cluster.options(kFar);
  const auto promoted = engine::promote_log(far, far.logs[0], engine::Trial::no, {});
  ASSERT_TRUE(promoted) << promoted.error().message;
  led.cluster.open(kFar);
  ASSERT_EQ(led.cluster.leader(), kFar);
  const Term term = led.cluster.log(kFar).leadership().term;
  for (int id = 1; id < kFar; ++id) led.cluster.open(id);
  for (int id = 1; id < kFar; ++id) {
    ASSERT_TRUE(
        led.cluster.until([&] { return led.cluster.log(id).status()->given_up; }, 20 * kSecondNs));
    EXPECT_FALSE(led.cluster.log(id).leadership().is_self);
  }
  EXPECT_EQ(led.cluster.log(kFar).leadership().term, term);
  MirrorOptions options;
  options.cluster = far.cluster;
  options.name = "west";
  options.sources = {"127.0.0.1:" + std::to_string(far.peers[0].port)};
  options.logs = {{"main", 1}};
  options.tls = led.cluster.tls_of_mirror(options.name);
  options.log_level = far.log_level;
  const auto mirror = Mirror::open(options).value();
  EXPECT_TRUE(led.cluster.until([&] {
    return mirror->status_json().find("given up") != std::string::npos;
  })) << "an old voter feeds no mirror";
}

// A planned move to the other site and back. Each voter has a writer on either fabric in turn.
TEST_F(FarPeer_R56, TheLeadMovesToTheOtherSiteAndBack) {
  admit(&MemberChange::add, &Members::voters);
  for (const int next : {kFar, 1, kFar, 2}) {
    append(100);
    led.appender.reset();
    ASSERT_TRUE(led.cluster.until([&] {
      led.leader = led.cluster.leader();
      if (led.leader != next)
        (void)led.log().hand_over(ReplicaId{static_cast<uint8_t>(next)}, kSecondNs);
      return led.leader == next;
    }));
    led.appender = led.cluster.appender_at_leader(led.leader);
    ASSERT_NE(led.appender, nullptr);
  }
  append(100);
  for (int id = 1; id <= kFar; ++id) expect_all_at(id);
}

}  // namespace
}  // namespace caisson::engine_test
