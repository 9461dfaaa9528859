// SPDX-License-Identifier: BSD-3-Clause
#include "caisson/recipes/rocksdb.hpp"

#include <algorithm>
#include <atomic>
#include <filesystem>
#include <vector>

#include "recipes/rocksdb/applier.hpp"
#include "recipes/rocksdb/file_system.hpp"
#include "recipes/rocksdb/transfer.hpp"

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

Error error_of(const rocksdb::Status& status) {
  const std::string what = "RocksDB cannot open the database (" + status.ToString() + "). ";
  if (status.IsInvalidArgument() || status.IsNotSupported()) {
    return {Code::invalid, what + "Correct RocksOpenOptions"};
  }
  if (status.IsCorruption()) return {Code::damaged, what + "Hand the lead to another replica"};
  return {Code::io, what + "Check the directory and its file system"};
}

Result<std::string> absolute_directory(const std::string& directory) {
  std::error_code error;
  const auto path = std::filesystem::absolute(directory, error);
  if (directory.empty() || error) {
    return fail(Code::invalid, "RocksReplicaOptions::directory is '" + directory +
                                   "', which is no path. Name a directory for the database");
  }
  std::string text = path.lexically_normal();
  if (text.size() > 1 && text.back() == '/') text.pop_back();
  return text;
}

}  // namespace

// ---- The open database ----

struct RocksDatabase::Parts {
  Parts(Log& of, const rocks::CheckpointStore& store, std::atomic<bool>& flag)
      : log(of), directory(store.database_directory()), is_open(flag) {}
  ~Parts() {
    for (rocksdb::ColumnFamilyHandle* handle : handles) db->DestroyColumnFamilyHandle(handle);
    db.reset();
    // This only frees space. The next opening deletes what is left.
    (void)rocks::remove_tree(directory);
    is_open = false;
  }
  rocksdb::Status open(const RocksOpenOptions& given, const std::string& info_directory);

  Log& log;
  const std::string directory;
  std::atomic<bool>& is_open;
  std::shared_ptr<rocks::Writer> writer;
  std::unique_ptr<rocksdb::Env> env;
  std::unique_ptr<rocksdb::DB> db;
  std::vector<rocksdb::ColumnFamilyHandle*> handles;
};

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

// ---- The replica ----

struct RocksReplica::Parts {
  std::shared_ptr<rocks::CheckpointStore> store;
  std::unique_ptr<Engine> engine;
  Log* log = nullptr;
  uint32_t entry_bytes_max = 0;
  std::unique_ptr<rocks::Applier> applier;
  std::atomic<bool> database_is_open{false};
};

Result<std::unique_ptr<RocksReplica>> RocksReplica::open(EngineOptions engine,
                                                         const RocksReplicaOptions& options) {
  const auto log = std::ranges::find(engine.logs, options.log, &LogOptions::name);
  if (log == engine.logs.end()) {
    return fail(Code::not_found, "the configuration has no log '" + options.log +
                                     "'. Name one of its logs in RocksReplicaOptions::log");
  }
  if (engine.inline_poller) {
    return fail(Code::unsupported,
                "RocksDB writes from several threads, and an inline poller allows only one. Set "
                "EngineOptions::inline_poller to false");
  }
  if (log->entry_bytes_max != 0 && log->entry_bytes_max < rocks::kEntryBytesMin) {
    return fail(Code::invalid, "entry_bytes_max of log '" + log->name +
                                   "' is too small for the records of RocksDB. Set it to " +
                                   std::to_string(rocks::kEntryBytesMin) + " or more");
  }
  auto store = absolute_directory(options.directory).and_then([&](const std::string& directory) {
    return rocks::CheckpointStore::open(directory, {engine.cluster, log->id});
  });
  if (!store) return tl::unexpected(store.error());

  auto parts = std::make_unique<Parts>();
  parts->store = std::move(*store);
  // The default of the engine is above the largest record.
  parts->entry_bytes_max = log->entry_bytes_max != 0 ? log->entry_bytes_max : UINT32_MAX;
  log->auto_apply = false;
  log->state = std::make_shared<rocks::Transfer>(parts->store);
  auto opened = Engine::open(engine);
  if (!opened) return tl::unexpected(opened.error());
  parts->engine = std::move(*opened);
  const auto found = parts->engine->open_log(options.log);
  if (!found) return tl::unexpected(found.error());
  parts->log = *found;
  // Such a replica must not run, because it could take the lead and never open the database. A
  // transfer raises the checkpoint before the trim point, so the trim point is read first.
  const Position trimmed = parts->log->marks().trimmed;
  if (trimmed > parts->store->checkpoint()->position) {
    return rocks::checkpoint_too_old(*parts->store, *parts->log);
  }
  parts->applier = std::make_unique<rocks::Applier>(*parts->log, *parts->store, log->ring_bytes);
  return std::unique_ptr<RocksReplica>(new RocksReplica(std::move(parts)));
}

RocksReplica::RocksReplica(std::unique_ptr<Parts> parts) : parts_(std::move(parts)) {}
RocksReplica::~RocksReplica() = default;

Result<std::unique_ptr<RocksDatabase>> RocksReplica::open_database(
    const RocksOpenOptions& options) {
  if (const char* const option = option_that_bypasses_the_log(options)) {
    return fail(Code::invalid, "with RocksDB's option " + std::string(option) +
                                   ", another replica could miss acknowledged writes. Leave the "
                                   "option at its default");
  }
  if (parts_->database_is_open.exchange(true)) {
    return fail(Code::busy,
                "this replica has the database open already. Destroy that RocksDatabase first");
  }
  auto database =
      std::make_unique<RocksDatabase::Parts>(log(), *parts_->store, parts_->database_is_open);
  database->writer =
      std::make_shared<rocks::Writer>(log(), parts_->entry_bytes_max, options.write_timeout_ns);
  const auto opening = database->writer->open(options.lead_timeout_ns);
  if (!opening) return tl::unexpected(opening.error());
  Result<void> ready = parts_->applier->await_checkpoint(*opening);
  if (ready) ready = parts_->store->check_out();
  if (!ready) return tl::unexpected(ready.error());
  const auto status = database->open(options, parts_->store->directory() + "/info");
  if (auto usable = database->writer->check(); !usable) return tl::unexpected(usable.error());
  if (!status.ok()) return tl::unexpected(error_of(status));
  return std::unique_ptr<RocksDatabase>(new RocksDatabase(std::move(database)));
}

Engine& RocksReplica::engine() { return *parts_->engine; }
Log& RocksReplica::log() { return *parts_->log; }

RocksStatus RocksReplica::status() const {
  const auto listing = parts_->store->checkpoint();
  RocksStatus status{listing->position, listing->files.size(), 0, parts_->applier->error()};
  for (const auto& [id, file] : listing->files) status.bytes += file.bytes;
  return status;
}

}  // namespace caisson::recipes
