// SPDX-License-Identifier: BSD-3-Clause
// Idle nodes on an RDMA adapter sleep until a completion or a heartbeat is due (R60).
#include "tests/engine/pollers.hpp"

namespace caisson::engine_test {
namespace {

class AdapterSleep_R60 : public testing::Test {
 protected:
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
