// SPDX-License-Identifier: BSD-3-Clause
// Close(), column families, and readers of the write-ahead log.
#include "tests/rocksdb/database_fixture.hpp"

namespace caisson::rocks_test {
namespace {

struct RocksCalls : RocksDatabaseTest {};

TEST_F(RocksCalls, CloseSavesAllWritesAndRefusesLaterOnes) {
  ASSERT_DONE(db().Put(without_wal(), "key", "unlogged"));
  const rocksdb::Snapshot* snapshot = db().GetSnapshot();
  EXPECT_TRUE(db().Close().IsAborted());
  db().ReleaseSnapshot(snapshot);
  ASSERT_DONE(db().Close());
  ASSERT_DONE(db().Close());
  EXPECT_TRUE(says(db().Put({}, "key", "late"), "is closed"));
  EXPECT_TRUE(says(db().Put(without_wal(), "key", "late"), "is closed"));
  EXPECT_TRUE(says(db().CompactRange({}, nullptr, nullptr), "is closed"));
  EXPECT_TRUE(is(error_of(database->confirm_lead(kPatienceNs)), Code::closed));
  EXPECT_EQ(content_of(db(), database->family("default")), "key=unlogged ");
  fail_over();
  EXPECT_EQ(get("key"), "unlogged");
}

TEST_F(RocksCalls, CopyOfTheOptionsMayOutliveTheReplica) {
  const rocksdb::Options copy = db().GetOptions();
  database.reset();
  replicas.clear();
}

TEST_F(RocksCalls, DroppedFamilyFreesItsFilesAndItsHandleStaysReadable) {
  options.families["monday"].enable_blob_files = true;
  ASSERT_OK(open());
  Family* const monday = database->family("monday");
  ASSERT_DONE(db().Put({}, "key", "stays"));
  ASSERT_DONE(db().Flush({}));
  const Names others = local_files(".sst");
  ASSERT_DONE(db().Put({}, monday, "key", "goes"));
  ASSERT_DONE(db().Flush({}, monday));
  ASSERT_DONE(db().DropColumnFamily(monday));
  EXPECT_EQ(database->family("monday"), nullptr);
  EXPECT_EQ(replicated_files(".sst"), others);
  EXPECT_EQ(replicated_files(".blob"), Names{});
  EXPECT_EQ(content_of(db(), monday), "key=goes ");

  Family* again = nullptr;
  ASSERT_DONE(db().CreateColumnFamily({}, "monday", &again));
  EXPECT_EQ(database->family("monday"), nullptr);
  ASSERT_DONE(db().DestroyColumnFamilyHandle(again));
  ASSERT_DONE(db().DestroyColumnFamilyHandle(monday));
  EXPECT_TRUE(eventually([&] { return local_files(".sst") == others; }));
  fail_over();
  EXPECT_EQ(content_of(db()) + content_of(db(), database->family("monday")), "key=stays ");
}

TEST_F(RocksCalls, DropThatFailsHalfWayKeepsTheLaterFamilies) {
  options.families = {{"first", {}}, {"last", {}}};
  ASSERT_OK(open());
  Family* const first = database->family("first");
  Family* const last = database->family("last");
  ASSERT_DONE(db().Put({}, last, "key", "stays"));
  ASSERT_DONE(db().Flush({}, last));
  ASSERT_TRUE(
      db().DropColumnFamilies({first, db().DefaultColumnFamily(), last}).IsInvalidArgument());
  EXPECT_TRUE(db().DropColumnFamilies({first, last}).IsInvalidArgument());
  EXPECT_EQ(database->family("first"), nullptr);
  EXPECT_EQ(database->family("last"), last);
  fail_over();
  EXPECT_EQ(content_of(db(), database->family("last")), "key=stays ");
}

TEST_F(RocksCalls, NewFamilyWithPathsOfItsOwnIsRefused) {
  rocksdb::ColumnFamilyOptions outside;
  outside.cf_paths.emplace_back(scratch / "outside", UINT64_MAX);
  Family* family = nullptr;
  std::vector<Family*> families;
  const std::string why = "Invalid argument: with RocksDB's option cf_paths";
  const rocksdb::Status first = db().CreateColumnFamily(outside, "a", &family);
  delete family;
  ASSERT_TRUE(says(first, why));
  EXPECT_TRUE(says(db().CreateColumnFamilies(outside, {"a"}, &families), why));
  EXPECT_TRUE(says(db().CreateColumnFamilies({{"a", {}}, {"b", outside}}, &families), why));
  const rocksdb::ExportImportFilesMetaData none;
  EXPECT_TRUE(says(db().CreateColumnFamilyWithImport(outside, "a", {}, none, &family), why));
  // These options name db/ as their path.
  ASSERT_DONE(db().CreateColumnFamily(db().GetOptions(), "a", &family));
  families.push_back(family);
  for (Family* made : families) ASSERT_DONE(db().DestroyColumnFamilyHandle(made));
}

TEST_F(RocksCalls, ReadersOfTheWalSeeEachWriteAtOnce) {
  ASSERT_DONE(db().Put({}, "a", "1"));
  std::unique_ptr<rocksdb::TransactionLogIterator> updates;
  ASSERT_DONE(db().GetUpdatesSince(1, &updates));
  std::unique_ptr<rocksdb::DB> secondary;
  ASSERT_DONE(bench::open_into(secondary, [&](auto out) {
    return rocksdb::DB::OpenAsSecondary({}, db().GetName(), scratch / "secondary", out);
  }));
  std::string expected = "a=1 ";
  for (const std::string key : {"b", "c"}) {
    ASSERT_DONE(db().Put({}, key, "1"));
    expected += key + "=1 ";
    EXPECT_EQ(content_in(db().GetName()), expected);
    ASSERT_DONE(secondary->TryCatchUpWithPrimary());
    EXPECT_EQ(content_of(*secondary), expected);
    updates->Next();
    ASSERT_TRUE(updates->Valid()) << updates->status().ToString();
    EXPECT_EQ(updates->GetBatch().sequence, db().GetLatestSequenceNumber());
  }
}

}  // namespace
}  // namespace caisson::rocks_test
