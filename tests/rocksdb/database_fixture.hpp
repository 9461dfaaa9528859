// SPDX-License-Identifier: BSD-3-Clause
// A cluster for the tests of RocksDB's options and calls.
#pragma once

#include <set>
#include <string>

#include "bench/rocksdb/open_into.hpp"
#include "tests/rocksdb/cluster_fixture.hpp"

namespace caisson::rocks_test {

using Family = rocksdb::ColumnFamilyHandle;
using Names = std::set<std::string>;

inline bool says(const rocksdb::Status& status, const std::string& words) {
  return status.ToString().find(words) != std::string::npos;
}

inline rocksdb::WriteOptions without_wal() {
  rocksdb::WriteOptions how;
  how.disableWAL = true;
  return how;
}

// RocksDB would only move some files to the next level.
inline rocksdb::Status rewrite_all(rocksdb::DB& db) {
  rocksdb::CompactRangeOptions how;
  how.bottommost_level_compaction = rocksdb::BottommostLevelCompaction::kForce;
  const rocksdb::Status moved = db.CompactRange(how, nullptr, nullptr);
  return moved.ok() ? db.CompactRange(how, nullptr, nullptr) : moved;
}

// All keys and values of a family, as "key=value ".
inline std::string content_of(rocksdb::DB& db, Family* family = nullptr) {
  std::string all;
  const std::unique_ptr<rocksdb::Iterator> at(
      db.NewIterator({}, family != nullptr ? family : db.DefaultColumnFamily()));
  for (at->SeekToFirst(); at->Valid(); at->Next()) {
    all += at->key().ToString() + "=" + at->value().ToString() + " ";
  }
  return at->status().ok() ? all : at->status().ToString();
}

inline std::string content_in(const std::string& directory, const rocksdb::Options& with = {}) {
  std::unique_ptr<rocksdb::DB> db;
  const auto opened = bench::open_into(
      db, [&](auto out) { return rocksdb::DB::OpenForReadOnly(with, directory, out); });
  return opened.ok() ? content_of(*db) : opened.ToString();
}

struct RocksDatabaseTest : RocksCluster {
  // Opens the database at another replica, and returns the one of the deposed leader.
  std::unique_ptr<RocksDatabase> fail_over() {
    auto deposed = std::move(database);
    const int successor = follower();
    Result<void> opened;
    // On a busy machine, another election may follow the hand-over, and end its term.
    for (int attempt = 0; attempt < 3; ++attempt) {
      EXPECT_TRUE(move_lead(successor));
      const Term term = log(successor).leadership().term;
      opened = open();
      const Leadership now = log(successor).leadership();
      if (opened || (now.is_self && now.term == term)) break;
    }
    EXPECT_TRUE(is(error_of(opened), Code::ok));
    return deposed;
  }

  // The names in the leader's db/ that end in `suffix`.
  Names local_files(const std::string& suffix) const {
    Names names;
    for (const auto& file :
         std::filesystem::directory_iterator(cluster.files_directory(leader) + "/db")) {
      if (file.path().string().ends_with(suffix)) names.insert(file.path().filename());
    }
    return names;
  }

  // The same in a follower's checkpoint, once that is at the end of the log.
  Names replicated_files(const std::string& suffix) {
    const Position end = log(leader).tail();
    Names names;
    EXPECT_TRUE(eventually([&] {
      const auto listing =
          recipes::decode_listing(read_file(cluster.files_directory(follower()) + "/checkpoint"));
      if (!listing || listing->position < end) return !db().Write({}, &no_change).ok();
      for (const auto& [id, file] : listing->files) {
        if (file.name.ends_with(suffix)) names.insert(file.name);
      }
      return true;
    }));
    return names;
  }

  // An empty batch is a record, so a checkpoint follows it.
  rocksdb::WriteBatch no_change;
};

}  // namespace caisson::rocks_test
