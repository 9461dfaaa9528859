// SPDX-License-Identifier: BSD-3-Clause
// The open database: the options that RocksDB gets, and the objects that it needs while it is open.
#pragma once

#include <atomic>
#include <optional>
#include <vector>

#include "caisson/recipes/rocksdb.hpp"
#include "recipes/rocksdb/checkpoint_store.hpp"
#include "recipes/rocksdb/guard.hpp"
#include "recipes/rocksdb/writer.hpp"

namespace caisson::recipes {

namespace rocks {

// invalid: the message names an option that cannot work on a log.
Result<void> check_options(const RocksOpenOptions& options);
// Describes why RocksDB has not opened the database.
Error error_of_opening(const rocksdb::Status& status);

}  // namespace rocks

struct RocksDatabase::Parts {
  Parts(Log& of, rocks::CheckpointStore& files, std::atomic<bool>& flag)
      : log(of), store(files), directory(files.database_directory()), is_open(flag) {}
  ~Parts();
  rocksdb::Status open(const RocksOpenOptions& given, const std::string& info_directory);
  rocksdb::Status open_as_asked(const RocksOpenOptions& given, const rocksdb::DBOptions& options,
                                const std::vector<rocksdb::ColumnFamilyDescriptor>& families);

  Log& log;
  rocks::CheckpointStore& store;
  const std::string directory;
  std::atomic<bool>& is_open;
  std::shared_ptr<rocks::RecordWriter> writer;
  std::unique_ptr<rocksdb::Env> env;
  std::unique_ptr<rocksdb::DB> db;
  std::optional<rocks::Guard> guard;
  // Each is `db`, or null.
  rocksdb::TransactionDB* transactions = nullptr;
  rocksdb::OptimisticTransactionDB* optimistic_transactions = nullptr;
};

}  // namespace caisson::recipes
