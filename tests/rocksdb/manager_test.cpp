// SPDX-License-Identifier: BSD-3-Clause
// A database with an SstFileManager of the caller.
#include <rocksdb/sst_file_manager.h>

#include "tests/rocksdb/database_fixture.hpp"

namespace caisson::rocks_test {
namespace {

struct RocksManager : RocksDatabaseTest {
  Result<void> open_with_manager() {
    options.rocksdb.sst_file_manager = manager;
    options.rocksdb.enable_blob_files = true;
    return open();
  }
  // Leaves one live file of each kind, and makes others obsolete.
  void overwrite() {
    for (const char* value : {"1", "2", "3"}) {
      ASSERT_DONE(db().Put({}, "key", value));
      ASSERT_DONE(db().Flush({}));
    }
    ASSERT_DONE(rewrite_all(db()));
  }
  bool follower_keeps_one_of_each() {
    return eventually([&] {
      return replicated_files(".sst").size() == 1 && replicated_files(".blob").size() == 1 &&
             replicated_files(".log").size() == 1;
    });
  }

  std::shared_ptr<rocksdb::SstFileManager> manager{
      rocksdb::NewSstFileManager(rocksdb::Env::Default())};
};

TEST_F(RocksManager, DeletionsReachTheFollowersAndTrashStaysLocal) {
  manager->SetDeleteRateBytesPerSecond(1);
  manager->SetMaxTrashDBRatio(1000);
  ASSERT_OK(open_with_manager());
  overwrite();
  EXPECT_TRUE(follower_keeps_one_of_each());
  EXPECT_NE(local_files(".trash"), Names{});
  EXPECT_EQ(replicated_files(".trash"), Names{});
  fail_over();
  EXPECT_EQ(get("key"), "3");
}

TEST_F(RocksManager, OpeningFreesTheObsoleteFilesOfACheckpoint) {
  options.rocksdb.enable_blob_files = true;
  ASSERT_OK(open());
  ASSERT_DONE(db().DisableFileDeletions());
  overwrite();
  ASSERT_GT(replicated_files(".log").size(), 2U);
  ASSERT_OK(open_with_manager());
  // The opening begins a second write-ahead log.
  EXPECT_TRUE(eventually([&] {
    return replicated_files(".sst").size() == 1 && replicated_files(".blob").size() == 1 &&
           replicated_files(".log").size() <= 2;
  }));
  fail_over();
  EXPECT_EQ(get("key"), "3");
}

TEST_F(RocksManager, SpaceLimitStopsWritesAndKeepsTheLead) {
  manager->SetMaxAllowedSpaceUsage(1);
  ASSERT_OK(open_with_manager());
  ASSERT_DONE(db().Put({}, "key", "1"));
  EXPECT_EQ(db().Flush({}).subcode(), rocksdb::Status::kSpaceLimit);
  EXPECT_EQ(db().Put({}, "key", "2").subcode(), rocksdb::Status::kSpaceLimit);
  manager->SetMaxAllowedSpaceUsage(0);
  ASSERT_OK(open());
  ASSERT_DONE(db().Put({}, "key", "3"));
}

TEST_F(RocksManager, FilesThatAnotherLeaderHasDeletedNoLongerCount) {
  ASSERT_OK(open_with_manager());
  overwrite();
  const int first = leader;
  options.rocksdb.sst_file_manager = nullptr;
  fail_over();
  overwrite();
  ASSERT_TRUE(move_lead(first));
  ASSERT_OK(open_with_manager());
  for (const auto& [path, bytes] : manager->GetTrackedFiles()) {
    std::error_code error;
    EXPECT_EQ(std::filesystem::file_size(path, error), bytes) << path;
  }
  EXPECT_EQ(get("key"), "3");
}

TEST_F(RocksManager, FlushOfAnotherDatabaseWithTheSameListenersDeletesNothing) {
  ASSERT_OK(open_with_manager());
  ASSERT_DONE(db().Put({}, "key", "only in the WAL"));
  rocksdb::Options same;
  same.create_if_missing = true;
  same.allow_fallocate = false;
  same.listeners = db().GetDBOptions().listeners;
  std::unique_ptr<rocksdb::DB> other;
  ASSERT_DONE(bench::open_into(
      other, [&](auto out) { return rocksdb::DB::Open(same, scratch / "other", out); }));
  for (int i = 0; i < 20; ++i) {
    ASSERT_DONE(other->Put({}, "key", "other"));
    ASSERT_DONE(other->Flush({}));
  }
  fail_over();
  EXPECT_EQ(get("key"), "only in the WAL");
}

}  // namespace
}  // namespace caisson::rocks_test
