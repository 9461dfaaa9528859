// SPDX-License-Identifier: BSD-3-Clause
#include "recipes/rocksdb/database.hpp"

#include <rocksdb/version.h>

#include "recipes/rocksdb/applier.hpp"
#include "recipes/rocksdb/file_system.hpp"
#include "recipes/rocksdb/guarded_db.hpp"
#include "recipes/rocksdb/managed_deletions.hpp"
#include "recipes/rocksdb/process.hpp"

namespace caisson::recipes {

namespace {

using Descriptors = std::vector<rocksdb::ColumnFamilyDescriptor>;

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

// The first option with which a transaction hits an assertion of RocksDB after a failed write, or
// null.
const char* option_that_aborts_transactions(const RocksOpenOptions& options) {
  if (!options.transactions) return nullptr;
  if (options.rocksdb.two_write_queues) return "two_write_queues";
  if (options.transactions->write_policy != rocksdb::WRITE_COMMITTED) return "write_policy";
  return nullptr;
}

// The writer's first error is final, so RocksDB would repeat its recovery from a full disk for
// ever.
class NoRecoveryAfterAStop final : public rocksdb::EventListener {
 public:
  explicit NoRecoveryAfterAStop(std::shared_ptr<rocks::RecordWriter> writer)
      : writer_(std::move(writer)) {}

  void OnErrorRecoveryBegin(rocksdb::BackgroundErrorReason, rocksdb::Status error,
                            bool* recovers) override {
    error.PermitUncheckedError();
    if (!writer_->check()) *recovers = false;
  }

 private:
  const std::shared_ptr<rocks::RecordWriter> writer_;
};

rocksdb::DBOptions options_on_a_log(const RocksOpenOptions& given,
                                    const std::string& info_directory) {
  rocksdb::DBOptions options(given.rocksdb);
  options.create_missing_column_families = true;
  // A crash may cut the last record of a file. The default mode would also take corruption for the
  // end of the file, and drop acknowledged writes without an error.
  options.wal_recovery_mode = rocksdb::WALRecoveryMode::kTolerateCorruptedTailRecords;
  // After a failover the ring cannot be trimmed, and may lack the room for a table file. A filter
  // needs that flush, because the records that it has dropped would otherwise come back.
  if (options.wal_filter == nullptr) options.avoid_flush_during_recovery = true;
  // The write-ahead log may hold transactions in two phases.
  if (given.read_only) options.allow_2pc = true;
  if (options.db_log_dir.empty()) options.db_log_dir = info_directory;
  return options;
}

rocksdb::Status list_families(const RocksOpenOptions& given, const rocksdb::DBOptions& options,
                              const std::string& directory, Descriptors& families) {
  std::vector<std::string> existing{rocksdb::kDefaultColumnFamilyName};
  if (options.env->FileExists(directory + "/CURRENT").ok()) {
    auto listed = rocksdb::DB::ListColumnFamilies(options, directory, &existing);
    if (!listed.ok()) return listed;
  }
  // RocksDB opens this family itself, with a comparator of its own.
  std::erase(existing, rocksdb::kPersistentStatsColumnFamilyName);
  for (const auto& [name, family] : given.families) {
    if (std::erase(existing, name) != 0 || !given.read_only) families.emplace_back(name, family);
  }
  for (const std::string& name : existing) families.emplace_back(name, given.rocksdb);
  return rocksdb::Status::OK();
}

rocksdb::Status open_plain(bool read_only, const rocksdb::DBOptions& options,
                           const std::string& directory, const Descriptors& families,
                           std::vector<rocks::Family*>* handles, rocksdb::DB** out) {
#if ROCKSDB_MAJOR >= 10
  std::unique_ptr<rocksdb::DB> owner;
  auto* const opened = &owner;
#else
  auto* const opened = out;
#endif
  auto status = read_only
                    ? rocksdb::DB::OpenForReadOnly(options, directory, families, handles, opened)
                    : rocksdb::DB::Open(options, directory, families, handles, opened);
#if ROCKSDB_MAJOR >= 10
  *out = owner.release();
#endif
  return status;
}

}  // namespace

Result<void> rocks::check_options(const RocksOpenOptions& options) {
  if (const char* const option = option_that_bypasses_the_log(options)) {
    return fail(Code::invalid, "with RocksDB's option " + std::string(option) +
                                   ", another replica could miss acknowledged writes. Leave the "
                                   "option at its default");
  }
  if (const char* const option = option_that_aborts_transactions(options)) {
    return fail(Code::invalid, "with RocksDB's option " + std::string(option) +
                                   ", a TransactionDB can abort the process after a lost lead. "
                                   "Leave the option at its default");
  }
  if (options.transactions && options.optimistic_transactions) {
    return fail(Code::invalid,
                "a database has one kind of transactions. Set either "
                "RocksOpenOptions::transactions or optimistic_transactions");
  }
  if (options.read_only &&
      (options.transactions || options.optimistic_transactions || !options.import_from.empty())) {
    return fail(Code::invalid,
                "a database with RocksOpenOptions::read_only cannot write. Leave transactions, "
                "optimistic_transactions and import_from unset");
  }
  return {};
}

Error rocks::error_of_opening(const rocksdb::Status& status) {
  const std::string what = "RocksDB cannot open the database (" + status.ToString() + "). ";
  if (status.IsInvalidArgument() || status.IsNotSupported()) {
    return {Code::invalid, what + "Correct RocksOpenOptions"};
  }
  if (status.IsCorruption()) return {Code::damaged, what + "Hand the lead to another replica"};
  if (status.IsNoSpace()) return {Code::no_space, what + "Free some space there"};
  return {Code::io, what + "Check the directory and its file system"};
}

RocksDatabase::Parts::~Parts() {
  guard.reset();
  db.reset();
  // This only frees space. The next opening deletes what is left.
  (void)remove_tree(directory);
  if (writer) {
    const auto usable = writer->check();
    // The caller's copies of GetOptions() keep the writer alive.
    writer->close();
    // If the log has not ended this opening, a read or a compaction may have met a damaged file.
    if (usable) store.doubt_all_files();
    if (!usable && usable.error().code == Code::no_space) rocks::give_up_the_lead(log);
  }
  is_open = false;
}

rocksdb::Status RocksDatabase::Parts::open(const RocksOpenOptions& given,
                                           const std::string& info_directory) {
  rocksdb::DBOptions options = options_on_a_log(given, info_directory);
  options.listeners.push_back(std::make_shared<NoRecoveryAfterAStop>(writer));
  std::shared_ptr<rocks::ManagedDeletions> deletions;
  if (options.sst_file_manager && !given.read_only) {
    deletions = std::make_shared<rocks::ManagedDeletions>(directory, writer);
    options.listeners.push_back(deletions);
    if (auto ready = deletions->prepare(*options.sst_file_manager); !ready) {
      return rocks::status_of(writer->stop(ready.error()).value());
    }
  }
  env = rocksdb::NewCompositeEnv(
      rocks::logged_file_system(directory, writer, [deletions](std::string_view name) {
        if (deletions) deletions->note_file(name);
      }));
  options.env = env.get();

  Descriptors families;
  rocksdb::Status status = list_families(given, options, directory, families);
  if (status.ok()) status = open_as_asked(given, options, families);
  if (status.IsNoSpace()) writer->stop(rocks::error_of_opening(status));
  if (status.ok() && deletions) deletions->remove_obsolete_wals(*db);
  return status;
}

rocksdb::Status RocksDatabase::Parts::open_as_asked(const RocksOpenOptions& given,
                                                    const rocksdb::DBOptions& options,
                                                    const Descriptors& families) {
  std::vector<rocks::Family*> handles;
  const auto keep = [&](auto* opened) {
    auto wrapper = rocks::guarded(opened, guard.emplace(*opened, std::move(handles), writer));
    auto* const kept = wrapper.get();
    db = std::move(wrapper);
    return kept;
  };
  rocksdb::Status status;
  if (given.transactions) {
    rocksdb::TransactionDB* opened = nullptr;
    status = rocksdb::TransactionDB::Open(options, *given.transactions, directory, families,
                                          &handles, &opened);
    if (status.ok()) transactions = keep(opened);
  } else if (given.optimistic_transactions) {
    rocksdb::OptimisticTransactionDB* opened = nullptr;
    status = rocksdb::OptimisticTransactionDB::Open(options, *given.optimistic_transactions,
                                                    directory, families, &handles, &opened);
    if (status.ok()) optimistic_transactions = keep(opened);
  } else {
    rocksdb::DB* opened = nullptr;
    status = open_plain(given.read_only, options, directory, families, &handles, &opened);
    if (status.ok()) keep(opened);
  }
  return status;
}

RocksDatabase::RocksDatabase(std::unique_ptr<Parts> parts) : parts_(std::move(parts)) {
  rocks::stop_at_exit(*parts_->db);
}

RocksDatabase::~RocksDatabase() {
  // A child would delete the files of its parent. At exit, RocksDB's static objects may be gone.
  if (parts_->writer->inherited() || !rocks::withdraw_from_exit(*parts_->db)) {
    rocks::keep_for_ever(parts_.release());
  }
}

rocksdb::DB& RocksDatabase::db() { return *parts_->db; }
rocksdb::TransactionDB* RocksDatabase::transaction_db() { return parts_->transactions; }
rocksdb::OptimisticTransactionDB* RocksDatabase::optimistic_transaction_db() {
  return parts_->optimistic_transactions;
}

rocksdb::ColumnFamilyHandle* RocksDatabase::family(const std::string& name) const {
  return parts_->guard->family(name);
}

Result<void> RocksDatabase::confirm_lead(uint64_t timeout_ns) {
  if (parts_->writer->inherited()) return tl::unexpected(rocks::error_in_a_child());
  const auto point = parts_->log.read_point(ReadPath::leader, timeout_ns);
  // A replica that follows a new leader gets a read point, too.
  if (auto usable = parts_->writer->check_reads(); !usable) return usable;
  if (!point) return tl::unexpected(point.error());
  return {};
}

}  // namespace caisson::recipes
