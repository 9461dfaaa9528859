// SPDX-License-Identifier: BSD-3-Clause
// Logs the deletions that the caller's SstFileManager makes. That manager deletes table files, blob
// files and write-ahead logs through a file system of its own.
//
// A file leaves the log when RocksDB gives it up, and never because it is missing locally. A wrong
// deletion on the leader's disk therefore does not spread. The manager's trash files stay local.
//
// Events of other databases are ignored. They come if one is opened with the result of
// GetOptions().
#pragma once

#include <rocksdb/db.h>
#include <rocksdb/listener.h>
#include <rocksdb/sst_file_manager.h>

#include <map>
#include <memory>
#include <mutex>
#include <string>
#include <string_view>

#include "recipes/rocksdb/writer.hpp"

namespace caisson::recipes::rocks {

class ManagedDeletions final : public rocksdb::EventListener {
 public:
  ManagedDeletions(std::string directory, std::shared_ptr<RecordWriter> writer);

  // Call this before RocksDB opens the database.
  Result<void> prepare(rocksdb::SstFileManager& manager);
  void note_file(std::string_view name);  // the log has a file of this name
  void remove_obsolete_wals(rocksdb::DB& db);

  void OnFlushCompleted(rocksdb::DB* db, const rocksdb::FlushJobInfo&) override;
  void OnTableFileDeleted(const rocksdb::TableFileDeletionInfo& info) override;
  void OnBlobFileDeleted(const rocksdb::BlobFileDeletionInfo& info) override;

 private:
  void remove(const std::string& database, const std::string& path);

  const std::string directory_;
  const std::shared_ptr<RecordWriter> writer_;
  std::mutex mutex_;                      // guards wals_
  std::map<uint64_t, std::string> wals_;  // the names that the log has, by file number
};

}  // namespace caisson::recipes::rocks
