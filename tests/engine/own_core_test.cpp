// SPDX-License-Identifier: BSD-3-Clause
// A poller that the default pins lends its turn to the only appender of its log.
#include <sched.h>

#include "tests/engine/pollers.hpp"

namespace caisson::engine_test {
namespace {

// The default gives the poller the first core, and this thread takes the others.
class OwnCore : public testing::Test {
 protected:
  void SetUp() override {
    ASSERT_EQ(sched_getaffinity(0, sizeof allowed_, &allowed_), 0);
    if (CPU_COUNT(&allowed_) < 2) GTEST_SKIP() << "needs two cores";
    if (const Shape shape; shape.on_tcp || shape.on_dpdk || shape.on_disks)
      GTEST_SKIP() << "such pollers lend no turn";
    while (!CPU_ISSET(first_, &allowed_)) ++first_;
  }
  void TearDown() override { sched_setaffinity(0, sizeof allowed_, &allowed_); }

  std::unique_ptr<Led> start(bool named) const {
    Shape shape;
    shape.replicas = adapter_wanted() != nullptr ? 3 : 1;
    shape.ring_bytes = 64 << 20;
    if (named)
      shape.adjust = [core = static_cast<int>(first_)](EngineOptions& options) {
        options.poller_cores = {core};
      };
    auto led = std::make_unique<Led>(shape);
    cpu_set_t others = allowed_;
    CPU_CLR(first_, &others);
    sched_setaffinity(0, sizeof others, &others);
    return led;
  }
  static uint64_t borrowed_by(Led& led, int appends) {
    const uint64_t before = poller_count(led.cluster, led.leader, "borrowed_turns");
    for (int i = 0; i < appends; ++i) EXPECT_EQ(led.appender->append(bytes_of("x")).code, Code::ok);
    (void)led.log().trim(led.log().trimmable());
    return poller_count(led.cluster, led.leader, "borrowed_turns") - before;
  }

 private:
  cpu_set_t allowed_{};
  size_t first_ = 0;
};

TEST_F(OwnCore, OnlyAppenderRunsTheTurn) {
  const auto led = start(false);
  ASSERT_NE(led->appender, nullptr);
  EXPECT_TRUE(led->cluster.engine(led->leader).status()->pollers.at(0).pinned);
  EXPECT_TRUE(led->cluster.until([&] { return borrowed_by(*led, 100) > 50; }, 60 * kSecondNs));
  const auto second = led->cluster.appender(led->leader);
  EXPECT_EQ(borrowed_by(*led, 500), 0U);
}

TEST_F(OwnCore, PollerThatTheUserPinsKeepsItsTurn) {
  const auto led = start(true);
  ASSERT_NE(led->appender, nullptr);
  EXPECT_EQ(borrowed_by(*led, 2000), 0U);
}

TEST_F(OwnCore, PollerFinishesWhatABorrowerHasLeft) {
  const auto led = start(false);
  ASSERT_NE(led->appender, nullptr);
  std::vector<std::string> written;
  for (size_t i = 0; i < 600; ++i) {
    const auto entry =
        bytes_of(written.emplace_back(std::to_string(i) + std::string(i % 3 == 2 ? 5000 : 0, 'x')));
    ASSERT_EQ(
        i % 4 == 0 ? led->appender->append(entry).code : led->appender->append_async(entry, i),
        Code::ok);
  }
  for (int id = 1; id <= led->cluster.shape().replicas; ++id)
    EXPECT_TRUE(led->cluster.until([&] { return led->cluster.contents(id) == written; })) << id;
}

}  // namespace
}  // namespace caisson::engine_test
