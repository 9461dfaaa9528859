// SPDX-License-Identifier: BSD-3-Clause
// Members through the API: admitted, handed over to, removed; views among the entries; appends that
// are bound to a view.
#include <future>

#include "core/engine/engine_impl.hpp"
#include "tests/engine/engine_cluster.hpp"
#include "tests/support/replica_sets.hpp"

namespace caisson::engine_test {
namespace {

Shape with_spare() {
  Shape shape;
  shape.replicas = 4;
  shape.adjust = [](EngineOptions& options) { options.peers[3].spare = true; };
  return shape;
}

// The newcomer may not have said hello yet.
Code admit(Cluster& cluster, int leader, ReplicaSet newcomers) {
  Code code = Code::not_found;
  (void)cluster.until([&] {
    code = cluster.log(leader).change_members({.add = newcomers}, 20 * kSecondNs);
    return code != Code::not_found;
  });
  return code;
}

TEST(Member, ChangeIsDeliveredToEveryReplicaInItsPlaceAmongTheEntries) {
  Led led(with_spare());
  ASSERT_NE(led.appender, nullptr);
  ASSERT_EQ(led.appender->append(bytes_of("before")).code, Code::ok);
  EXPECT_EQ(led.log().members().voters, set_of({1, 2, 3}));
  ASSERT_EQ(admit(led.cluster, led.leader, set_of({4})), Code::ok);
  EXPECT_EQ(led.log().change_members({.add = set_of({4})}, 20 * kSecondNs), Code::ok) << "as it is";
  ASSERT_EQ(led.appender->append(bytes_of("after")).code, Code::ok);
  const Members now = led.log().members();
  EXPECT_TRUE(now.settled());
  EXPECT_EQ(now.voters, set_of({1, 2, 3, 4}));
  const Position last = led.log().tail();
  for (int id = 1; id <= 4; ++id) {
    ASSERT_EQ(led.cluster.log(id).wait_for(last, 10 * kSecondNs), Code::ok) << id;
    auto subscription = led.cluster.log(id).subscribe(Position{1}, {.views = true});
    ASSERT_TRUE(subscription) << subscription.error().message;
    std::vector<std::string> seen;
    Entry entry;
    while (entry.position < last && (*subscription)->next_wait(entry, kSecondNs) == Code::ok) {
      if (entry.members != nullptr) {
        seen.push_back("view " + std::to_string(entry.members->view.value) + " of " +
                       std::to_string(entry.members->voters.count()));
      } else {
        seen.emplace_back(reinterpret_cast<const char*>(entry.payload.data()),
                          entry.payload.size());
      }
    }
    EXPECT_EQ(seen, (std::vector<std::string>{"view 1 of 3", "before", "view 2 of 3", "view 3 of 4",
                                              "view 4 of 4", "after"}))
        << id;
  }
}

TEST(Member, AnAppendBoundToAViewIsRefusedInAnother) {
  Led led(with_spare());
  ASSERT_NE(led.appender, nullptr);
  const View first = led.log().members().view;
  EXPECT_EQ(led.appender->append(bytes_of("a"), {.view = first}).code, Code::ok);
  ASSERT_EQ(admit(led.cluster, led.leader, set_of({4})), Code::ok);
  EXPECT_EQ(led.appender->append(bytes_of("b"), {.view = first}).code, Code::wrong_view);
  const View now = led.log().members().view;
  EXPECT_EQ(led.appender->append(bytes_of("c"), {.view = now}).code, Code::ok);
  MemberChange late{.remove = set_of({4})};
  late.view = first;
  EXPECT_EQ(led.log().change_members(late, kSecondNs), Code::wrong_view);
}

TEST(Member, TheLeadGoesWhereItIsHandedAndComesBack) {
  Led led;
  ASSERT_NE(led.appender, nullptr);
  const int second = led.leader % 3 + 1;
  const ReplicaId to{static_cast<uint8_t>(second)};
  ASSERT_EQ(led.appender->append(bytes_of("one")).code, Code::ok);
  EXPECT_EQ(led.cluster.log(second).hand_over(to, kSecondNs), Code::not_leader);
  EXPECT_EQ(led.log().hand_over(ReplicaId{9}, kSecondNs), Code::not_found);
  Code code = Code::again;
  ASSERT_TRUE(led.cluster.until([&] {
    code = led.log().hand_over(to, kSecondNs);
    return code != Code::no_quorum;
  }));
  ASSERT_EQ(code, Code::ok);
  ASSERT_TRUE(led.cluster.until([&] { return led.cluster.log(second).leadership().is_self; }));
  int leads = 0;
  const auto appender = led.cluster.appender_at_leader(leads);
  ASSERT_NE(appender, nullptr);
  EXPECT_EQ(appender->append(bytes_of("two")).code, Code::ok);
}

TEST(Member, AHandOverOutlastsAPauseOfTheSuccessor) {
  Shape shape;
  shape.on_tcp = adapter_wanted() == nullptr;  // the successor persists nothing while it pauses
  shape.suspect_after_us = 20'000'000;
  Led led(shape);
  ASSERT_NE(led.appender, nullptr);
  ASSERT_EQ(led.appender->append(bytes_of("in step"), {.durability = Durability::all}).code,
            Code::ok);
  const int next = led.leader % 3 + 1;
  std::promise<void> pauses;
  const std::jthread pause([&] {
    (void)engine::EngineAccess::of(led.cluster.engine(next)).first_poller().call([&](uint64_t) {
      pauses.set_value();
      std::this_thread::sleep_for(std::chrono::milliseconds(400));  // twice as long as an attempt
    });
  });
  pauses.get_future().wait();
  ASSERT_EQ(led.appender->append(bytes_of("missed")).code, Code::ok);
  EXPECT_EQ(led.log().hand_over(ReplicaId{static_cast<uint8_t>(next)}, kPatienceNs / 6), Code::ok);
}

TEST(Member, ALeaderMayRemoveItself) {
  Led led;
  ASSERT_NE(led.appender, nullptr);
  ASSERT_EQ(led.appender->append(bytes_of("one")).code, Code::ok);
  const Code code = led.log().change_members(
      {.remove = just(ReplicaId{static_cast<uint8_t>(led.leader)}), .fewer_voters = true},
      10 * kSecondNs);
  EXPECT_TRUE(code == Code::ok || code == Code::not_leader) << name(code);
  int second = 0;
  ASSERT_TRUE(led.cluster.until([&] { return !led.log().leadership().is_self; }));
  const auto appender = led.cluster.appender_at_leader(second);
  ASSERT_NE(appender, nullptr);
  EXPECT_EQ(appender->append(bytes_of("two")).code, Code::ok);
  EXPECT_EQ(led.cluster.log(second).members().voters.count(), 2);
  EXPECT_FALSE(led.log().leadership().is_self);
}

}  // namespace
}  // namespace caisson::engine_test
