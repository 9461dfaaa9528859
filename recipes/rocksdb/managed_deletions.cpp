// SPDX-License-Identifier: BSD-3-Clause
#include "recipes/rocksdb/managed_deletions.hpp"

#include <fcntl.h>

#include <charconv>
#include <vector>

#include "recipes/checkpoint/local_file.hpp"
#include "recipes/rocksdb/file_system.hpp"

namespace caisson::recipes::rocks {

ManagedDeletions::ManagedDeletions(std::string directory, std::shared_ptr<RecordWriter> writer)
    : directory_(std::move(directory)), writer_(std::move(writer)) {}

Result<void> ManagedDeletions::prepare(rocksdb::SstFileManager& manager) {
  const auto names = names_in(directory_);
  if (!names) return tl::unexpected(names.error());
  for (const std::string& name : *names) note_file(name);
  // The manager still counts the files of an earlier opening against its space limit, also those
  // that another leader has deleted. RocksDB finds an empty file in the place of each, and lets the
  // manager delete it.
  for (const auto& [path, bytes] : manager.GetTrackedFiles()) {
    if (!logged_name(directory_, path)) continue;
    if (auto file = LocalFile::open(path, O_RDONLY | O_CREAT); !file) {
      return tl::unexpected(file.error());
    }
  }
  return {};
}

void ManagedDeletions::note_file(std::string_view name) {
  uint64_t number = 0;
  const char* const end = name.data() + name.size();
  const auto parsed = std::from_chars(name.data(), end, number);
  if (parsed.ec != std::errc{} || std::string_view(parsed.ptr, end) != ".log") return;
  const std::lock_guard guard(mutex_);
  wals_.emplace(number, name);
}

// RocksDB reports no deletion of a write-ahead log. It raises this number once the MANIFEST says
// that a recovery needs no earlier one.
void ManagedDeletions::remove_obsolete_wals(rocksdb::DB& db) {
  uint64_t first_needed = 0;
  if (!db.GetIntProperty(rocksdb::DB::Properties::kMinLogNumberToKeep, &first_needed)) return;
  std::vector<std::string> obsolete;
  {
    const std::lock_guard guard(mutex_);
    while (!wals_.empty() && wals_.begin()->first < first_needed) {
      obsolete.push_back(std::move(wals_.extract(wals_.begin()).mapped()));
    }
  }
  for (const std::string& name : obsolete) (void)writer_->remove(name);  // the writer keeps errors
}

void ManagedDeletions::OnFlushCompleted(rocksdb::DB* db, const rocksdb::FlushJobInfo&) {
  if (db->GetName() == directory_) remove_obsolete_wals(*db);
}

void ManagedDeletions::OnTableFileDeleted(const rocksdb::TableFileDeletionInfo& info) {
  remove(info.db_name, info.file_path);
}

void ManagedDeletions::OnBlobFileDeleted(const rocksdb::BlobFileDeletionInfo& info) {
  remove(info.db_name, info.file_path);
}

void ManagedDeletions::remove(const std::string& database, const std::string& path) {
  if (database != directory_) return;
  if (const auto name = logged_name(directory_, path)) (void)writer_->remove(*name);
}

}  // namespace caisson::recipes::rocks
