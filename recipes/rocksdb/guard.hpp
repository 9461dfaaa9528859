// SPDX-License-Identifier: BSD-3-Clause
// The calls of an open database that cannot go to RocksDB as they are. Any thread may use a guard.
#pragma once

#include <rocksdb/db.h>

#include <memory>
#include <mutex>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "recipes/rocksdb/writer.hpp"

namespace caisson::recipes::rocks {

using Family = rocksdb::ColumnFamilyHandle;

class Guard {
 public:
  // Owns the handles, and must not outlive `db`.
  Guard(rocksdb::DB& db, std::vector<Family*> handles, std::shared_ptr<RecordWriter> writer);
  ~Guard();

  bool inherited() const { return writer_->inherited(); }
  // The final error of the writer, if there is one.
  rocksdb::Status may_change();
  rocksdb::Status may_create(const rocksdb::ColumnFamilyOptions& options);

  Family* family(const std::string& name) const;  // null: no such handle, or it is dropped
  rocksdb::Status drop(const std::vector<Family*>& families);
  rocksdb::Status destroy(Family* family);
  rocksdb::Status close();

 private:
  rocksdb::Status drop_at_once(const std::vector<Family*>& families);
  void remove_files_of(Family* dropped);

  rocksdb::DB& db_;
  const std::shared_ptr<RecordWriter> writer_;

  mutable std::mutex mutex_;  // guards the next two
  std::vector<Family*> handles_;
  std::set<uint32_t> dropped_;  // ids, which RocksDB never uses again

  std::mutex close_mutex_;  // guards closed_
  std::optional<rocksdb::Status> closed_;
};

}  // namespace caisson::recipes::rocks
