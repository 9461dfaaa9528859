// SPDX-License-Identifier: BSD-3-Clause
// Idle nodes on an RDMA adapter sleep until a completion or a heartbeat is due (R60).
#include "core/engine/fault_hooks.hpp"
#include "core/links/links.hpp"
#include "tests/engine/pollers.hpp"

namespace caisson::engine_test {
namespace {

class AdapterSleep_R60 : public testing::Test, private engine::FaultHooks {
 protected:
  AdapterSleep_R60() { engine::set_fault_hooks(*this); }
  ~AdapterSleep_R60() override { engine::set_fault_hooks(before_); }
  void SetUp() override {
    if (adapter_wanted() == nullptr) GTEST_SKIP() << "needs an adapter: CAISSON_TEST_VERBS";
  }
  static uint64_t naps(Led& led) {
    uint64_t sum = 0;
    for (int id = 1; id <= 3; ++id) sum += poller_count(led.cluster, id, "naps");
    return sum;
  }
  // The pollers wake every 50 ms then, and every 10 ms in a lighter sleep.
  static bool falls_deeply_asleep(Led& led) {
    return led.cluster.until([&] {
      const uint64_t before = naps(led);
      std::this_thread::sleep_for(std::chrono::milliseconds(400));
      return naps(led) - before <= 40;
    });
  }
  static uint64_t counter(Led& led, const char* name) {
    return nlohmann::json::parse(
        led.cluster.engine(led.leader).status_json())["logs"][0]["fabric"][name];
  }
  void tell_of_link(int id, int peer, bool up) {
    links_.at(static_cast<size_t>(id - 1))->on_link(ReplicaId{static_cast<uint8_t>(peer)}, up);
  }

 private:
  using engine::FaultHooks::arrivals;
  // A cluster opens its nodes in the order of their ids.
  links::LinksHandler& arrivals(links::LinksHandler& to) override {
    return *links_.emplace_back(&to);
  }

  engine::FaultHooks& before_ = engine::fault_hooks();
  std::vector<links::LinksHandler*> links_;
};

TEST_F(AdapterSleep_R60, FirstAppendAfterAPauseWakesTheFollowers) {
  Led led;
  ASSERT_NE(led.appender, nullptr);
  ASSERT_TRUE(falls_deeply_asleep(led));
  const uint64_t before = counter(led, "wakes");
  ASSERT_EQ(led.appender->append(bytes_of("after the pause")).code, Code::ok);
  for (int id = 1; id <= 3; ++id)
    EXPECT_TRUE(led.cluster.until([&] { return led.cluster.contents(id).size() == 1; })) << id;
  // On a disk, each batch has a mark of its own.
  if (disks_wanted()) return;
  EXPECT_TRUE(led.cluster.until([&] { return counter(led, "wakes") > before; }));
}

// The peer would suspect a sleeper after `link_hint_us`, and has no way to wake it.
TEST_F(AdapterSleep_R60, NodeStaysAwakeWhileItsLinkToALivingPeerIsDown) {
  Led led;
  ASSERT_NE(led.appender, nullptr);
  ASSERT_TRUE(falls_deeply_asleep(led));
  const int follower = led.leader % 3 + 1, other = follower % 3 + 1;
  tell_of_link(follower, other, false);
  std::this_thread::sleep_for(std::chrono::milliseconds(500));
  EXPECT_TRUE(led.cluster.until(
      [&] {
        const uint64_t before = poller_count(led.cluster, follower, "naps");
        std::this_thread::sleep_for(std::chrono::milliseconds(400));
        return poller_count(led.cluster, follower, "naps") - before > 400;
      },
      20 * kSecondNs));
  tell_of_link(follower, other, true);
  EXPECT_TRUE(falls_deeply_asleep(led));
}

TEST_F(AdapterSleep_R60, SleepersNoticeThatTheirLeaderIsGone) {
  Led led;
  ASSERT_NE(led.appender, nullptr);
  ASSERT_TRUE(falls_deeply_asleep(led));
  led.appender.reset();
  led.cluster.close(led.leader);
  EXPECT_NE(led.cluster.leader(), 0);
}

}  // namespace
}  // namespace caisson::engine_test
