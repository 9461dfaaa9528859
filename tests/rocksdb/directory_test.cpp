// SPDX-License-Identifier: BSD-3-Clause
// A replica's directory that is damaged, or of another history, is never used.
#include "recipes/checkpoint/checkpoint_files.hpp"
#include "tests/rocksdb/cluster_fixture.hpp"

namespace caisson::rocks_test {
namespace {

namespace rocks = recipes::rocks;

struct RocksDirectory : RocksCluster {
  void close_all() {
    const Position end = log(leader).tail();
    database.reset();
    for (int id = 1; id <= 3; ++id) ASSERT_EQ(log(id).wait_for(end, kPatienceNs), Code::ok);
    replicas.clear();
  }
  // Returns the path of the table file that replica `id` has stored.
  std::string flush_one_table(int id) {
    EXPECT_TRUE(db().Put({}, "key", "value").ok() && db().Flush({}).ok());
    std::string path;
    EXPECT_TRUE(eventually([&] {
      const Position end = log(leader).tail();
      const recipes::Listing listing = recipes::read_listing(cluster.files_directory(id)).value();
      for (const auto& [file_id, file] : listing.files) {
        if (file.name.ends_with(".sst"))
          path = recipes::stored_path(cluster.files_directory(id), file_id);
      }
      return !path.empty() && listing.position + 8 >= end;
    }));
    return path;
  }
};

// The parameter is the version of the listings.
struct RocksHistory : RocksDirectory, testing::WithParamInterface<int> {
  Error refusal_of(int id) {
    auto opened = cluster.open(id);
    if (!opened) return opened.error();
    replicas[id] = std::move(*opened);
    return trouble_of(id);
  }
  Error trouble_of(int id) {
    const RocksReplica& replica = *replicas.at(id);
    EXPECT_TRUE(eventually([&] { return replica.status().error.has_value(); }));
    return replica.status().error.value_or(Error{});
  }
};

TEST_P(RocksHistory, DirectoryOfEarlierRegionsIsRefusedAlsoOnceTheLogIsAsLong) {
  ASSERT_DONE(db().Put({}, "key", "of the first history"));
  ASSERT_NO_FATAL_FAILURE(close_all());
  const std::string old = cluster.files_directory(3);
  const recipes::Listing first = recipes::read_listing(old).value();
  if (GetParam() == 1) write_file(old + "/checkpoint", encode_listing(without_checksums(first)));
  for (int id = 1; id <= 3; ++id) {
    std::filesystem::remove_all(cluster.region_directory(id));
    if (id != 3) std::filesystem::remove_all(cluster.files_directory(id));
  }
  for (int id = 1; id <= 3; ++id) ASSERT_OK(Engine::create(cluster.options(id)));
  // Replica 3 starts first. With an entry of the new log, its start would already be refused.
  for (const int id : {3, 1, 2}) replicas[id] = cluster.open(id).value();
  ASSERT_TRUE(is(trouble_of(3), Code::set_back, "another history"));

  // Entries of another kind shift the positions of the new database.
  ASSERT_TRUE(eventually([&] {
    for (leader = 1; leader <= 3 && !log(leader).leadership().is_self;) ++leader;
    return leader <= 3 && move_lead(leader % 2 + 1) && move_lead(leader % 2 + 1) && open();
  }));
  while (log(leader).tail() < first.position + 10)
    ASSERT_DONE(db().Put({}, "key", "of the second"));
  ASSERT_EQ(log(3).wait_for(first.position + 10, kPatienceNs), Code::ok);
  replicas.erase(3);
  EXPECT_TRUE(is(refusal_of(3), Code::set_back, "another history"));
  EXPECT_EQ(recipes::read_listing(old).value().files, first.files) << "it can still be exported";
}

INSTANTIATE_TEST_SUITE_P(Listing, RocksHistory, testing::Values(1, 2),
                         testing::PrintToStringParamName());

TEST_F(RocksDirectory, LeaderWithADamagedFileHandsTheLeadToASoundReplica) {
  const int damaged = follower();
  const std::string table = flush_one_table(damaged);
  replicas.erase(damaged);
  flip_bit(table);
  replicas[damaged] = cluster.open(damaged).value();
  ASSERT_TRUE(eventually([&] { return replicas[damaged]->status().error.has_value(); }));
  EXPECT_TRUE(is(replicas[damaged]->status().error.value(), Code::damaged, table));

  ASSERT_TRUE(move_lead(damaged));
  EXPECT_TRUE(is(error_of(open()), Code::damaged, "replace this file"));
  ASSERT_TRUE(eventually([&] {
    leader = log(damaged).leadership().leader.value;
    return leader != 0 && leader != damaged;
  }));
  ASSERT_OK(open());
  EXPECT_EQ(get("key"), "value");

  // The cure that the message names.
  replicas.erase(damaged);
  const std::filesystem::path sound = cluster.files_directory(leader) + "/files";
  std::filesystem::copy_file(sound / std::filesystem::path(table).filename(), table,
                             std::filesystem::copy_options::overwrite_existing);
  replicas[damaged] = cluster.open(damaged).value();
  ASSERT_TRUE(becomes_calm());
  ASSERT_TRUE(move_lead(damaged));
  ASSERT_OK(open());
  EXPECT_EQ(get("key"), "value");
}

TEST_F(RocksDirectory, OpeningAfterACorruptReadFindsTheDamagedFile) {
  for (int i = 0; i < 100; ++i) ASSERT_DONE(db().Put({}, std::to_string(i), value_of(i)));
  const std::string table = flush_one_table(leader);
  ASSERT_OK(open());  // RocksDB now reads the stored file, and no copy of it
  flip_bit(table);
  EXPECT_TRUE(db().VerifyChecksum().IsCorruption());
  EXPECT_TRUE(is(error_of(open()), Code::damaged, "replace this file"));
}

TEST_F(RocksDirectory, ClosedReplicaHasEveryWriteInItsDirectory) {
  ASSERT_DONE(db().Put({}, "key", "the last write"));
  const Position end = log(leader).tail();
  ASSERT_NO_FATAL_FAILURE(close_all());
  for (int id = 1; id <= 3; ++id)
    EXPECT_GE(recipes::read_listing(cluster.files_directory(id)).value().position, end);
}

}  // namespace
}  // namespace caisson::rocks_test
