// SPDX-License-Identifier: BSD-3-Clause
// A poller that has long had nothing to do wakes mostly for its heartbeat only (R60).
#include <fstream>

#include "core/engine/files/engine_directory.hpp"
#include "core/log/entry_format.hpp"
#include "tests/engine/pollers.hpp"
#include "transport/shm/heartbeat_format.hpp"

namespace caisson::engine_test {
namespace {

class DeepSleep_R60 : public SleepingPollers {
 protected:
  static uint64_t naps(Led& led) { return poller_count(led.cluster, led.leader, "naps"); }
  // A lighter sleep has a hundred.
  static uint64_t naps_in_a_second(Led& led) {
    const uint64_t before = naps(led);
    std::this_thread::sleep_for(std::chrono::seconds(1));
    return naps(led) - before;
  }
  static bool is_deep(uint64_t naps_in_a_second) {
    return naps_in_a_second >= 15 && naps_in_a_second < 50;
  }
  static constexpr uint64_t kFallsAsleepNs = 40 * kSecondNs;
};

// The poller wakes every 25 ms, and takes a turn every second time.
TEST_F(DeepSleep_R60, EveryWakeUpAdvancesTheHeartbeat) {
  Led led({.suspect_after_us = 140'000});
  ASSERT_NE(led.appender, nullptr);
  const auto beats = [&] {
    transport::shm::HeartbeatPage page{};
    std::ifstream(engine::heartbeat_path(led.cluster.home(led.leader)), std::ios::binary)
        .read(reinterpret_cast<char*>(&page), sizeof page);
    return page.beat.counter;
  };
  EXPECT_TRUE(led.cluster.until(
      [&] {
        const uint64_t before = beats();
        const uint64_t woken = naps_in_a_second(led);
        return is_deep(woken) && beats() - before + 1 >= woken;
      },
      kFallsAsleepNs));
}

TEST_F(DeepSleep_R60, AppendReachesEveryReplica) {
  Led led;
  ASSERT_NE(led.appender, nullptr);
  ASSERT_TRUE(led.cluster.until([&] { return is_deep(naps_in_a_second(led)); }));
  ASSERT_EQ(led.appender->append(bytes_of("after the pause")).code, Code::ok);
  for (int id = 1; id <= led.cluster.shape().replicas; ++id) {
    EXPECT_TRUE(led.cluster.until([&] { return led.cluster.contents(id).size() == 1; })) << id;
  }
}

// The followers stand still without a notice, because the test stops turning them.
TEST_F(DeepSleep_R60, LeaderThatLosesItsQuorumStepsDown) {
  Shape shape;
  shape.adjust = [](EngineOptions& options) { options.inline_poller = options.replica.value != 1; };
  Cluster cluster(shape);
  ASSERT_NO_FATAL_FAILURE(cluster.start());
  const auto leads = [&](int id) { return cluster.log(id).leadership().is_self; };
  const auto follow = [&] {
    for (const int id : {2, 3}) {
      cluster.engine(id).poll();
      if (leads(id)) (void)cluster.log(id).hand_over(ReplicaId{1}, kSecondNs / 10);
    }
    return false;
  };
  ASSERT_TRUE(cluster.until([&] {
    const uint64_t before = poller_count(cluster, 1, "naps");
    (void)cluster.until(follow, kSecondNs);
    return is_deep(poller_count(cluster, 1, "naps") - before) && leads(1);
  }));
  EXPECT_TRUE(cluster.until([&] { return !leads(1); }, 20 * kSecondNs));
}

// The poller wakes every 50 ms, and so reads five pieces of eight entries each time.
TEST_F(DeepSleep_R60, ScrubberKeepsItsRate) {
  Led led({.ring_bytes = 32 << 20});
  ASSERT_NE(led.appender, nullptr);
  const std::string page(4096 - log::kHeaderBytes, 'x');
  for (int i = 0; i < 4000; ++i) ASSERT_EQ(led.appender->append(bytes_of(page)).code, Code::ok);
  const auto through = [&] {
    const auto status = nlohmann::json::parse(led.cluster.engine(led.leader).status_json());
    return status["logs"][0]["scrub"]["through"].get<uint64_t>();
  };
  EXPECT_TRUE(led.cluster.until(
      [&] {
        const uint64_t before = through();
        const uint64_t woken = naps_in_a_second(led);
        return is_deep(woken) && through() >= before + woken * 4 * 8;
      },
      kFallsAsleepNs));
}

}  // namespace
}  // namespace caisson::engine_test
