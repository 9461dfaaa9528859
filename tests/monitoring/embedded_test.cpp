// SPDX-License-Identifier: BSD-3-Clause
// R59: the metrics and the liveness of engines in this process.
#include <sys/syscall.h>
#include <sys/uio.h>
#include <unistd.h>

#include <future>

#include "core/engine/engine_impl.hpp"
#include "core/engine/fault_hooks.hpp"
#include "core/engine/files/log_backend.hpp"
#include "core/engine/logs/hosted_log.hpp"
#include "tests/engine/engine_cluster.hpp"
#include "tests/monitoring/scrape.hpp"
#include "tools/node/node_monitor.hpp"

namespace {
std::atomic<bool> disks_stall{false};
}

// These take the place of the C library's functions in this program.
// NOLINTNEXTLINE(readability-inconsistent-declaration-parameter-name)
int fdatasync(int fd) {
  while (disks_stall) caisson::test::pause_ms(1);
  return static_cast<int>(syscall(SYS_fdatasync, fd));
}
// NOLINTNEXTLINE(readability-inconsistent-declaration-parameter-name)
ssize_t pwritev2(int fd, const iovec* parts, int count, off_t at, int flags) {
  while (disks_stall) caisson::test::pause_ms(1);
  return syscall(SYS_pwritev2, fd, parts, count, at, 0, flags);
}

namespace caisson::test {
namespace {

using engine::EngineAccess;
using engine_test::bytes_of;
using engine_test::Led;
using engine_test::Shape;

constexpr char kStageCount[] = "caisson_log_stage_duration_seconds_count";
constexpr char kStageSum[] = "caisson_log_stage_duration_seconds_sum";

double metric(Led& led, const std::string& name, const std::string& labels = "") {
  return value_of(must(led.cluster.engine(led.leader).metrics()), name, labels);
}

engine::Poller& poller_of(Led& led) {
  return EngineAccess::of(led.cluster.engine(led.leader)).first_poller();
}

Shape alone() {
  Shape shape;
  shape.replicas = 1;
  return shape;
}

Shape alone_on_a_disk() {
  Shape shape = alone();
  shape.on_tcp = shape.on_disks = true;
  shape.adjust = [](EngineOptions& node) { node.logs[0].archive = node.directory + "/archive"; };
  return shape;
}

class StalledDisks {
 public:
  StalledDisks() { disks_stall = true; }
  ~StalledDisks() { disks_stall = false; }
};

class Metrics_R59 : public testing::TestWithParam<bool> {
 protected:
  static Shape shape() { return GetParam() ? engine_test::inline_shape() : Shape{}; }
};
INSTANTIATE_TEST_SUITE_P(Pollers, Metrics_R59, testing::Bool(), engine_test::poller_kind);

TEST_P(Metrics_R59, EveryEntryIsCountedButOnlySomeAreTimed) {
  Led led(shape());
  ASSERT_NE(led.appender, nullptr);
  const double entries = metric(led, "caisson_log_committed_entries_total");
  const double bytes = metric(led, "caisson_log_committed_bytes_total");
  const double timed = metric(led, kStageCount, "committed");
  const uint64_t begun_ms = now_ms();
  int appended = 0;
  ASSERT_TRUE(led.cluster.until([&] {
    for (int i = 0; i < 10; ++i, ++appended)
      EXPECT_EQ(led.appender->append(bytes_of("x")).code, Code::ok);
    pause_ms(1);
    return metric(led, kStageCount, "committed") >= timed + 5;
  }));
  EXPECT_GE(now_ms() - begun_ms, 4 * engine::StageWatch::kPauseNs / 1'000'000);
  EXPECT_EQ(metric(led, "caisson_log_committed_entries_total") - entries, appended);
  EXPECT_EQ(metric(led, "caisson_log_committed_bytes_total") - bytes, 128 * appended);
  EXPECT_GT(metric(led, kStageSum, "replicated"), 0);
  EXPECT_LE(metric(led, kStageSum, "replicated"), metric(led, kStageSum, "committed"));
  EXPECT_EQ(metric(led, kStageCount, "applied"), -1) << "the engine applies by itself";
  EXPECT_GE(metric(led, "caisson_elections_won_total"), 1);
  const std::string follower = must(led.cluster.engine(led.leader % 3 + 1).metrics());
  EXPECT_EQ(value_of(follower, kStageCount, "committed") >= 0,
            value_of(follower, "caisson_elections_won_total") > 0);
}

TEST_P(Metrics_R59, AnotherThreadReadsThemUntilTheEngineCloses) {
  Led led(shape());
  ASSERT_NE(led.appender, nullptr);
  auto ready = std::async(std::launch::async, [&] {
    return eventually([&] { return metric(led, "caisson_ready") == 1; });
  });
  ASSERT_TRUE(led.cluster.until(
      [&] { return ready.wait_for(std::chrono::seconds(0)) == std::future_status::ready; }));
  EXPECT_TRUE(ready.get());
  led.cluster.engine(led.leader).close();
  EXPECT_EQ(led.cluster.engine(led.leader).metrics().error().code, Code::closed);
}

TEST(EmbeddedMetrics_R59, StageAppliedHasTheDelayOfTheApplication) {
  Shape shape = alone();
  shape.auto_apply = false;
  Led led(shape);
  ASSERT_NE(led.appender, nullptr);
  ASSERT_TRUE(eventually([&] {
    const Position last = led.appender->append(bytes_of("x")).position;
    pause_ms(50);
    EXPECT_EQ(led.log().mark_applied(last), Code::ok);
    return metric(led, kStageCount, "applied") >= 2;
  }));
  EXPECT_GE(metric(led, kStageSum, "applied"), 0.1);
}

TEST(EmbeddedMetrics_R59, CountersBeginAnewAtAStart) {
  Led led(alone());
  ASSERT_NE(led.appender, nullptr);
  for (int i = 0; i < 100; ++i) ASSERT_EQ(led.appender->append(bytes_of("x")).code, Code::ok);
  led.appender.reset();
  led.cluster.close(1);
  led.cluster.open(1);
  ASSERT_EQ(led.cluster.leader(), 1);
  EXPECT_GT(metric(led, "caisson_log_position", "committed"), 100);
  EXPECT_LT(metric(led, "caisson_log_committed_entries_total"), 100);
}

TEST(EmbeddedMetrics_R59, FlushThatStallsShowsWhileItIsOpenAndAfterwards) {
  Led led(alone_on_a_disk());
  ASSERT_NE(led.appender, nullptr);
  ASSERT_EQ(led.appender->append(bytes_of("for the archive")).code, Code::ok);
  pause_ms(20);  // the next append is then sampled
  {
    const StalledDisks stalled;
    ASSERT_EQ(led.appender->append_async(bytes_of("for the disk"), 0), Code::ok);
    ASSERT_TRUE(eventually([&] {
      return metric(led, "caisson_flush_open_seconds", "disk") > 0.2 &&
             metric(led, "caisson_flush_open_seconds", "archive") > 0.2;
    }));
  }
  for (const char* medium : {"disk", "archive"}) {
    EXPECT_TRUE(eventually([&] {
      return metric(led, "caisson_flush_duration_seconds_sum", medium) > 0.2 &&
             metric(led, "caisson_flush_open_seconds", medium) == 0;
    })) << medium;
  }
  EXPECT_TRUE(eventually([&] { return metric(led, kStageSum, "committed") > 0.2; }));
}

TEST(EmbeddedMetrics_R59, EngineWarnsThatItServesNoPort) {
  Shape shape = alone();
  shape.adjust = [](EngineOptions& node) {
    node.metrics.port = 1;
    node.log_level = "warn";
    node.log_file = node.directory + ".log";
  };
  const Led led(shape);
  EXPECT_THAT(read_file(led.cluster.home(1) + ".log"),
              testing::HasSubstr("metrics.port is set, but only `caisson node` listens there"));
}

// The longest time without a sign of life within `watch_ms`.
uint64_t longest_still_ms(const engine::Poller& poller, uint64_t watch_ms) {
  uint64_t longest_ns = 0;
  for (const uint64_t until_ms = now_ms() + watch_ms; now_ms() < until_ms; pause_ms(5))
    longest_ns = std::max(longest_ns, poller.still_ns());
  return longest_ns / 1'000'000;
}

TEST(Liveness_R59, HoldsInDeepSleepAndFailsWhileAPollerHangs) {
  Led led(alone());
  ASSERT_NE(led.appender, nullptr);
  EngineOptions options = led.cluster.options(1);
  const uint16_t port = options.metrics.port = must(tools::free_ports_in_a_row(1));
  const auto monitor = must(tools::NodeMonitor::start(options));
  const tools::NodeMonitor::Watch watch(*monitor, led.cluster.engine(1));
  // The sleep is deep after one second.
  EXPECT_LT(longest_still_ms(poller_of(led), 1700), 500u);
  EXPECT_EQ(get(port, "/live").body, "live\n");

  std::promise<void> end;
  poller_of(led).mailbox().post_function(
      [ended = end.get_future().share()](uint64_t) { ended.wait(); });
  EXPECT_TRUE(eventually([&] { return get(port, "/live").status == 503; }));
  EXPECT_THAT(get(port, "/live").body, testing::StartsWith("not live: poller 0 has taken no turn"));
  const std::string text = get(port, "/metrics").body;
  EXPECT_EQ(value_of(text, "caisson_live"), 0);
  EXPECT_GE(value_of(text, "caisson_poller_turn_age_seconds"), 3);
  end.set_value();
  EXPECT_TRUE(eventually([&] { return get(port, "/live").status == 200; }));
}

TEST(Liveness_R59, HoldsWhileAPollerWaitsForItsDisk) {
  Led led(alone_on_a_disk());
  ASSERT_NE(led.appender, nullptr);
  pmem::Region& region =
      *EngineAccess::of(led.cluster.engine(1)).logs().find("main")->log.parts().region;
  std::future<bool> written;
  const StalledDisks stalled;
  written = std::async(std::launch::async, [&] {
    return poller_of(led).call([&](uint64_t) {
      region.write_behind(false);  // as when it opens or closes a log
      (void)region.write_again(Offset{0}, 64);
    });
  });
  EXPECT_LT(longest_still_ms(poller_of(led), 600), 400u);
  EXPECT_EQ(written.wait_for(std::chrono::seconds(0)), std::future_status::timeout);
}

// Holds the opening of a log up where it would scan a ring.
struct LongScan final : engine::FaultHooks {
  std::unique_ptr<pmem::Region> region(std::unique_ptr<pmem::Region> made,
                                       engine::RegionUse use) override {
    if (use == engine::RegionUse::replica && poller != nullptr)
      still_ms = longest_still_ms(*poller, 1000);
    return made;
  }
  const engine::Poller* poller = nullptr;
  uint64_t still_ms = UINT64_MAX;
};

TEST(Liveness_R59, HoldsWhileAPollerOpensAnotherLog) {
  static LongScan scan;
  engine::set_fault_hooks(scan);
  Led led(alone());
  ASSERT_NE(led.appender, nullptr);
  EngineOptions options = engine::completed(led.cluster.options(1));
  LogOptions& second = options.logs[0];
  second.name = "second";
  second.id = 2;
  must(engine::create_log_backend(options, second));
  scan.poller = &poller_of(led);
  EXPECT_TRUE(EngineAccess::of(led.cluster.engine(1)).add_log(second));
  scan.poller = nullptr;
  EXPECT_LT(scan.still_ms, 900u);
}

}  // namespace
}  // namespace caisson::test
