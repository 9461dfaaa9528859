// SPDX-License-Identifier: BSD-3-Clause
// Three nodes with disks, and a voter that is away.
#include <gtest/gtest.h>

#include "tests/engine/engine_cluster.hpp"

namespace caisson::engine_test {
namespace {

constexpr uint64_t kAwayRingBytes = 1 << 20;
constexpr size_t kAwayEntryBytes = 16 << 10;

Shape away_shape(bool on_disks, uint32_t voters_min = 0) {
  Shape shape;
  shape.on_disks = on_disks;
  shape.on_tcp = on_disks && adapter_wanted() == nullptr;
  shape.on_dpdk = false;
  shape.with_archives = false;  // the absent voter would not be in the way of appends
  shape.ring_bytes = kAwayRingBytes;
  shape.adjust = [voters_min](EngineOptions& options) {
    options.logs[0].absent = AbsentPolicy::demote;
    options.logs[0].voters_min = voters_min;
  };
  return shape;
}

// Appends so many bytes, and trims whatever may go. False: an append found no room in time.
bool append_and_trim(Led& led, uint64_t bytes, uint64_t patience_ns = kPatienceNs) {
  const std::string payload(kAwayEntryBytes, 'x');
  const auto room = [&] {
    if (const Position free = led.log().trimmable(); free.value != 0) (void)led.log().trim(free);
    const Marks marks = led.log().marks();
    return (marks.committed.value - marks.trimmed.value) * kAwayEntryBytes <
           kAwayRingBytes * 13 / 16;
  };
  for (uint64_t done = 0; done < bytes; done += payload.size()) {
    if (!led.cluster.until(room, patience_ns)) return false;
    if (led.appender->append(bytes_of(payload)).code != Code::ok) return false;
  }
  return true;
}

// The virtual machines with an adapter have no disk.
bool has_no_disk() { return getenv("CAISSON_GUEST") != nullptr; }

TEST(Disks_R61, EntriesSurviveAFailoverAndARestartOfAll) {
  if (has_no_disk()) GTEST_SKIP() << "this machine has no disk";
  Led led(away_shape(true));
  ASSERT_TRUE(led.appender);
  ASSERT_EQ(led.appender->append(bytes_of("one")).code, Code::ok);
  led.appender.reset();
  led.cluster.close(led.leader);
  led.appender = led.cluster.appender_at_leader(led.leader);
  ASSERT_TRUE(led.appender);
  ASSERT_EQ(led.appender->append(bytes_of("two")).code, Code::ok);
  led.appender.reset();
  for (int id = 1; id <= 3; ++id) led.cluster.close(id);
  for (int id = 1; id <= 3; ++id) ASSERT_NO_FATAL_FAILURE(led.cluster.open(id));
  const std::vector<std::string> both{"one", "two"};
  for (int id = 1; id <= 3; ++id)
    EXPECT_TRUE(led.cluster.until([&] { return led.cluster.contents(id) == both; })) << id;
}

class AbsentVoter_R62 : public testing::TestWithParam<bool> {
  void SetUp() override {
    if (GetParam() && has_no_disk()) GTEST_SKIP() << "this machine has no disk";
  }
};

TEST_P(AbsentVoter_R62, StopsNothingAndGetsItsVoteBackFromAnotherLeader) {
  Led led(away_shape(GetParam()));
  ASSERT_TRUE(led.appender);
  const int away = led.leader % 3 + 1, other = away % 3 + 1;
  led.cluster.close(away);
  ASSERT_TRUE(append_and_trim(led, 10 * kAwayRingBytes));
  EXPECT_TRUE(led.log().members().away.has(ReplicaId{static_cast<uint8_t>(away)}));

  led.appender.reset();
  ASSERT_TRUE(led.cluster.until([&] {
    (void)led.log().hand_over(ReplicaId{static_cast<uint8_t>(other)}, kSecondNs);
    return led.cluster.log(other).leadership().is_self;
  }));
  ASSERT_NO_FATAL_FAILURE(led.cluster.open(away));
  EXPECT_TRUE(led.cluster.until([&] {
    const Members members = led.cluster.log(away).members();
    return members.view == led.cluster.log(other).members().view && members.settled() &&
           members.voters.count() == 3 && members.away.empty();
  }));
}

TEST_P(AbsentVoter_R62, KeepsItsVoteAtTheMinimumOfVoters) {
  Led led(away_shape(GetParam(), 3));
  ASSERT_TRUE(led.appender);
  led.cluster.close(led.leader % 3 + 1);
  EXPECT_FALSE(append_and_trim(led, 2 * kAwayRingBytes, 3 * kSecondNs));
  EXPECT_EQ(led.log().members().voters.count(), 3);
}

INSTANTIATE_TEST_SUITE_P(, AbsentVoter_R62, testing::Bool(),
                         [](const auto& with) { return with.param ? "TcpAndDisks" : "Memory"; });

}  // namespace
}  // namespace caisson::engine_test
