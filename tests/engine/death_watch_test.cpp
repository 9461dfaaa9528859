// SPDX-License-Identifier: BSD-3-Clause
// The death of a node ends the sleep of the node that stands for election first (R60).
#include "core/engine/fault_hooks.hpp"
#include "core/engine/poller/poller.hpp"
#include "tests/engine/pollers.hpp"
#include "tests/support/replica_sets.hpp"

namespace caisson::engine_test {
namespace {

TEST(WatchedPeer_R60, HasTheNextLowerIdOrElseTheHighest) {
  EXPECT_EQ(engine::watched_by(ReplicaId{5}, set_of({1, 3, 6, 63})), ReplicaId{3});
  EXPECT_EQ(engine::watched_by(ReplicaId{1}, set_of({2, 3, 63})), ReplicaId{63});
  EXPECT_EQ(engine::watched_by(ReplicaId{63}, set_of({1, 62})), ReplicaId{62});
  EXPECT_EQ(engine::watched_by(ReplicaId{2}, {}), ReplicaId{});
}

// Notes the peer whose death would end the latest sleep of a node.
class NotingHeartbeats final : public transport::Heartbeats {
 public:
  NotingHeartbeats(std::unique_ptr<transport::Heartbeats> under, std::atomic<int>& noted)
      : under_(std::move(under)), noted_(noted) {}
  void beat() override { under_->beat(); }
  transport::Beat read(ReplicaId peer) const override { return under_->read(peer); }
  std::optional<transport::WakeWord> death_notice(ReplicaId peer) const override {
    const auto word = under_->death_notice(peer);
    noted_ = word ? peer.value : 0;
    return word;
  }

 private:
  const std::unique_ptr<transport::Heartbeats> under_;
  std::atomic<int>& noted_;
};

class DeathWatch_R60 : public SleepingPollers, private engine::FaultHooks {
 protected:
  DeathWatch_R60() { engine::set_fault_hooks(*this); }
  ~DeathWatch_R60() override { engine::set_fault_hooks(before_); }
  int watched(int id) const { return noted_.at(static_cast<size_t>(id - 1)).load(); }

 private:
  // A cluster opens its nodes in the order of their ids.
  std::unique_ptr<transport::Heartbeats> heartbeats(
      std::unique_ptr<transport::Heartbeats> made) override {
    return std::make_unique<NotingHeartbeats>(std::move(made), noted_.at(opened_++));
  }

  engine::FaultHooks& before_ = engine::fault_hooks();
  std::array<std::atomic<int>, 3> noted_{};
  size_t opened_ = 0;
};

// The leader watches no peer only in deep sleep, which the three nodes begin together.
TEST_F(DeathWatch_R60, SuccessorWatchesTheLeaderInDeepSleep) {
  Led led;
  ASSERT_NE(led.appender, nullptr);
  EXPECT_TRUE(led.cluster.until(
      [&] {
        const int leader = led.cluster.leader();
        const int successor = leader % 3 + 1;
        if (leader == 0 || watched(leader) != 0) return false;
        std::this_thread::sleep_for(std::chrono::milliseconds(500));
        return watched(leader) == 0 && watched(successor) == leader &&
               watched(successor % 3 + 1) == successor;
      },
      30 * kSecondNs));
}

TEST_F(DeathWatch_R60, NextNodeTakesOverTheWatchOfADeadOne) {
  Led led;
  ASSERT_NE(led.appender, nullptr);
  const int successor = led.leader % 3 + 1;
  led.cluster.close(successor);
  EXPECT_TRUE(
      led.cluster.until([&] { return watched(successor % 3 + 1) == led.leader; }, 20 * kSecondNs));
}

}  // namespace
}  // namespace caisson::engine_test
