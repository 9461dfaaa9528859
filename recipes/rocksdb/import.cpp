// SPDX-License-Identifier: BSD-3-Clause
#include "recipes/rocksdb/import.hpp"

#include <rocksdb/version.h>
#include <unistd.h>

#include <algorithm>
#include <filesystem>

#include "recipes/checkpoint/checkpoint_files.hpp"

namespace caisson::recipes::rocks {

namespace {

constexpr std::string_view kCurrent = "CURRENT";
constexpr std::string_view kUnfinishedCurrent = "CURRENT.import";

// All files but CURRENT, the lock and diagnostic logs.
bool holds_data(std::string_view name) {
  return name == "IDENTITY" || name.starts_with("MANIFEST-") || name.starts_with("OPTIONS-") ||
         name.ends_with(".sst") || name.ends_with(".ldb") || name.ends_with(".blob") ||
         name.ends_with(".log");
}

// Keeps RocksDB from opening the directory. A directory that this process cannot write to has no
// lock to take.
class SourceLock {
 public:
  SourceLock() = default;
  SourceLock(const SourceLock&) = delete;
  SourceLock& operator=(const SourceLock&) = delete;
  ~SourceLock() {
    if (lock_ != nullptr) rocksdb::Env::Default()->UnlockFile(lock_).PermitUncheckedError();
  }

  Result<void> take(const std::string& directory) {
    const std::string path = directory + "/LOCK";
    if (access(path.c_str(), W_OK) != 0) return {};
    const auto status = rocksdb::Env::Default()->LockFile(path, &lock_);
    if (status.ok()) return {};
    return fail(Code::busy, "the RocksDB in " + directory + " is open (" + status.ToString() +
                                "). Close it, or import a copy that rocksdb::Checkpoint has made");
  }

 private:
  rocksdb::FileLock* lock_ = nullptr;
};

// RocksDB would open such a database without an error, and without its latest writes. Files *.log
// in the directory prove nothing, because they may be from before the option was set.
Result<void> expect_wal_inside(const std::string& directory,
                               const std::vector<std::string>& names) {
  std::string options;
  for (const std::string& name : names) {
    if (!name.starts_with("OPTIONS-") || name.ends_with(".dbtmp")) continue;
    if (std::pair(name.size(), name) > std::pair(options.size(), options)) options = name;
  }
  const std::string text = read_whole(directory + "/" + options).value_or("");
  constexpr std::string_view kKey = " wal_dir=";
  const size_t key = text.find(kKey);
  if (key == std::string::npos) return {};
  const size_t begin = key + kKey.size();
  const std::string elsewhere = text.substr(begin, text.find_first_of("\r\n", begin) - begin);
  std::error_code unknown;
  if (elsewhere.empty() || std::filesystem::equivalent(elsewhere, directory, unknown)) return {};
  return fail(Code::invalid,
              "the RocksDB in " + directory + " keeps its write-ahead log in " + elsewhere +
                  ". Copy the files *.log from there into that directory, unless "
                  "rocksdb::Checkpoint or BackupEngine has made it. Then delete the line wal_dir "
                  "from its file " +
                  options);
}

// VerifyChecksum() leaves out blob files.
rocksdb::Status read_values(rocksdb::DB& db, rocksdb::ColumnFamilyHandle& family) {
  rocksdb::ReadOptions once;
  once.fill_cache = false;
  once.total_order_seek = true;
  const std::unique_ptr<rocksdb::Iterator> entries(db.NewIterator(once, &family));
  for (entries->SeekToFirst(); entries->Valid(); entries->Next()) {
  }
  return entries->status();
}

// An imported database stays, so the program has to be able to read all of it beforehand.
rocksdb::Status read_all(const std::string& directory, const RocksOpenOptions& given,
                         bool has_blobs) {
  rocksdb::DBOptions options(given.rocksdb);
  options.wal_recovery_mode = rocksdb::WALRecoveryMode::kTolerateCorruptedTailRecords;
  options.create_if_missing = options.error_if_exists = false;
  options.allow_2pc = true;  // the write-ahead log may hold transactions in two phases
  options.sst_file_manager.reset();
  options.listeners.clear();
  std::vector<std::string> names;
  auto status = rocksdb::DB::ListColumnFamilies(options, directory, &names);
  if (!status.ok()) return status;
  std::vector<rocksdb::ColumnFamilyDescriptor> families;
  for (const std::string& name : names) {
    const auto own = given.families.find(name);
    families.emplace_back(name, own != given.families.end() ? own->second : given.rocksdb);
  }
  std::vector<rocksdb::ColumnFamilyHandle*> handles;
  std::unique_ptr<rocksdb::DB> db;
#if ROCKSDB_MAJOR >= 10
  status = rocksdb::DB::OpenForReadOnly(options, directory, families, &handles, &db);
#else
  rocksdb::DB* opened = nullptr;
  status = rocksdb::DB::OpenForReadOnly(options, directory, families, &handles, &opened);
  db.reset(opened);
#endif
  if (status.ok()) status = db->VerifyChecksum();
  for (rocksdb::ColumnFamilyHandle* handle : handles) {
    if (status.ok() && has_blobs) status = read_values(*db, *handle);
    delete handle;
  }
  return status;
}

Result<void> expect_database(const std::string& directory, const std::vector<std::string>& names,
                             const RocksOpenOptions& options) {
  if (std::ranges::count(names, kCurrent) == 0) {
    const bool of_replica = std::ranges::count(names, kListingName) != 0;
    return fail(Code::invalid,
                directory + " has no file CURRENT, so it is no ordinary RocksDB. " +
                    (of_replica ? "It is the directory of a replica: make an ordinary one of it "
                                  "with `caisson rocksdb export`"
                                : "Correct RocksOpenOptions::import_from"));
  }
  if (auto inside = expect_wal_inside(directory, names); !inside) return inside;
  const auto is_blob = [](const std::string& name) { return name.ends_with(".blob"); };
  const auto status = read_all(directory, options, std::ranges::any_of(names, is_blob));
  if (status.ok()) return {};
  const std::string what = "RocksDB cannot read " + directory + " (" + status.ToString() + "). ";
  if (status.IsInvalidArgument() || status.IsNotSupported()) {
    return fail(Code::invalid, what + "Pass the options with which that database was written");
  }
  return fail(Code::damaged, what + "Import a sound copy, with all of its files in one directory");
}

Result<void> send_file(const std::string& path, std::string_view name, RecordWriter& writer) {
  const auto bytes = file_bytes(path);
  if (!bytes) return tl::unexpected(bytes.error());
  const auto id = writer.create(name);
  if (!id) return tl::unexpected(id.error());
  Listed sent;
  return read_on(path, sent, *bytes, [&](uint64_t offset_bytes, std::string_view piece) {
    return writer.append(*id, offset_bytes, piece, /*is_wal=*/false);
  });
}

// The mark comes first and CURRENT last, so no opening takes a part for the whole database.
Result<void> send_all(const std::string& directory, const std::vector<std::string>& names,
                      const Listing& present, RecordWriter& writer) {
  if (auto marked = writer.create(kImportMarkName); !marked) return tl::unexpected(marked.error());
  for (const auto& [id, file] : present.files) {
    if (file.name == kImportMarkName) continue;
    if (auto removed = writer.remove(file.name); !removed) return removed;
  }
  for (const std::string& name : names) {
    if (!holds_data(name)) continue;
    const std::string path = std::filesystem::path(directory) / name;
    if (auto sent = send_file(path, name, writer); !sent) return sent;
  }
  return send_file(directory + "/" + std::string(kCurrent), kUnfinishedCurrent, writer)
      .and_then([&] { return writer.rename(kUnfinishedCurrent, kCurrent); });
}

}  // namespace

Result<bool> import_if_due(const RocksOpenOptions& options, const Listing& present,
                           RecordWriter& writer) {
  const std::string& directory = options.import_from;
  const bool marked = present.has(kImportMarkName);
  if (present.has(kCurrent)) {
    if (marked || directory.empty()) return false;
    return fail(Code::exists, "the log holds a database already, so " + directory +
                                  " is not imported. Import it into a new cluster, or leave "
                                  "RocksOpenOptions::import_from empty");
  }
  if (directory.empty()) {
    if (!marked) return false;
    return fail(Code::invalid,
                "the import of a database into this log was interrupted. Open the database with "
                "RocksOpenOptions::import_from again");
  }
  if (access(directory.c_str(), F_OK) != 0) {
    return fail(Code::not_found, "there is no directory " + directory +
                                     " to import. Correct RocksOpenOptions::import_from, or hand "
                                     "the lead to the replica whose machine has it");
  }
  SourceLock lock;
  if (auto locked = lock.take(directory); !locked) return tl::unexpected(locked.error());
  const auto names = names_in(directory);
  if (!names) return tl::unexpected(names.error());
  return expect_database(directory, *names, options)
      .and_then([&] { return send_all(directory, *names, present, writer); })
      .map([] { return true; });
}

}  // namespace caisson::recipes::rocks
