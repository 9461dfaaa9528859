// SPDX-License-Identifier: BSD-3-Clause
#include "recipes/rocksdb/guard.hpp"

#include <rocksdb/convenience.h>

#include <algorithm>

#include "recipes/rocksdb/file_system.hpp"

namespace caisson::recipes::rocks {

using rocksdb::Status;

Guard::Guard(rocksdb::DB& db, std::vector<Family*> handles, std::shared_ptr<RecordWriter> writer)
    : db_(db), writer_(std::move(writer)), handles_(std::move(handles)) {}

Guard::~Guard() {
  for (Family* handle : handles_) db_.DestroyColumnFamilyHandle(handle).PermitUncheckedError();
}

Status Guard::may_change() { return status_of(writer_->check()); }

Status Guard::may_create(const rocksdb::ColumnFamilyOptions& options) {
  // The result of GetOptions() names the database's own directory.
  const auto is_outside = [&](const rocksdb::DbPath& to) { return to.path != db_.GetName(); };
  if (options.cf_paths.size() > 1 || std::ranges::any_of(options.cf_paths, is_outside)) {
    return Status::InvalidArgument(
        "with RocksDB's option cf_paths, other replicas would lack the files of the column family. "
        "Leave the option at its default");
  }
  return may_change();
}

Family* Guard::family(const std::string& name) const {
  if (inherited()) return nullptr;
  const std::lock_guard guard(mutex_);
  for (Family* handle : handles_) {
    if (handle->GetName() == name && !dropped_.contains(handle->GetID())) return handle;
  }
  return nullptr;
}

// RocksDB drops one family after another, and does not say at which one it has failed. The families
// before the first one that it will refuse therefore get a call of their own.
Status Guard::drop(const std::vector<Family*>& families) {
  if (Status allowed = may_change(); !allowed.ok()) return allowed;
  std::set<uint32_t> refused;
  {
    const std::lock_guard guard(mutex_);
    refused = dropped_;
  }
  refused.insert(db_.DefaultColumnFamily()->GetID());
  auto rest = families.begin();
  while (rest != families.end() && refused.insert((*rest)->GetID()).second) ++rest;
  const Status dropped = drop_at_once({families.begin(), rest});
  return dropped.ok() ? drop_at_once({rest, families.end()}) : dropped;
}

Status Guard::drop_at_once(const std::vector<Family*>& families) {
  if (families.empty()) return Status::OK();
  if (Status dropped = db_.DropColumnFamilies(families); !dropped.ok()) return dropped;
  for (Family* family : families) {
    remove_files_of(family);
    const std::lock_guard guard(mutex_);
    dropped_.insert(family->GetID());
  }
  return Status::OK();
}

// RocksDB keeps these files for reads through the handle, which the caller may still use. No later
// opening needs them, so they leave the log now.
void Guard::remove_files_of(Family* dropped) {
  rocksdb::ColumnFamilyMetaData all;
  db_.GetColumnFamilyMetaData(dropped, &all);
  const auto remove = [&](std::string_view path) {
    (void)writer_->remove(path.substr(path.rfind('/') + 1));  // the writer keeps an error
  };
  for (const auto& level : all.levels) {
    for (const auto& file : level.files) remove(file.relative_filename);
  }
  for (const auto& file : all.blob_files) remove(file.blob_file_name);
}

Status Guard::destroy(Family* family) {
  if (inherited()) return status_of(error_in_a_child());
  {
    const std::lock_guard guard(mutex_);
    std::erase(handles_, family);
  }
  return db_.DestroyColumnFamilyHandle(family);
}

// RocksDB's own Close() would free the objects behind every handle, and behind every later call.
Status Guard::close() {
  if (inherited()) return status_of(error_in_a_child());
  const std::lock_guard guard(close_mutex_);
  if (closed_) return *closed_;
  uint64_t snapshots = 0;
  if (db_.GetIntProperty(rocksdb::DB::Properties::kNumSnapshots, &snapshots) && snapshots != 0) {
    return Status::Aborted("the database has snapshots. Release them, and close it again");
  }
  // This also flushes the writes that have bypassed the write-ahead log.
  rocksdb::CancelAllBackgroundWork(&db_, /*wait=*/true);
  closed_ = may_change();
  writer_->close();
  return *closed_;
}

}  // namespace caisson::recipes::rocks
