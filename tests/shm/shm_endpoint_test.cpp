// SPDX-License-Identifier: BSD-3-Clause
// Properties of the shared-memory endpoint that other fabrics do not have. tests/transport checks
// the common ones.
#include "transport/shm/shm_endpoint.hpp"

#include <gmock/gmock.h>
#include <rapidcheck/gtest.h>

#include <filesystem>

#include "tests/shm/endpoints.hpp"

namespace caisson::transport::shm {
namespace {

using namespace testing;  // NOLINT

class ShmEndpointTest : public ::testing::Test {
 protected:
  void SetUp() override {
    create_regions(directory_);
    a_ = std::make_unique<Replica>(directory_, kA);
    b_ = std::make_unique<Replica>(directory_, kB);
    c_ = std::make_unique<Replica>(directory_, kC);
  }

  // A takes up grants of B and C.
  void lead(Offset from = Offset{0}) {
    for (Replica* target : {b_.get(), c_.get()}) {
      ASSERT_EQ(target->endpoint.revoke_all(), Code::ok);
      const auto grant = target->endpoint.grant(kA, Term{1});
      ASSERT_TRUE(grant) << grant.error().message;
      ASSERT_EQ(a_->endpoint.attach(target == b_.get() ? kB : kC, *grant, from), Code::ok);
    }
  }

  std::vector<Completion> poll(Replica& replica) {
    std::vector<Completion> out(8);
    out.resize(replica.endpoint.poll(out));
    return out;
  }

  Scratch directory_;
  std::unique_ptr<Replica> a_, b_, c_;
  const ReplicaSet both_ = set_of({kB, kC});
};

// Upkeep follows what the target has re-homed: the window of a writer that does not know yet that
// it was revoked must not move to the segments its successor writes to.
TEST_F(ShmEndpointTest, ARevokedWriterThatFollowsStoresNothingBehindANewGrant) {
  lead();
  const auto old_bytes = filled(64, 22);
  a_->endpoint.fan_out(both_, Offset{0}, old_bytes.data(), 64);
  ASSERT_EQ(b_->endpoint.revoke_all(), Code::ok);
  const auto grant = b_->endpoint.grant(kC, Term{2});
  ASSERT_TRUE(grant);
  ASSERT_EQ(c_->endpoint.attach(kB, *grant, Offset{0}), Code::ok);
  const auto new_bytes = filled(64, 23);
  c_->endpoint.fan_out(set_of({kB}), Offset{64}, new_bytes.data(), 64);
  ASSERT_EQ(a_->endpoint.maintain(), Code::ok);
  a_->endpoint.fan_out(both_, Offset{64}, old_bytes.data(), 64);
  EXPECT_EQ(std::memcmp(b_->region->ring_data() + 64, new_bytes.data(), 64), 0);
}

TEST_F(ShmEndpointTest, ARevocationMovesOnlyWhatIsAtStake) {
  lead();
  const auto bytes = filled(kSegment, 7);
  for (uint64_t at = 0; at < 5 * kSegment; at += kSegment) {
    a_->endpoint.fan_out(both_, Offset{at}, bytes.data(), kSegment);
  }
  const auto before = b_->region->manifest().slot_of_segment;
  ASSERT_EQ(b_->endpoint.revoke_all(), Code::ok);
  const auto after = b_->region->manifest().slot_of_segment;
  for (size_t i = 0; i < before.size(); ++i) {
    EXPECT_EQ(before[i] == after[i], i != 4) << "segment " << i;
  }
  ASSERT_EQ(b_->endpoint.revoke_all(), Code::ok);
  EXPECT_EQ(b_->region->manifest().slot_of_segment, after) << "nothing more is at stake";
}

TEST_F(ShmEndpointTest, ANewGrantContinuesOnTheMovedSegments) {
  lead();
  const auto bytes = filled(4 * 64, 8);
  a_->endpoint.fan_out(both_, Offset{0}, bytes.data(), 64);
  lead(Offset{64});
  a_->endpoint.fan_out(both_, Offset{64}, bytes.data() + 64, 64);
  a_->endpoint.complete_through(both_, true, Offset{128});
  EXPECT_EQ(poll(*a_).size(), 3u);
  EXPECT_EQ(std::memcmp(b_->region->ring_data(), bytes.data(), 128), 0);
  EXPECT_EQ(std::memcmp(c_->region->ring_data(), bytes.data(), 128), 0);
}

TEST_F(ShmEndpointTest, GrantsAreNeverReusedAndOneIsOpenAtATime) {
  ASSERT_EQ(b_->endpoint.revoke_all(), Code::ok);
  const auto first = b_->endpoint.grant(kA, Term{1});
  ASSERT_TRUE(first);
  EXPECT_FALSE(b_->endpoint.grant(kC, Term{2}));
  ASSERT_EQ(b_->endpoint.revoke_all(), Code::ok);
  const auto second = b_->endpoint.grant(kA, Term{1});
  ASSERT_TRUE(second);
  EXPECT_GT(second->generation, first->generation);
  ASSERT_EQ(a_->endpoint.attach(kB, *first, Offset{0}), Code::ok);
  const auto completions = poll(*a_);
  ASSERT_EQ(completions.size(), 1u);
  EXPECT_EQ(completions[0].code, Code::fenced) << "an old grant is fenced from the start";
}

TEST_F(ShmEndpointTest, ForeignGrantsAreRefused) {
  Grant grant;
  grant.generation = 1;
  EXPECT_EQ(a_->endpoint.attach(kB, grant, Offset{0}), Code::invalid);
  ASSERT_EQ(c_->endpoint.revoke_all(), Code::ok);
  const auto of_c = c_->endpoint.grant(kA, Term{1});
  ASSERT_TRUE(of_c);
  EXPECT_EQ(a_->endpoint.attach(kB, *of_c, Offset{0}), Code::wrong_cluster);
}

// A copy has the region's uuid: only the path tells that the replica uses another file by now.
TEST_F(ShmEndpointTest, WriterFollowsARegionWhoseFileACopyReplaced) {
  lead();
  const std::string path = region_path(directory_, kB);
  b_.reset();
  std::filesystem::copy_file(path, path + ".copy");
  std::filesystem::rename(path + ".copy", path);
  EXPECT_EQ(a_->endpoint.standing_of(kB).promised, Term{}) << "the old file proves nothing";
  b_ = std::make_unique<Replica>(directory_, kB);
  b_->endpoint.publish_promise(Term{5}, 1);
  lead();
  const auto bytes = filled(64, 24);
  a_->endpoint.fan_out(both_, Offset{0}, bytes.data(), 64);
  a_->endpoint.complete_through(both_, true, Offset{64});
  EXPECT_EQ(poll(*a_).size(), 3u);
  EXPECT_EQ(std::memcmp(b_->region->ring_data(), bytes.data(), 64), 0);
  EXPECT_EQ(a_->endpoint.standing_of(kB).promised, Term{5});
}

TEST_F(ShmEndpointTest, WarmingTellsWhatIsWrong) {
  const auto unnamed = a_->endpoint.warm(ReplicaId{9});
  ASSERT_FALSE(unnamed);
  EXPECT_EQ(unnamed.error().code, Code::not_found);
  c_.reset();
  std::filesystem::remove(region_path(directory_, kC));
  const auto missing = a_->endpoint.warm(kC);
  ASSERT_FALSE(missing);
  EXPECT_EQ(missing.error().code, Code::amnesia);
  EXPECT_THAT(missing.error().message, ::testing::HasSubstr("replica-3"));
  EXPECT_TRUE(a_->endpoint.warm(kB));
}

TEST_F(ShmEndpointTest, ReplicasOfUnequalGeometryAreRefused) {
  c_.reset();
  std::filesystem::remove(region_path(directory_, kC));
  ASSERT_TRUE(pmem::FileRegion::create(region_path(directory_, kC),
                                       pmem::testing::small_region(2 * kRing)));
  const auto warmed = a_->endpoint.warm(kC);
  ASSERT_FALSE(warmed);
  EXPECT_EQ(warmed.error().code, Code::invalid);
}

TEST_F(ShmEndpointTest, StandingOfAnUnmappedPeerIsUnknown) {
  TargetCell cell;
  cell.validated = Position{17};
  b_->endpoint.publish(cell);
  b_->endpoint.publish_promise(Term{5}, 77);
  EXPECT_EQ(a_->endpoint.standing_of(kB).promised.value, 0u);
  EXPECT_EQ(a_->endpoint.target_cell(kB).validated.value, 0u);
  ASSERT_TRUE(a_->endpoint.warm(kB));
  EXPECT_EQ(a_->endpoint.standing_of(kB).promised.value, 5u);
  EXPECT_EQ(a_->endpoint.target_cell(kB).validated.value, 17u);
}

TEST_F(ShmEndpointTest, CommitMarksReachTheLiveTargetsOnly) {
  lead();
  ASSERT_EQ(c_->endpoint.revoke_all(), Code::ok);
  a_->endpoint.write_commit_cell(both_, {Term{1}, Position{9}, 77, Position{2}});
  EXPECT_EQ(b_->endpoint.commit_cell(kA).committed.value, 9u);
  EXPECT_EQ(c_->endpoint.commit_cell(kA).committed.value, 0u);
}

TEST_F(ShmEndpointTest, MaintenanceTakesOrphansBackOnceTheirWriterHasFollowed) {
  const auto bytes = filled(64, 11);
  for (int round = 0; round < 20; ++round) {
    lead();
    a_->endpoint.fan_out(both_, Offset{0}, bytes.data(), 64);
    ASSERT_EQ(b_->endpoint.maintain(), Code::ok);
    EXPECT_LE(b_->region->manifest().tainted.size(), 1u);
    EXPECT_EQ(b_->region->spare_slots_ready(), pmem::kSpareSlotsDefault);
  }
}

TEST_F(ShmEndpointTest, PeerThatHasRehomedASegmentAsksForMaintenance) {
  lead();
  ASSERT_EQ(c_->endpoint.maintain(), Code::ok);
  EXPECT_FALSE(c_->endpoint.changed_since_warm(kB));
  a_->endpoint.fan_out(both_, Offset{0}, filled(64, 11).data(), 64);
  ASSERT_EQ(b_->endpoint.revoke_all(), Code::ok);
  EXPECT_TRUE(c_->endpoint.changed_since_warm(kB));
  EXPECT_FALSE(c_->endpoint.changed_since_warm(kA));
  ASSERT_EQ(c_->endpoint.maintain(), Code::ok);
  EXPECT_FALSE(c_->endpoint.changed_since_warm(kB));
}

TEST_F(ShmEndpointTest, PeerWhoseFileIsCutShortAsksForMaintenanceOnlyOnce) {
  ASSERT_EQ(c_->endpoint.maintain(), Code::ok);
  const std::string path = b_->region->path();
  b_.reset();
  std::filesystem::resize_file(path, 0);
  ASSERT_EQ(c_->endpoint.maintain(), Code::ok);
  EXPECT_FALSE(c_->endpoint.changed_since_warm(kB));
}

TEST(ShmEndpointStart, SlotsComeBackFromAWriterThatStartedBeforeItsTarget) {
  const Scratch directory;
  create_regions(directory);
  Replica writer(directory, kA);
  ASSERT_TRUE(writer.endpoint.warm(kB));
  Replica target(directory, kB);
  const auto grant = target.endpoint.grant(kA, Term{1});
  ASSERT_TRUE(grant);
  ASSERT_EQ(writer.endpoint.attach(kB, *grant, Offset{0}), Code::ok);
  writer.endpoint.fan_out(set_of({kB}), Offset{0}, filled(64, 11).data(), 64);
  ASSERT_EQ(target.endpoint.revoke_all(), Code::ok);
  ASSERT_EQ(target.region->manifest().tainted.size(), 1u);
  ASSERT_TRUE(writer.endpoint.warm(kB));
  ASSERT_EQ(target.endpoint.maintain(), Code::ok);
  EXPECT_TRUE(target.region->manifest().tainted.empty());
}

TEST_F(ShmEndpointTest, RevocationsWithoutMaintenanceLetTheFileKeepItsSize) {
  const auto bytes = filled(64, 11);
  const auto before = std::filesystem::file_size(b_->region->path());
  for (int round = 0; round < 20; ++round) {
    lead();
    a_->endpoint.fan_out(both_, Offset{0}, bytes.data(), 64);
  }
  EXPECT_EQ(std::filesystem::file_size(b_->region->path()), before);
}

TEST_F(ShmEndpointTest, RestartBeforeMaintenanceLetsTheFileKeepItsSize) {
  const auto bytes = filled(64, 11);
  const std::string path = b_->region->path();
  const auto before = std::filesystem::file_size(path);
  for (int round = 0; round < 4; ++round) {
    lead();
    a_->endpoint.fan_out(both_, Offset{0}, bytes.data(), 64);
  }
  b_.reset();
  const auto again = pmem::FileRegion::open(path, pmem::PersistenceChoice::emulated);
  ASSERT_TRUE(again) << again.error().message;
  EXPECT_EQ((*again)->manifest().tainted.size(), 3u);
  EXPECT_EQ(std::filesystem::file_size(path), before);
}

RC_GTEST_FIXTURE_PROP(ShmEndpointTest, RingsAgreeWhateverTheSizesAndAlignments,
                      (const std::vector<uint16_t>& sizes, uint8_t skew)) {
  lead();
  uint64_t at = kRing - 4096;
  const auto source = filled(70000, skew + 1ul);
  for (const uint16_t n : sizes) {
    a_->endpoint.fan_out(both_, Offset{at}, source.data() + skew, n);
    at += n;
  }
  RC_ASSERT(a_->ring() == b_->ring());
  RC_ASSERT(a_->ring() == c_->ring());
}

}  // namespace
}  // namespace caisson::transport::shm
