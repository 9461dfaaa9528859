// SPDX-License-Identifier: BSD-3-Clause
// R73: nodes and clients add no load while they wait for each other.
#include <sys/resource.h>

#include <latch>

#include "core/engine/engine_impl.hpp"
#include "core/server/status_writer.hpp"
#include "tests/disks/kernel.hpp"

namespace caisson::engine_test {
namespace {

using namespace std::chrono_literals;

// While it lives, the poller of a node takes no turn, as if it got no core.
class HeldPoller {
 public:
  explicit HeldPoller(Engine& of) {
    engine::EngineAccess::of(of).first_poller().mailbox().post_function(
        [end = end_.get_future().share()](uint64_t) { end.wait(); });
  }

 private:
  std::promise<void> end_;
};

void expect_sleeps_in_a_second_below(Cluster& cluster, long limit) {
  long sleeps = 0;
  const auto quiet = [&] {
    rusage before{}, after{};
    getrusage(RUSAGE_SELF, &before);
    std::this_thread::sleep_for(1s);
    getrusage(RUSAGE_SELF, &after);
    sleeps = after.ru_nvcsw - before.ru_nvcsw;
    return sleeps < limit;
  };
  EXPECT_TRUE(cluster.until(quiet, 15 * kSecondNs)) << sleeps;
}

// A leader may serve before its followers have dialled each other. They pause for at most 0.5 s.
bool all_have_dialled(Cluster& cluster) {
  const uint64_t before = g_kernel.connects;
  std::this_thread::sleep_for(1s);
  for (int id = 1; id <= cluster.shape().replicas; ++id) {
    if (!cluster.engine(id).suspected().empty()) return false;
  }
  return g_kernel.connects == before;
}

Shape one_quick_node() {
  g_kernel.flush_us = 1;
  Shape shape = on_disks(1);
  shape.replicas = 1;
  return shape;
}

TEST(Overload_R73, NodeThatGetsNoCoreKeepsItsConnectionsForAWhile) {
  g_kernel.flush_us = 1;
  ServedCluster cluster(on_disks(1));
  ASSERT_TRUE(cluster.until([&] { return all_have_dialled(cluster); }));
  const int late = cluster.leader() % 3 + 1;
  const uint64_t before = g_kernel.connects;
  const auto began = std::chrono::steady_clock::now();
  const HeldPoller held(cluster.engine(late));
  ASSERT_TRUE(cluster.until([&] { return g_kernel.connects != before; }));
  EXPECT_GE(std::chrono::steady_clock::now() - began, 2s);
}

TEST(Overload_R73, ReaderLeavesADeposedLeaderWhosePollerIsHeldUp) {
  g_kernel.flush_us = 1;
  ServedCluster cluster(on_disks(1));
  const int first = cluster.leader();
  const auto entries = must(cluster.connect().subscribe(Position{0}));
  const HeldPoller held(cluster.engine(first));
  int next = first;
  ASSERT_TRUE(cluster.until([&] {
    next = next % 3 + 1;
    return next != first && cluster.log(next).leadership().is_self;
  }));
  ASSERT_EQ(must(cluster.log(next).appender())->append(bytes_of("new")).code, Code::ok);
  Entry entry;
  EXPECT_EQ(entries->next_wait(entry, test::patient(15 * kSecondNs)), Code::ok);
}

TEST(Overload_R73, ClientRestsWhileItsAppendWaits) {
  ServedCluster cluster(one_quick_node());
  const auto appender = must(cluster.connect().appender());
  {
    const HeldPoller held(cluster.engine(1));
    ASSERT_EQ(appender->append_async(bytes_of("late"), 0), Code::ok);
    expect_sleeps_in_a_second_below(cluster, 500);
  }
  EXPECT_EQ(await_completions(*appender, 1).front().code, Code::ok);
}

TEST(Overload_R73, NodeRestsBesideAReaderThatTakesNothing) {
  ServedCluster cluster(one_quick_node());
  const auto appender = cluster.appender(1);
  constexpr int kEntries = 768;
  for (int i = 0; i < kEntries; ++i)
    ASSERT_EQ(appender->append(bytes_of(std::string(32 << 10, 'x'))).code, Code::ok);
  const auto entries = must(cluster.connect().subscribe(Position{0}));
  Entry entry;
  for (int i = 0; i < kEntries; ++i) {
    ASSERT_EQ(entries->next_wait(entry, kPatienceNs), Code::ok);
    if (i == 0) expect_sleeps_in_a_second_below(cluster, 300);
  }
}

TEST(Overload_R73, RequestsForTheStatusShareATextThatIsNewerThanThey) {
  Crew crew;
  ASSERT_TRUE(crew.start());
  std::latch begun(1), asked(1);
  int texts = 0;
  const auto write = [&] {
    if (++texts == 1) begun.count_down();
    asked.wait();
    return std::to_string(texts);
  };
  server::StatusWriter writer(crew, write, [] {});
  const auto first = writer.ask();
  begun.wait();
  const auto second = writer.ask(), third = writer.ask();
  asked.count_down();
  EXPECT_EQ(first.get() + second.get() + third.get(), "122");
}

}  // namespace
}  // namespace caisson::engine_test
