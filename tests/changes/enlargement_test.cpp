// SPDX-License-Identifier: BSD-3-Clause
// The ring of a log grows.
#include "core/engine/files/enlargement.hpp"

#include <gmock/gmock.h>

#include <fstream>

#include "base/shell_word.hpp"
#include "core/engine/logs/hosted_log.hpp"
#include "core/replication/salvage.hpp"
#include "pmem/peer_mapping.hpp"
#include "tests/changes/changing_cluster.hpp"
#include "transport/shm/control_format.hpp"

namespace caisson::engine_test {
namespace {

class Enlargement_R52 : public testing::TestWithParam<bool> {
 protected:
  void SetUp() override {
    ASSERT_NO_FATAL_FAILURE(cluster_.start());
    ASSERT_TRUE(cluster_.spreads("first"));
    larger_.ring_bytes *= 4;
    larger_.segment_bytes *= 2;
    larger_.salvage_bytes = replication::kLargeAreaBytes;
  }
  static Shape with_several_pieces() {
    Shape shape = shape_on(GetParam());
    shape.ring_bytes = 4 << 20;
    return shape;
  }
  // 64 entries fill the old ring. All but the last `kept` are trimmed.
  void append(int entries, uint64_t kept = 40) {
    int leader = 0;
    const auto appender = cluster_.appender_at_leader(leader);
    for (int i = 0; i < entries; ++i) {
      const Completion done =
          appender->append(bytes_of(std::to_string(++number_) + std::string(65'000, 'x')),
                           {.timeout_ns = 20 * kSecondNs});
      ASSERT_EQ(done.code, Code::ok);
      if (i % 8 != 0 || done.position.value <= kept) continue;
      ASSERT_TRUE(cluster_.until([&] {
        return cluster_.log(leader).trim(Position{done.position.value - kept}) == Code::ok;
      }));
    }
    ASSERT_TRUE(cluster_.spreads("after " + std::to_string(number_)));
  }
  std::string path(int id) const { return engine::region_path(cluster_.home(id), "main"); }
  void prepare(int id, engine::HeadStart* ahead) {
    must(engine::prepare_enlargement(cluster_.options(id), larger_,
                                     &cluster_.node(id).logs().find("main")->log, ahead));
  }
  // No peer can repair the new ring, because all are closed.
  void expect_entries_to_stay(const std::array<engine::HeadStart*, 4>& ahead) {
    const std::vector<std::string> held = cluster_.contents(cluster_.leader());
    for (int id = 1; id <= 3; ++id)  // a follower trims later
      ASSERT_TRUE(cluster_.until([&] { return cluster_.contents(id) == held; }));
    for (int id = 1; id <= 3; ++id) must(cluster_.node(id).remove_log("main", Leaving::at_once));
    for (uint8_t id = 1; id <= 3; ++id) {
      must(engine::enlarge(cluster_.options(id), larger_, ahead[id]));
      for (int opening = 0; opening < 2; ++opening) {  // the second one reads the file
        must(cluster_.node(id).add_log(larger_, {}, ahead[id]));
        EXPECT_TRUE(cluster_.contents(id) == held)
            << int{id} << " has " << cluster_.contents(id).size() << " of " << held.size();
        must(cluster_.node(id).remove_log("main", Leaving::at_once));
      }
    }
    for (int id = 1; id <= 3; ++id) must(cluster_.node(id).add_log(larger_));
  }

  ChangingCluster cluster_{with_several_pieces()};
  LogOptions larger_ = cluster_.options(1).logs[0];
  int number_ = 0;
};

TEST_P(Enlargement_R52, WrappedRingKeepsItsEntriesWithEachKindOfPreparation) {
  engine::HeadStart ahead;
  ASSERT_NO_FATAL_FAILURE(append(100));
  prepare(1, &ahead);
  prepare(2, nullptr);
  ASSERT_NO_FATAL_FAILURE(append(45));
  expect_entries_to_stay({nullptr, &ahead});
  append(300, 200);
}

TEST_P(Enlargement_R52, OutdatedCancelledOrTornPreparationDoesNoHarm) {
  engine::HeadStart outdated, cancelled;
  prepare(1, &outdated);
  must(cluster_.node(1).remove_log("main", Leaving::at_once));
  must(cluster_.node(1).add_log(cluster_.options(1).logs[0]));
  prepare(2, &cancelled);
  engine::cancel_enlargement(cluster_.options(2), "main");
  EXPECT_FALSE(std::filesystem::exists(path(2) + ".larger"));
  prepare(3, nullptr);
  std::fstream(path(3) + ".larger")
      << std::string(std::filesystem::file_size(path(3) + ".larger"), 't');
  ASSERT_NO_FATAL_FAILURE(append(80));
  expect_entries_to_stay({nullptr, &outdated, &cancelled});
}

TEST_P(Enlargement_R52, LeaderThatHasNotSwitchedCommitsNothing) {
  const int leader = cluster_.leader();
  const auto appender = cluster_.appender(leader);
  // An engine that ends revokes nothing, like a process that dies.
  for (const int id : {leader % 3 + 1, (leader + 1) % 3 + 1}) {
    cluster_.close(id);
    const auto old = must(
        pmem::PeerMapping::open(path(id), Persistence::none, pmem::BackingFile::Access::onlooker));
    must(engine::enlarge(cluster_.options(id), larger_));
    EXPECT_EQ(reinterpret_cast<const transport::shm::Control*>(old->control().data())->grant.open,
              0U);
  }
  EXPECT_FALSE(cluster_.log(leader).read_point(ReadPath::leader, kSecondNs / 50));
  EXPECT_NE(appender->append(bytes_of("lost"), {.timeout_ns = kSecondNs / 2}).code, Code::ok);
}

TEST_P(Enlargement_R52, QuorumThatHasSwitchedGoesOn) {
  const int late = cluster_.leader();
  for (const int id : {late % 3 + 1, (late + 1) % 3 + 1}) {
    must(cluster_.node(id).remove_log("main", Leaving::at_once));
    must(engine::enlarge(cluster_.options(id), larger_));
    must(cluster_.node(id).add_log(larger_));
  }
  EXPECT_TRUE(cluster_.spreads("larger", {late}));
}

TEST_P(Enlargement_R52, SuperblockOrphansAndUuidStay) {
  EXPECT_EQ(outcome_of(engine::enlarge(cluster_.options(1), larger_)), Code::busy);
  for (int id = 1; id <= 3; ++id) cluster_.close(id);
  auto region = must(pmem::FileRegion::open(path(1), pmem::PersistenceChoice::emulated, 0));
  log::Superblock superblock = must(log::decode_superblock(must(region->read_superblock())));
  superblock.damaged_through = Position{99};
  ASSERT_EQ(region->write_superblock(log::encode(superblock), pmem::Region::Slots::both), Code::ok);
  const log::Ring ring(region->ring_data(), superblock.ring_bytes);
  must(replication::SalvageArea(*region).keep(ring, superblock.trim, superblock.validated.end,
                                              Term{9}));
  const std::string orphans = text_of(replication::read_salvage(region->salvage()).at(0).bytes);
  const auto uuid = region->uuid();
  region.reset();

  for (int again = 0; again < 2; ++again) must(engine::enlarge(cluster_.options(1), larger_));
  const auto now = must(pmem::FileRegion::open_read_only(path(1)));
  superblock.ring_bytes = larger_.ring_bytes;
  EXPECT_EQ(must(log::decode_superblock(must(now->read_superblock()))), superblock);
  EXPECT_EQ(text_of(replication::read_salvage(now->salvage()).at(0).bytes), orphans);
  EXPECT_EQ(now->uuid(), uuid);
  EXPECT_EQ(outcome_of(engine::enlarge(cluster_.options(1), cluster_.options(1).logs[0])),
            Code::invalid);
  larger_.device = cluster_.directory() + "/device";
  EXPECT_EQ(outcome_of(engine::enlarge(cluster_.options(2), larger_)), Code::unsupported);
}

INSTANTIATE_TEST_SUITE_P(On, Enlargement_R52, testing::Bool(), medium_name);

// LeakSanitizer does not work under strace.
TEST(LargerFile_R52, IsFlushedBeforeItsRenamingAndItsDirectoryAfterwards) {
  const std::string command =
      "strace -E ASAN_OPTIONS=detect_leaks=0 -y -e trace=pwrite64,fsync,rename " +
      shell_word(std::filesystem::read_symlink("/proc/self/exe").string()) +
      " --gtest_filter='*SuperblockOrphansAndUuidStay/TcpAndDisks' 2>&1 >/dev/null";
  FILE* const pipe = ::popen(command.c_str(), "r");
  ASSERT_NE(pipe, nullptr);
  std::string calls;
  for (int next = 0; (next = std::fgetc(pipe)) != EOF;) calls += static_cast<char>(next);
  ASSERT_EQ(::pclose(pipe), 0) << calls;
  // That test enlarges twice, and the second call only flushes the directory.
  EXPECT_THAT(calls, testing::ContainsRegex("fsync[^\n]*/logs/main/[^\n]*\n"
                                            "rename[^\n]*region.larger[^\n]*\n"
                                            "(fsync[^\n]*/logs/main>[^\n]*\n){2}"));
}

}  // namespace
}  // namespace caisson::engine_test
