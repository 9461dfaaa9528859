// SPDX-License-Identifier: BSD-3-Clause
// An ordinary RocksDB becomes the database of a new cluster.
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
    leader = 1;
    ASSERT_TRUE(eventually([&] { return (leader = log(1).leadership().leader.value) != 0; }));
    ASSERT_TRUE(move_lead(follower()));
    options.rocksdb.create_if_missing = true;
    options.rocksdb.compression = rocksdb::kNoCompression;
    options.import_from = scratch.path + "/plain";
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

TEST_F(RocksImport, InterruptedImportIsNeverOpenedAndBeginsAnew) {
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
