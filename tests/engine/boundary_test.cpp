// SPDX-License-Identifier: BSD-3-Clause
// The public API with values outside an enumeration, with a full log, and at the end of what a
// subscription can read.
#include "tests/engine/engine_cluster.hpp"

namespace caisson::engine_test {
namespace {

class Boundary : public testing::TestWithParam<bool> {
 protected:
  static Shape shape() {
    Shape shape;
    shape.replicas = 1;
    shape.runs_inline = GetParam();
    shape.ring_bytes = 1 << 20;
    return shape;
  }
};
INSTANTIATE_TEST_SUITE_P(Pollers, Boundary, testing::Bool(), poller_kind);

TEST_P(Boundary, ValuesOutsideOfAnEnumerationAreInvalidAndAppendNothing) {
  Led led(shape());
  ASSERT_NE(led.appender, nullptr);
  Log& log = led.log();
  const AppendOptions strange{.durability = static_cast<Durability>(9)};
  const std::array<std::span<const std::byte>, 2> batch{bytes_of("a"), bytes_of("b")};
  EXPECT_EQ(led.appender->append(bytes_of("a"), strange).code, Code::invalid);
  EXPECT_EQ(led.appender->append_async(bytes_of("a"), 1, strange), Code::invalid);
  EXPECT_EQ(led.appender->append_batch_async(batch, 2, strange), Code::invalid);
  auto claim = led.appender->claim(1);
  ASSERT_TRUE(claim) << claim.error().message;
  EXPECT_EQ(led.appender->submit(std::move(*claim), 1, 3, strange), Code::invalid);

  const auto point = log.read_point(static_cast<ReadPath>(0), kSecondNs);
  ASSERT_FALSE(point);
  EXPECT_EQ(point.error().code, Code::invalid);
  EXPECT_EQ(log.hand_over(ReplicaId{200}, kSecondNs), Code::not_found);
  EXPECT_EQ(log.change_members({.add = just(ReplicaId{0})}, kSecondNs), Code::invalid);

  EngineOptions options = led.cluster.options(1);
  options.idle = static_cast<Idle>(7);
  EXPECT_EQ(Engine::open(options).error().code, Code::invalid);
  options = led.cluster.options(1);
  options.fabric = static_cast<FabricKind>(7);
  EXPECT_EQ(Engine::open(options).error().code, Code::invalid);

  EXPECT_EQ(led.appender->append(bytes_of("real")).code, Code::ok);
  EXPECT_EQ(led.cluster.contents(1), std::vector<std::string>{"real"});
}

// "again: there was no room before the deadline, nothing was taken."
TEST_P(Boundary, AnAppendThatFindsNoRoomInTimeIsNotAppendedAfterATrim) {
  Shape bounded = shape();
  bounded.with_archives = false;  // an archive would make room
  Led led(bounded);
  ASSERT_NE(led.appender, nullptr);
  Log& log = led.log();
  const std::string large(60'000, 'x');
  const AppendOptions patient{.timeout_ns = kSecondNs / 5};
  Completion done;
  uint64_t appended = 0;
  while ((done = led.appender->append(bytes_of(large), patient)).code == Code::ok) ++appended;
  ASSERT_GT(appended, 3U);
  EXPECT_EQ(done.code, Code::again);
  EXPECT_EQ(led.appender->append(bytes_of(large), patient).code, Code::again);
  const uint64_t numbered = led.appender->last_identity().sequence;
  EXPECT_EQ(numbered, appended);

  const Position before = log.tail();
  ASSERT_TRUE(led.cluster.until([&] { return log.trim(before) == Code::ok; }));
  const Completion next = led.appender->append(bytes_of("next"));
  ASSERT_EQ(next.code, Code::ok);
  EXPECT_EQ(led.appender->last_identity().sequence, appended + 1);
  EXPECT_EQ(led.cluster.contents(1), std::vector<std::string>{"next"});
}

// After a restart the log ends in entries that caisson wrote for itself, which nobody is handed.
TEST_P(Boundary, ASubscriptionSaysThatItHasPassedTheReadPoint) {
  Cluster cluster(shape());
  cluster.start();
  ASSERT_EQ(cluster.leader(), 1);
  {
    const auto appender = cluster.appender(1);
    ASSERT_NE(appender, nullptr);
    ASSERT_EQ(appender->append(bytes_of("one")).code, Code::ok);
  }
  cluster.close(1);
  cluster.open(1);
  ASSERT_EQ(cluster.leader(), 1);
  for (const bool speculative : {false, true}) {
    auto subscription = cluster.log(1).subscribe(Position{}, {.speculative = speculative});
    ASSERT_TRUE(subscription);
    EXPECT_EQ((*subscription)->passed(), Position{0});
    const auto point = cluster.log(1).read_point(ReadPath::leader, kPatienceNs);
    ASSERT_TRUE(point) << point.error().message;
    Position last;
    EXPECT_TRUE(cluster.until([&] {
      Entry entry;
      while ((*subscription)->next(entry) == Code::ok) last = entry.position;
      return (*subscription)->passed() >= *point;
    }));
    EXPECT_GT(last.value, 0U);
    EXPECT_LT(last, *point);
  }
}

}  // namespace
}  // namespace caisson::engine_test
