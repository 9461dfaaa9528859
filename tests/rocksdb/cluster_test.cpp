// SPDX-License-Identifier: BSD-3-Clause
#include <rocksdb/sst_file_writer.h>
#include <rocksdb/utilities/checkpoint.h>

#include "bench/rocksdb/open_into.hpp"
#include "tests/rocksdb/cluster_fixture.hpp"

namespace caisson::rocks_test {
namespace {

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

using RocksFullRing = WithBoundedRing<RocksCluster>;

TEST_F(RocksFullRing, LogIsNotTrimmedBeyondTheCheckpointOfAFollower) {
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

TEST_F(RocksFullRing, DrainsOnceTheAbsentVoterIsRemoved) {
  const int absent = follower();
  replicas.erase(absent);
  const std::string refusal = fill_until_refused();
  EXPECT_NE(refusal.find("remove it from the members"), std::string::npos) << refusal;
  // A new leader finds the ring full, too.
  ASSERT_TRUE(move_lead(absent % 3 + 1));
  ASSERT_EQ(name(log(leader).change_members({.remove = just(id_of(absent)), .fewer_voters = true},
                                            kPatienceNs)),
            "ok");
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

struct RocksAbsence_R62 : RocksCluster {
  RocksAbsence_R62() { cluster.absent = AbsentPolicy::demote; }
};

TEST_F(RocksAbsence_R62, StopsNoWriteAndTheVoterReturnsWithEveryKey) {
  const int absent = follower();
  replicas.erase(absent);
  ASSERT_DONE(fill(10));
  ASSERT_TRUE(move_lead(absent % 3 + 1));
  ASSERT_OK(open());
  replicas[absent] = cluster.open(absent).value();
  ASSERT_DONE(fill(1));
  ASSERT_TRUE(eventually([&] {
    const Members members = log(leader).members();
    return members.settled() && members.voters.count() == 3;
  }));
  ASSERT_TRUE(move_lead(absent));
  ASSERT_OK(open());
  EXPECT_EQ(missing(), 0);
}

TEST_F(RocksCluster, IngestedFilesBlobsAndNewFamiliesReachTheNextLeader) {
  options.rocksdb.enable_blob_files = true;
  options.rocksdb.WAL_ttl_seconds = 1000;  // moves old logs into a folder
  ASSERT_OK(open());
  const std::string external = scratch / "external.sst";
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
  const std::string path = scratch / "copy";
  ASSERT_DONE(std::unique_ptr<rocksdb::Checkpoint>(copier)->CreateCheckpoint(path, UINT64_MAX));
  std::unique_ptr<rocksdb::DB> copy;
  ASSERT_DONE(bench::open_into(copy, [&](auto out) { return rocksdb::DB::Open({}, path, out); }));
  std::string value;
  ASSERT_DONE(copy->Get({}, "key", &value));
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
  options.rocksdb.wal_dir = scratch.path();
  EXPECT_TRUE(is(refusal(leader), Code::invalid, "option wal_dir"));
  options = {};
  replicas[leader]->engine().close();
  EXPECT_TRUE(is(refusal(leader), Code::closed));
}

TEST_F(RocksCluster, ReplicaThatHasLostItsDirectoryFetchesTheFiles) {
  const int id = follower();
  ASSERT_DONE(fill(2));
  const Position before = log(leader).tail();
  ASSERT_DONE(db().Put({}, "last", "1"));
  // The files of the others have every write, so no entry is left to apply after the transfer.
  const auto has_saved = [&](const auto& one) { return one.second->status().checkpoint > before; };
  ASSERT_TRUE(eventually([&] { return std::ranges::all_of(replicas, has_saved); }));
  ASSERT_TRUE(eventually([&] { return log(id).marks().trimmed > Position{1}; }));
  replicas.erase(id);
  std::filesystem::remove_all(cluster.files_directory(id));
  replicas[id] = cluster.open(id).value();
  ASSERT_TRUE(eventually(
      [&] { return replicas[id]->status().files != 0 && !replicas[id]->status().error; }));
  ASSERT_TRUE(move_lead(id));
  ASSERT_OK(open());
  EXPECT_EQ(missing(), 0);
}

TEST_F(RocksCluster, ReplicaThatCannotBeOpenedNamesTheCause) {
  const int id = follower();
  replicas.erase(id);
  EngineOptions engine = cluster.options(id);
  const auto refusal = [&](const recipes::RocksReplicaOptions& with) {
    return error_of(RocksReplica::open(engine, with));
  };
  EXPECT_TRUE(is(refusal({scratch.path(), "other"}), Code::not_found, "no log 'other'"));
  EXPECT_TRUE(is(refusal({""}), Code::invalid, "Name a directory"));
  engine.logs[0].retention_age_ms = 60'000;
  EXPECT_TRUE(is(refusal({scratch.path()}), Code::invalid, "retention"));
  engine.logs[0].entry_bytes_max = 256;
  EXPECT_TRUE(is(refusal({scratch.path()}), Code::invalid, "entry_bytes_max"));
  engine.inline_poller = true;
  EXPECT_TRUE(is(refusal({scratch.path()}), Code::unsupported, "inline_poller"));
}

}  // namespace
}  // namespace caisson::rocks_test
