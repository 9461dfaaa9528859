// SPDX-License-Identifier: BSD-3-Clause
#include <rocksdb/sst_file_writer.h>
#include <rocksdb/utilities/checkpoint.h>

#include "bench/rocksdb/local_cluster.hpp"
#include "tests/rocksdb/support.hpp"

namespace caisson::rocks_test {
namespace {

using recipes::RocksDatabase;
using recipes::RocksOpenOptions;
using recipes::RocksReplica;

#define ASSERT_DONE(status) ASSERT_EQ((status).ToString(), "OK")

// Begins with the database open at the leader. RocksDB has its defaults, so a memtable is 64 times
// as large as the ring.
struct RocksCluster : testing::Test {
  void SetUp() override {
    options.rocksdb.create_if_missing = true;
    options.lead_timeout_ns = kPatienceNs;
    ASSERT_OK(cluster.choose_ports());
    for (int id = 1; id <= 3; ++id) ASSERT_OK(Engine::create(cluster.options(id)));
    for (int id = 1; id <= 3; ++id) replicas[id] = cluster.open(id).value();
    // The first leader of a new cluster may lose the lead while the last replica starts.
    ASSERT_TRUE(eventually([&] {
      for (leader = 1; leader <= 3; ++leader) {
        if (log(leader).leadership().is_self && open()) return true;
      }
      return false;
    }));
  }

  Log& log(int id) { return replicas.at(id)->log(); }
  rocksdb::DB& db() { return database->db(); }
  int follower() const { return leader % 3 + 1; }
  static ReplicaId id_of(int id) { return ReplicaId{static_cast<uint8_t>(id)}; }

  Result<void> open() {
    database.reset();
    auto opened = replicas.at(leader)->open_database(options);
    if (!opened) return tl::unexpected(opened.error());
    database = std::move(*opened);
    return {};
  }
  bool move_lead(int to) {
    const bool moved = eventually([&] {
      (void)log(leader).hand_over(id_of(to), kPatienceNs);
      return log(to).leadership().is_self;
    });
    leader = to;
    return moved;
  }
  std::string get(const std::string& key) {
    std::string value;
    const auto status = db().Get({}, key, &value);
    return status.ok() ? value : status.ToString();
  }

  static std::string value_of(int number) {
    return std::to_string(number) + std::string(2000, 'v');
  }
  // Puts numbered values until a put fails, or until they are `rings` times as large as the ring.
  rocksdb::Status fill(int rings) {
    for (const int end = filled + rings * 520; filled < end; ++filled) {
      auto status = db().Put({}, std::to_string(filled), value_of(filled));
      if (!status.ok()) return status;
    }
    return {};
  }
  int missing() {
    int count = 0;
    for (int i = 0; i < filled; ++i) count += get(std::to_string(i)) != value_of(i) ? 1 : 0;
    return count;
  }
  // Returns the path that makes every checkpoint of that replica fail until it is removed.
  std::string break_checkpoints(int id) const {
    const std::string obstacle = cluster.files_directory(id) + "/checkpoint.new";
    std::error_code ignored;
    EXPECT_TRUE(eventually([&] { return std::filesystem::create_directory(obstacle, ignored); }));
    return obstacle;
  }
  // Puts values until the ring is full. Only this database gives up early.
  std::string fill_until_refused() {
    options.write_timeout_ns = 500'000'000;
    const auto opened = open();
    options.write_timeout_ns = kPatienceNs;
    return opened ? fill(3).ToString() : opened.error().message;
  }

  Scratch scratch;
  bench::LocalCluster cluster{.directory = scratch.path, .ring_bytes = 1 << 20};
  std::map<int, std::unique_ptr<RocksReplica>> replicas;
  RocksOpenOptions options;
  int leader = 0;
  int filled = 0;
  std::unique_ptr<RocksDatabase> database;
};

TEST_F(RocksCluster, WritesLargerThanTheRingReachTheNextLeaderWithoutAFlush) {
  ASSERT_DONE(fill(5));
  const std::string large(3 << 20, 'l');
  ASSERT_DONE(db().Put({}, "large", large));
  ASSERT_DONE(db().Put({}, "last", "1"));
  ASSERT_TRUE(move_lead(follower()));
  // The old leader's database stays open, and so does nothing to save its writes.
  const auto deposed = std::move(database);
  ASSERT_OK(open());
  EXPECT_EQ(missing(), 0);
  EXPECT_TRUE(get("large") == large);
  EXPECT_EQ(get("last"), "1");
}

TEST_F(RocksCluster, WriteAfterALostLeadFailsAlsoIfTheLeadComesBack) {
  options.rocksdb.paranoid_checks = false;  // RocksDB itself then tolerates failed writes
  ASSERT_OK(open());
  ASSERT_DONE(db().Put({}, "key", "first leader"));
  ASSERT_OK(database->confirm_lead(kPatienceNs));
  const int first = leader;
  auto deposed = std::move(database);
  ASSERT_TRUE(move_lead(follower()));
  ASSERT_OK(open());
  ASSERT_DONE(db().Put({}, "key", "second leader"));
  ASSERT_TRUE(move_lead(first));
  EXPECT_TRUE(is(error_of(database->confirm_lead(kPatienceNs)), Code::fenced, "lost the lead"));
  EXPECT_TRUE(db().Put({}, "key", "deposed").IsIOFenced());

  for (int attempt = 0; attempt < 2; ++attempt) {
    EXPECT_TRUE(deposed->db().Put({}, "key", "stale").IsIOFenced());
    EXPECT_FALSE(deposed->db().Resume().ok());
  }
  deposed.reset();
  ASSERT_OK(open());
  EXPECT_EQ(get("key"), "second leader");
  ASSERT_DONE(db().Put({}, "key", "again"));
}

TEST_F(RocksCluster, LogIsNotTrimmedBeyondTheCheckpointOfAFollower) {
  const int broken = follower();
  const std::string obstacle = break_checkpoints(broken);
  const std::string refusal = fill_until_refused();
  EXPECT_NE(refusal.find("replica " + std::to_string(broken) + " lacks"), std::string::npos)
      << refusal;
  ASSERT_TRUE(eventually([&] { return replicas[broken]->status().error.has_value(); }));
  const recipes::RocksStatus status = replicas[broken]->status();
  EXPECT_TRUE(is(status.error.value(), Code::io, obstacle));
  ASSERT_LE(log(leader).marks().trimmed.value, status.checkpoint.value);

  std::filesystem::remove(obstacle);
  ASSERT_OK(open());
  ASSERT_DONE(fill(2));
  ASSERT_TRUE(move_lead(broken));
  ASSERT_OK(open());
  EXPECT_EQ(missing(), 0);
  EXPECT_FALSE(replicas[broken]->status().error.has_value());
}

TEST_F(RocksCluster, LeaderWhoseCheckpointIsBehindDoesNotOpenTheDatabase) {
  const std::string obstacle = break_checkpoints(leader);
  ASSERT_DONE(db().Put({}, "key", "only in the log"));
  ASSERT_TRUE(is(error_of(open()), Code::io, obstacle));
  std::filesystem::remove(obstacle);
  ASSERT_TRUE(eventually([&] { return !replicas[leader]->status().error; }));
  ASSERT_OK(open());
  EXPECT_EQ(get("key"), "only in the log");
}

TEST_F(RocksCluster, FullRingDrainsOnceTheAbsentVoterIsRemoved) {
  const int absent = follower();
  replicas.erase(absent);
  const std::string refusal = fill_until_refused();
  EXPECT_NE(refusal.find("remove it from the members"), std::string::npos) << refusal;
  // A new leader finds the ring full, too.
  ASSERT_TRUE(move_lead(absent % 3 + 1));
  ASSERT_EQ(name(log(leader).change_members({.remove = just(id_of(absent))}, kPatienceNs)), "ok");
  ASSERT_OK(open());
  ASSERT_DONE(fill(3));

  // The replica comes back with its old checkpoint, and the entries after it are trimmed.
  replicas[absent] = cluster.open(absent).value();
  ASSERT_TRUE(eventually([&] {
    return log(leader).change_members({.add = just(id_of(absent))}, kPatienceNs) == Code::ok;
  }));
  ASSERT_TRUE(move_lead(absent));
  ASSERT_OK(open());
  EXPECT_EQ(missing(), 0);
}

TEST_F(RocksCluster, IngestedFilesBlobsAndNewFamiliesReachTheNextLeader) {
  options.rocksdb.enable_blob_files = true;
  options.rocksdb.WAL_ttl_seconds = 1000;  // moves old logs into a folder
  ASSERT_OK(open());
  const std::string external = scratch.path + "/external.sst";
  rocksdb::SstFileWriter table({}, options.rocksdb);
  ASSERT_DONE(table.Open(external));
  ASSERT_DONE(table.Put("ingested", "1"));
  ASSERT_DONE(table.Finish());
  rocksdb::IngestExternalFileOptions how;
  how.move_files = true;
  ASSERT_DONE(db().Put({}, "ingested", "older"));
  ASSERT_DONE(db().IngestExternalFile({external}, how));
  rocksdb::ColumnFamilyHandle* family = nullptr;
  ASSERT_DONE(db().CreateColumnFamily({}, "late", &family));
  ASSERT_DONE(db().Put({}, family, "key", "in the family"));
  ASSERT_DONE(db().DestroyColumnFamilyHandle(family));
  ASSERT_DONE(db().Put({}, "blob", "2"));
  ASSERT_DONE(db().CompactRange({}, nullptr, nullptr));

  ASSERT_TRUE(move_lead(follower()));
  ASSERT_OK(open());
  EXPECT_EQ(get("ingested") + get("blob"), "12");
  std::string value;
  ASSERT_NE(database->family("late"), nullptr);
  ASSERT_DONE(db().Get({}, database->family("late"), "key", &value));
  EXPECT_EQ(value, "in the family");
  EXPECT_EQ(database->family("unknown"), nullptr);
}

TEST_F(RocksCluster, CopyByRocksDbOpensWithoutCaissonAndHasTheUnflushedWrites) {
  ASSERT_DONE(db().Put({}, "key", "unflushed"));
  rocksdb::Checkpoint* copier = nullptr;
  ASSERT_DONE(rocksdb::Checkpoint::Create(&db(), &copier));
  const std::string path = scratch.path + "/copy";
  ASSERT_DONE(std::unique_ptr<rocksdb::Checkpoint>(copier)->CreateCheckpoint(path, UINT64_MAX));
  rocksdb::DB* copy = nullptr;
  ASSERT_DONE(rocksdb::DB::Open({}, path, &copy));
  std::string value;
  ASSERT_DONE(std::unique_ptr<rocksdb::DB>(copy)->Get({}, "key", &value));
  EXPECT_EQ(value, "unflushed");
}

TEST_F(RocksCluster, DatabaseThatCannotBeOpenedNamesTheCause) {
  const auto refusal = [&](int id) { return error_of(replicas[id]->open_database(options)); };
  EXPECT_TRUE(is(refusal(leader), Code::busy, "Destroy that RocksDatabase"));
  options.lead_timeout_ns = 0;
  ASSERT_TRUE(eventually([&] { return log(follower()).leadership().leader == id_of(leader); }));
  EXPECT_TRUE(is(refusal(follower()), Code::not_leader, "at replica " + std::to_string(leader)));
  database.reset();
  options.rocksdb.error_if_exists = true;
  EXPECT_TRUE(is(refusal(leader), Code::invalid, "error_if_exists"));
  options.rocksdb.wal_dir = scratch.path;
  EXPECT_TRUE(is(refusal(leader), Code::invalid, "option wal_dir"));
  options = {};
  replicas[leader]->engine().close();
  EXPECT_TRUE(is(refusal(leader), Code::closed));
}

TEST_F(RocksCluster, ReplicaThatCannotBeOpenedNamesTheCause) {
  const int id = follower();
  ASSERT_DONE(fill(2));
  ASSERT_TRUE(eventually([&] { return log(id).marks().trimmed > Position{1}; }));
  replicas.erase(id);
  std::filesystem::remove_all(cluster.files_directory(id));
  EXPECT_TRUE(is(error_of(cluster.open(id)), Code::amnesia, "admit it again"));

  EngineOptions engine = cluster.options(id);
  const auto refusal = [&](const recipes::RocksReplicaOptions& with) {
    return error_of(RocksReplica::open(engine, with));
  };
  EXPECT_TRUE(is(refusal({scratch.path, "other"}), Code::not_found, "no log 'other'"));
  EXPECT_TRUE(is(refusal({""}), Code::invalid, "Name a directory"));
  engine.logs[0].entry_bytes_max = 256;
  EXPECT_TRUE(is(refusal({scratch.path}), Code::invalid, "entry_bytes_max"));
  engine.inline_poller = true;
  EXPECT_TRUE(is(refusal({scratch.path}), Code::unsupported, "inline_poller"));
}

}  // namespace
}  // namespace caisson::rocks_test
