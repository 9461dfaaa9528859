// SPDX-License-Identifier: BSD-3-Clause
// R56: when a new leader takes appends before it has reached a far standby.
#include "core/replication/leader/far_standby.hpp"

#include <gtest/gtest.h>

namespace caisson::replication {
namespace {

class FarStandby_R56 : public testing::Test {
 protected:
  static constexpr ReplicaId kStandby{4};
  static constexpr Position kViewAt{10};

  void SetUp() override {
    view.voters = just(ReplicaId{1}) | just(ReplicaId{2}) | just(ReplicaId{3});
    view.learners = view.standbys = far;
    view.births[kStandby.value] = said.birth;
    ASSERT_TRUE(trusted());
  }
  bool trusted() const { return has_trailed(said, view, kViewAt, far); }

  ReplicaSet far = just(kStandby);
  log::Membership view;
  control::StandbyHolds said{kStandby, 77, kViewAt, Offset{4096}};
};

TEST_F(FarStandby_R56, IsNotTrustedWhileTheVotersChange) {
  view.outgoing = view.voters;
  EXPECT_FALSE(trusted());
}

TEST_F(FarStandby_R56, IsNotTrustedIfAVoterMayBeNearToIt) {
  far.add(ReplicaId{3});
  EXPECT_FALSE(trusted());
}

TEST_F(FarStandby_R56, IsNotTrustedIfItIsNear) {
  far = {};
  EXPECT_FALSE(trusted());
}

TEST_F(FarStandby_R56, IsNotTrustedWithAnotherRegion) {
  ++view.births[kStandby.value];
  EXPECT_FALSE(trusted());
}

TEST_F(FarStandby_R56, IsNotTrustedBeforeItHoldsTheView) {
  said.position = Position{kViewAt.value - 1};
  EXPECT_FALSE(trusted());
}

}  // namespace
}  // namespace caisson::replication
