// SPDX-License-Identifier: BSD-3-Clause
// P28 with real engines: the format level in the files, in the status, on the links and in backups.
#include <gmock/gmock.h>

#include <filesystem>
#include <fstream>

#include "core/engine/archive/archive_end.hpp"
#include "core/engine/backup/engine_backup.hpp"
#include "core/engine/files/engine_directory.hpp"
#include "core/engine/recovery/engine_recovery.hpp"
#include "core/links/links.hpp"
#include "pmem/file_region.hpp"
#include "tests/engine/engine_cluster.hpp"
#include "tests/engine/stored_level.hpp"
#include "tests/links/cluster_fixture.hpp"
#include "tests/support/must.hpp"

namespace caisson::engine_test {
namespace {

using test::must;

// Replica 4 is a spare, which has only the first of two logs.
Shape two_logs_and_a_spare() {
  Shape shape;
  shape.replicas = 4;
  shape.logs = {"main", "other"};
  shape.ring_bytes = 1 << 20;
  shape.adjust = [](EngineOptions& options) {
    options.peers[3].spare = true;
    if (options.replica == ReplicaId{4}) options.logs.pop_back();
  };
  return shape;
}

void write_levels(const Cluster& cluster, int id, uint32_t level) {
  for (const LogOptions& each : cluster.options(id).logs)
    write_level(engine::region_path(cluster.home(id), each.name), level);
}

// The cluster is left stopped, as release 0.2.0 leaves it.
void take_to_the_old_level(Cluster& cluster) {
  for (int id = 1; id <= cluster.shape().replicas; ++id) cluster.close(id);
  for (int id = 1; id <= cluster.shape().replicas; ++id) write_levels(cluster, id, kLevelOf020);
}

bool waits_for(Cluster& cluster, std::string_view name, uint8_t id) {
  return cluster.until([&] {
    const monitoring::LogStatus status = must(cluster.log(cluster.leader(name), name).status());
    return status.format_level == kLevelOf020 &&
           status.format_waits_for == std::vector{ReplicaId{id}};
  });
}

bool rises(Cluster& cluster, std::string_view name) {
  return cluster.until([&] {
    return std::ranges::all_of(std::array{1, 2, 3}, [&](int id) {
      const monitoring::LogStatus status = must(cluster.log(id, name).status());
      return status.format_level == kOwnLevel && status.format_waits_for.empty();
    });
  });
}

TEST(FormatLevel_P28, NewClusterHasTheLevelInItsFilesThoughASpareIsDown) {
  Cluster cluster(two_logs_and_a_spare());
  cluster.create_all();
  for (int id = 1; id <= 3; ++id) cluster.open(id);
  ASSERT_FALSE(HasFatalFailure());
  ASSERT_TRUE(rises(cluster, "main") && rises(cluster, "other"));
  for (int id = 1; id <= 3; ++id) {
    cluster.close(id);
    for (const std::string& name : cluster.shape().logs)
      EXPECT_EQ(superblock_in(engine::region_path(cluster.home(id), name)).level, kOwnLevel);
  }
}

TEST(FormatLevel_P28, NodeAloneRaisesTheLevelOfItsOldFiles) {
  Led led(Shape{.replicas = 1});
  ASSERT_NE(led.appender, nullptr);
  ASSERT_EQ(led.appender->append(bytes_of("old")).code, Code::ok);
  led.appender.reset();
  take_to_the_old_level(led.cluster);
  led.cluster.open(1);
  ASSERT_FALSE(HasFatalFailure());
  EXPECT_TRUE(
      led.cluster.until([&] { return must(led.log().status()).format_level == kOwnLevel; }));
  EXPECT_THAT(led.cluster.contents(1), testing::ElementsAre("old"));
}

TEST(FormatLevel_P28, RiseIsLoggedOnceAndNotAtEachStart) {
  Shape shape{.replicas = 1};
  shape.adjust = [](EngineOptions& options) {
    options.log_level = "info";
    options.log_file = options.directory + ".log";
  };
  Cluster cluster(shape);
  cluster.create_all();
  take_to_the_old_level(cluster);
  const auto rises_logged = [&] {
    std::ifstream file(cluster.options(1).log_file);
    int count = 0;
    for (std::string line; std::getline(file, line);)
      count += line.contains("log main: the format level has risen to 3") ? 1 : 0;
    return count;
  };
  cluster.open(1);
  ASSERT_FALSE(HasFatalFailure());
  ASSERT_TRUE(cluster.until([&] { return rises_logged() == 1; }));
  cluster.close(1);
  cluster.open(1);
  ASSERT_EQ(cluster.leader(), 1);
  cluster.close(1);
  EXPECT_EQ(rises_logged(), 1);
}

TEST(FormatLevel_P28, VotersThatWereGivenUpHoldTheLevelBack) {
  Cluster cluster(Shape{.replicas = 3});
  cluster.start();
  ASSERT_FALSE(HasFatalFailure());
  ASSERT_NE(cluster.leader(), 0);
  take_to_the_old_level(cluster);
  for (const int id : {2, 3}) std::filesystem::remove_all(cluster.home(id));
  const EngineOptions options = cluster.options(1);
  must(engine::recover_log(options, options.logs[0], just(ReplicaId{2}) | just(ReplicaId{3})));
  cluster.open(1);
  ASSERT_FALSE(HasFatalFailure());
  EXPECT_TRUE(cluster.until([&] {
    const monitoring::LogStatus status = must(cluster.log(1).status());
    return status.format_level == kLevelOf020 &&
           status.format_waits_for == std::vector{ReplicaId{2}, ReplicaId{3}};
  }));
}

TEST(FormatLevel_P28, EveryLogWaitsForAMemberOfOneLogThatIsDown) {
  Cluster cluster(two_logs_and_a_spare());
  cluster.start();
  ASSERT_FALSE(HasFatalFailure());
  ASSERT_TRUE(cluster.until([&] {
    const MemberChange change{.learn = just(ReplicaId{4})};
    return cluster.log(cluster.leader()).change_members(change, kPatienceNs) == Code::ok;
  }));
  // All voters have to hold that view when they start again.
  ASSERT_TRUE(cluster.until([&] {
    return std::ranges::all_of(std::array{1, 2, 3}, [&](int id) {
      return cluster.log(id).members().learners == just(ReplicaId{4});
    });
  }));
  take_to_the_old_level(cluster);
  for (int id = 1; id <= 3; ++id) cluster.open(id);
  ASSERT_FALSE(HasFatalFailure());
  ASSERT_TRUE(waits_for(cluster, "main", 4));
  ASSERT_TRUE(waits_for(cluster, "other", 4));
  int leader = 0;
  const auto appender = cluster.appender_at_leader(leader);
  ASSERT_NE(appender, nullptr);
  cluster.open(4);
  ASSERT_TRUE(cluster.until([&] {
    EXPECT_EQ(appender->append(bytes_of("during the rise")).code, Code::ok);
    return must(cluster.log(4).status()).format_level == kOwnLevel;
  }));
  EXPECT_TRUE(rises(cluster, "main"));
  EXPECT_TRUE(rises(cluster, "other"));
}

TEST(FormatLevel_P28, OlderNodeHoldsTheLevelWhileItRunsAndIsRefusedAfterTheRise) {
  Cluster cluster(two_logs_and_a_spare());
  cluster.create_all();
  for (int id = 1; id <= 3; ++id) cluster.open(id);
  ASSERT_FALSE(HasFatalFailure());
  // Until a log has served, it elects no leader without every founder.
  ASSERT_TRUE(cluster.leader("main") != 0 && cluster.leader("other") != 0);
  ASSERT_TRUE(cluster.until([&] {
    return std::ranges::all_of(std::array{1, 2, 3}, [&](int id) {
      return cluster.log(id, "main").tail() != Position{} &&
             cluster.log(id, "other").tail() != Position{};
    });
  }));
  take_to_the_old_level(cluster);
  links::LinksOptions older = links::links_options(cluster.options(4));
  older.formats = [] { return log::Formats{kLevelOf020, kLevelOf020}; };
  tests::NodeRecorder told;
  auto spare = must(links::Links::start(older, told));
  // The leaders have their links to the spare before the last member runs.
  for (const int id : {1, 2}) cluster.open(id);
  ASSERT_FALSE(HasFatalFailure());
  const auto has_heard = [&](uint8_t id) {
    return told.wait([&] {
      return std::ranges::count(told.frames, ReplicaId{id},
                                &std::pair<ReplicaId, std::string>::first) != 0;
    });
  };
  ASSERT_TRUE(has_heard(1) && has_heard(2));
  ASSERT_TRUE(waits_for(cluster, "main", 3) && waits_for(cluster, "other", 3));
  cluster.open(3);
  ASSERT_FALSE(HasFatalFailure());
  ASSERT_TRUE(waits_for(cluster, "main", 4));
  spare.reset();
  ASSERT_TRUE(rises(cluster, "main"));
  spare = must(links::Links::start(older, told));
  const std::string cure = "and the cluster is at level 3: upgrade node 4";
  EXPECT_TRUE(told.wait_problem("refuses: node 4 reads formats up to level 2, " + cure,
                                Code::wrong_version))
      << told.problems_text();
  EXPECT_TRUE(cluster.until(
      [&] { return must(cluster.engine(1).status()).peers.back().link_problem.contains(cure); }));
}

TEST(FormatLevel_P28, FilesOfALaterLevelAreRefusedAndStayAsTheyAre) {
  Cluster cluster(Shape{.replicas = 1});
  cluster.create_all();
  write_levels(cluster, 1, kOwnLevel + 1);
  const auto superblock_bytes = [&] {
    const std::string file = engine::region_path(cluster.home(1), "main");
    return must(must(pmem::FileRegion::open_read_only(file))->read_superblock());
  };
  const std::vector<std::byte> before = superblock_bytes();
  const EngineOptions options = cluster.options(1);
  const auto opened = Engine::open(options);
  ASSERT_FALSE(opened);
  EXPECT_EQ(opened.error().code, Code::wrong_version);
  EXPECT_THAT(opened.error().message, testing::HasSubstr("use a newer caisson"));
  EXPECT_EQ(superblock_bytes(), before);
  const auto copy =
      engine::BackupDraft::copy(options, options.logs[0], cluster.directory() + "/copy");
  ASSERT_FALSE(copy);
  EXPECT_EQ(copy.error().code, Code::wrong_version);
}

TEST(FormatLevel_P28, BackupHasTheLevelThatItsReplicaHadAfterTheCopy) {
  Led led(Shape{.replicas = 1});
  ASSERT_NE(led.appender, nullptr);
  ASSERT_EQ(led.appender->append(bytes_of("kept")).code, Code::ok);
  led.appender.reset();
  take_to_the_old_level(led.cluster);
  const EngineOptions options = led.cluster.options(1);
  const log::Superblock at_the_begin =
      superblock_in(engine::region_path(options.directory, "main"));
  const auto level_of_backup = [&](const std::string& name) {
    const std::string file = led.cluster.directory() + "/" + name;
    must(engine::BackupDraft::copy(options, options.logs[0], file, &at_the_begin)
             .and_then(
                 [](const auto& draft) { return draft->finish(draft->log().report.through); }));
    return superblock_in(file).level;
  };
  EXPECT_EQ(level_of_backup("before"), kLevelOf020);
  write_levels(led.cluster, 1, kOwnLevel);
  EXPECT_EQ(level_of_backup("meanwhile"), kOwnLevel);
}

// An archive does not say at which level its entries were written.
TEST(FormatLevel_P28, BackupOfAnArchiveAloneHasTheHighestLevel) {
  Led led(Shape{.replicas = 1, .with_archives = true});
  ASSERT_NE(led.appender, nullptr);
  const Completion done = led.appender->append(bytes_of("kept"));
  ASSERT_EQ(done.code, Code::ok);
  led.appender.reset();
  const EngineOptions options = led.cluster.options(1);
  ASSERT_TRUE(led.cluster.until([&] {
    const auto end = engine::end_of_archive(options, options.logs[0]);
    return end && end->superblock.committed >= done.position;
  }));
  led.cluster.close(1);
  const auto draft = must(engine::BackupDraft::copy_archive_end(options, options.logs[0],
                                                                led.cluster.directory() + "/copy"));
  EXPECT_EQ(draft->log().superblock.level, kOwnLevel);
}

}  // namespace
}  // namespace caisson::engine_test
