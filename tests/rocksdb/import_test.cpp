// SPDX-License-Identifier: BSD-3-Clause
// An ordinary RocksDB becomes the database of a new cluster.
#include <rocksdb/utilities/transaction_db.h>

#include "bench/rocksdb/open_into.hpp"
#include "tests/rocksdb/cluster_fixture.hpp"

namespace caisson::rocks_test {
namespace {

// Begins with replicas that hold no database, and an ordinary one that is open. That has three
// rings of table files, a second column family, and a write that is only in its write-ahead log.
struct RocksImport : RocksCluster {
  void SetUp() override {
    ASSERT_OK(cluster.choose_ports());
    for (int id = 1; id <= 3; ++id) ASSERT_OK(Engine::create(cluster.options(id)));
    for (int id = 1; id <= 3; ++id) replicas[id] = cluster.open(id).value();
    ASSERT_TRUE(becomes_calm());
    leader = 1;
    ASSERT_TRUE(eventually([&] { return (leader = log(1).leadership().leader.value) != 0; }));
    ASSERT_TRUE(move_lead(follower()));
    options.rocksdb.create_if_missing = true;
    options.rocksdb.compression = rocksdb::kNoCompression;
    options.import_from = scratch / "plain";
    ASSERT_DONE(bench::open_into(plain, [&](auto out) {
      return rocksdb::DB::Open(options.rocksdb, options.import_from, out);
    }));
    for (; filled < 1500; ++filled)
      ASSERT_DONE(plain->Put({}, std::to_string(filled), value_of(filled)));
    ASSERT_DONE(plain->Flush({}));
    rocksdb::ColumnFamilyHandle* family = nullptr;
    ASSERT_DONE(plain->CreateColumnFamily({}, "other", &family));
    ASSERT_DONE(plain->Put({}, family, "key", "unflushed"));
    ASSERT_DONE(plain->DestroyColumnFamilyHandle(family));
  }
  // Replaces the ordinary database by an empty one, or opens that again.
  void open_another(const rocksdb::Options& with) {
    plain.reset();
    options.import_from = scratch / "another";
    ASSERT_DONE(bench::open_into(
        plain, [&](auto out) { return rocksdb::DB::Open(with, options.import_from, out); }));
  }
  void expect_the_whole_database() {
    EXPECT_EQ(missing(), 0);
    std::string value;
    ASSERT_NE(database->family("other"), nullptr);
    ASSERT_DONE(db().Get({}, database->family("other"), "key", &value));
    EXPECT_EQ(value, "unflushed");
  }

  std::unique_ptr<rocksdb::DB> plain;
};

TEST_F(RocksImport, DatabaseIsImportedOnceAndReachesTheNextLeader) {
  EXPECT_TRUE(is(error_of(open()), Code::busy, "is open"));
  plain.reset();
  ASSERT_OK(open());
  ASSERT_DONE(db().Put({}, "later", "kept"));
  ASSERT_TRUE(move_lead(follower()));
  ASSERT_OK(open());
  expect_the_whole_database();
  EXPECT_EQ(get("later"), "kept");
}

using RocksImportIntoAFullRing = WithBoundedRing<RocksImport>;

TEST_F(RocksImportIntoAFullRing, InterruptedImportIsNeverOpenedAndBeginsAnew) {
  plain.reset();
  const std::string obstacle = break_checkpoints(follower());
  options.write_timeout_ns = 300'000'000;
  ASSERT_FALSE(open()) << "the ring is full";
  std::filesystem::remove(obstacle);
  options.write_timeout_ns = kPatienceNs;
  const std::string source = std::exchange(options.import_from, "");
  EXPECT_TRUE(is(error_of(open()), Code::invalid, "was interrupted"));
  options.import_from = source;
  ASSERT_OK(open());
  expect_the_whole_database();
}

TEST_F(RocksImport, WalElsewhereIsRefusedAlsoBesideAnOldWalAndTheCureWorks) {
  namespace fs = std::filesystem;
  rocksdb::Options moved = options.rocksdb;
  ASSERT_NO_FATAL_FAILURE(open_another(moved));
  moved.wal_dir = scratch / "wal";
  ASSERT_NO_FATAL_FAILURE(open_another(moved));
  ASSERT_DONE(plain->Put({}, "key", "elsewhere"));
  plain.reset();
  const Error refusal = error_of(open());
  ASSERT_TRUE(is(refusal, Code::invalid, "delete the line wal_dir"));

  fs::copy(moved.wal_dir, options.import_from);
  const std::string file =
      options.import_from + "/" + refusal.message.substr(refusal.message.rfind("OPTIONS-"));
  std::string text = read_file(file);
  const size_t line = text.find("wal_dir=");
  write_file(file, text.erase(line, text.find('\n', line) - line));
  ASSERT_OK(open());
  EXPECT_EQ(get("key"), "elsewhere");
}

TEST_F(RocksImport, DamagedBlobFileIsRefused) {
  options.rocksdb.enable_blob_files = true;
  ASSERT_NO_FATAL_FAILURE(open_another(options.rocksdb));
  ASSERT_DONE(plain->Put({}, "key", value_of(0)));
  ASSERT_DONE(plain->Flush({}));
  plain.reset();
  for (const auto& file : std::filesystem::directory_iterator(options.import_from)) {
    if (file.path().extension() == ".blob") flip_bit(file.path());
  }
  EXPECT_TRUE(is(error_of(open()), Code::damaged, "Import a sound copy"));
}

TEST_F(RocksImport, TransactionOfTwoPhasesInTheWalIsImported) {
  options.import_from = scratch / "another";
  {
    rocksdb::TransactionDB* opened = nullptr;
    ASSERT_DONE(rocksdb::TransactionDB::Open(options.rocksdb, {}, options.import_from, &opened));
    const std::unique_ptr<rocksdb::TransactionDB> source(opened);
    const std::unique_ptr<rocksdb::Transaction> transaction(source->BeginTransaction({}));
    ASSERT_DONE(transaction->SetName("one"));
    ASSERT_DONE(transaction->Put("key", "committed"));
    ASSERT_DONE(transaction->Prepare());
    ASSERT_DONE(transaction->Commit());
  }
  options.transactions.emplace();
  ASSERT_OK(open());
  EXPECT_EQ(get("key"), "committed");
}

TEST_F(RocksImport, UnusableSourceIsRefusedAndTheLogStaysFree) {
  plain.reset();
  const std::string source = options.import_from;
  for (const auto& file : std::filesystem::directory_iterator(source)) {
    if (file.path().extension() == ".sst") flip_bit(file.path());
  }
  EXPECT_TRUE(is(error_of(open()), Code::damaged, "Import a sound copy"));
  options.import_from = source + "-absent";
  EXPECT_TRUE(is(error_of(open()), Code::not_found, "no directory"));
  options.import_from = cluster.files_directory(1);
  EXPECT_TRUE(is(error_of(open()), Code::invalid, "caisson rocksdb export"));
  options.import_from = "";
  ASSERT_OK(open());
  options.import_from = source;
  EXPECT_TRUE(is(error_of(open()), Code::exists, "holds a database already"));
  EXPECT_TRUE(is(error_of(RocksReplica::open(cluster.options(1), {.directory = source})),
                 Code::exists, "import_from"));
}

}  // namespace
}  // namespace caisson::rocks_test
