// SPDX-License-Identifier: BSD-3-Clause
#include "tests/rocksdb/database_fixture.hpp"

namespace caisson::rocks_test {
namespace {

using Transaction = std::unique_ptr<rocksdb::Transaction>;

struct RocksTransactions : RocksDatabaseTest {
  Transaction begin(const std::string& name) {
    Transaction begun(database->transaction_db()->BeginTransaction({}));
    EXPECT_TRUE(begun->SetName(name).ok());
    EXPECT_TRUE(begun->Put(name, "1").ok());
    return begun;
  }
};

TEST_F(RocksTransactions, PreparedTransactionSurvivesAChangeOfTheLeader) {
  options.transactions.emplace();
  ASSERT_OK(open());
  ASSERT_DONE(begin("committed")->Commit());
  std::unique_ptr<RocksDatabase> deposed;
  const Transaction wanted = begin("wanted");
  const Transaction unwanted = begin("unwanted");
  const Transaction late = begin("late");
  ASSERT_DONE(wanted->Prepare());
  ASSERT_DONE(unwanted->Prepare());
  ASSERT_DONE(db().Flush({}));
  deposed = fail_over();
  EXPECT_TRUE(late->Prepare().IsIOFenced());
  EXPECT_TRUE(wanted->Commit().IsIOFenced());
  EXPECT_TRUE(unwanted->Rollback().IsIOFenced());

  std::vector<rocksdb::Transaction*> prepared;
  database->transaction_db()->GetAllPreparedTransactions(&prepared);
  ASSERT_EQ(prepared.size(), 2U);
  EXPECT_EQ(content_of(db()), "committed=1 ");
  for (rocksdb::Transaction* found : prepared) {
    const Transaction owned(found);
    ASSERT_DONE(found->GetName() == "wanted" ? found->Commit() : found->Rollback());
  }
  ASSERT_DONE(database->transaction_db()->Close());
  fail_over();
  EXPECT_EQ(content_of(db()), "committed=1 wanted=1 ");
}

TEST_F(RocksTransactions, PlainWriteRespectsALockAndAReaderSeesNoPreparedWrite) {
  EXPECT_EQ(database->transaction_db(), nullptr);
  options.transactions.emplace().default_lock_timeout = 0;
  options.families["monday"] = {};
  ASSERT_OK(open());
  {
    const Transaction holder = begin("key");
    EXPECT_TRUE(db().Put({}, "key", "2").IsTimedOut());
    ASSERT_DONE(holder->Prepare());
  }
  ASSERT_DONE(db().Put({}, "other", "2"));
  ASSERT_DONE(database->transaction_db()->DropColumnFamily(database->family("monday")));
  EXPECT_EQ(database->family("monday"), nullptr);
  options.transactions.reset();
  options.read_only = true;
  ASSERT_OK(open());
  EXPECT_EQ(content_of(db()), "other=2 ");
}

TEST_F(RocksTransactions, OptimisticTransactionDetectsAConflictAndItsCommitSurvives) {
  options.optimistic_transactions.emplace().occ_lock_buckets = 16;
  ASSERT_OK(open());
  for (const bool conflicts : {true, false}) {
    const Transaction writer(database->optimistic_transaction_db()->BeginTransaction({}));
    ASSERT_DONE(writer->Put("key", "transaction"));
    if (conflicts) {
      ASSERT_DONE(db().Put({}, "key", "put"));
    }
    EXPECT_EQ(writer->Commit().IsBusy(), conflicts);
  }
  const auto deposed = fail_over();
  EXPECT_EQ(get("key"), "transaction");
  const Transaction late(deposed->optimistic_transaction_db()->BeginTransaction({}));
  ASSERT_DONE(late->Put("key", "late"));
  EXPECT_TRUE(late->Commit().IsIOFenced());
}

TEST_F(RocksTransactions, OptionsThatCannotWorkAreRefusedByName) {
  options.transactions.emplace().write_policy = rocksdb::WRITE_PREPARED;
  EXPECT_TRUE(is(error_of(open()), Code::invalid, "write_policy"));
  options.transactions.emplace();
  options.read_only = true;
  EXPECT_TRUE(is(error_of(open()), Code::invalid, "read_only"));
  options.optimistic_transactions.emplace();
  EXPECT_TRUE(is(error_of(open()), Code::invalid, "one kind"));
  options.rocksdb.two_write_queues = true;
  EXPECT_TRUE(is(error_of(open()), Code::invalid, "two_write_queues"));
}

}  // namespace
}  // namespace caisson::rocks_test
