// SPDX-License-Identifier: BSD-3-Clause
#include "recipes/rocksdb/database.hpp"

#include "recipes/rocksdb/file_system.hpp"

namespace caisson::recipes {

namespace {

// The first option that would keep a file or a write out of the log, or null.
const char* option_that_bypasses_the_log(const RocksOpenOptions& options) {
  const rocksdb::Options& given = options.rocksdb;
  if (given.env != rocksdb::Env::Default()) return "env";
  if (!given.wal_dir.empty()) return "wal_dir";
  if (!given.db_paths.empty()) return "db_paths";
  if (!given.cf_paths.empty()) return "cf_paths";
  if (given.manual_wal_flush) return "manual_wal_flush";
  if (given.best_efforts_recovery) return "best_efforts_recovery";
  for (const auto& [name, family] : options.families) {
    if (!family.cf_paths.empty()) return "cf_paths";
  }
  return nullptr;
}

}  // namespace

Result<void> rocks::check_options(const RocksOpenOptions& options) {
  const char* const option = option_that_bypasses_the_log(options);
  if (option == nullptr) return {};
  return fail(Code::invalid, "with RocksDB's option " + std::string(option) +
                                 ", another replica could miss acknowledged writes. Leave the "
                                 "option at its default");
}

Error rocks::error_of_opening(const rocksdb::Status& status) {
  const std::string what = "RocksDB cannot open the database (" + status.ToString() + "). ";
  if (status.IsInvalidArgument() || status.IsNotSupported()) {
    return {Code::invalid, what + "Correct RocksOpenOptions"};
  }
  if (status.IsCorruption()) return {Code::damaged, what + "Hand the lead to another replica"};
  return {Code::io, what + "Check the directory and its file system"};
}

rocksdb::Status RocksDatabase::Parts::open(const RocksOpenOptions& given,
                                           const std::string& info_directory) {
  env = rocksdb::NewCompositeEnv(rocks::logged_file_system(directory, writer));
  rocksdb::DBOptions options(given.rocksdb);
  options.env = env.get();
  options.create_missing_column_families = true;
  // A crash may cut the last record of a file. The default mode would also take corruption for the
  // end of the file, and drop acknowledged writes without an error.
  options.wal_recovery_mode = rocksdb::WALRecoveryMode::kTolerateCorruptedTailRecords;
  // After a failover the ring cannot be trimmed, and may lack the room for a table file.
  options.avoid_flush_during_recovery = true;
  if (options.db_log_dir.empty()) options.db_log_dir = info_directory;

  std::vector<std::string> existing{rocksdb::kDefaultColumnFamilyName};
  if (env->FileExists(directory + "/CURRENT").ok()) {
    auto listed = rocksdb::DB::ListColumnFamilies(options, directory, &existing);
    if (!listed.ok()) return listed;
  }
  std::vector<rocksdb::ColumnFamilyDescriptor> families;
  families.reserve(given.families.size() + existing.size());
  for (const auto& [name, family] : given.families) families.emplace_back(name, family);
  for (const std::string& name : existing) {
    if (!given.families.contains(name)) families.emplace_back(name, given.rocksdb);
  }
  rocksdb::DB* opened = nullptr;
  auto status = rocksdb::DB::Open(options, directory, families, &handles, &opened);
  db.reset(opened);
  return status;
}

RocksDatabase::RocksDatabase(std::unique_ptr<Parts> parts) : parts_(std::move(parts)) {}
RocksDatabase::~RocksDatabase() = default;

rocksdb::DB& RocksDatabase::db() { return *parts_->db; }

rocksdb::ColumnFamilyHandle* RocksDatabase::family(const std::string& name) const {
  for (rocksdb::ColumnFamilyHandle* handle : parts_->handles) {
    if (handle->GetName() == name) return handle;
  }
  return nullptr;
}

Result<void> RocksDatabase::confirm_lead(uint64_t timeout_ns) {
  const auto point = parts_->log.read_point(ReadPath::leader, timeout_ns);
  // A replica that follows a new leader gets a read point, too.
  if (auto usable = parts_->writer->check(); !usable) return usable;
  if (!point) return tl::unexpected(point.error());
  return {};
}

}  // namespace caisson::recipes
