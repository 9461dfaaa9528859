// SPDX-License-Identifier: BSD-3-Clause
// The same calls go to RocksDB alone and to RocksDB on caisson, with one option after another.
#include <rocksdb/convenience.h>
#include <rocksdb/file_checksum.h>
#include <rocksdb/rate_limiter.h>
#include <rocksdb/sst_file_manager.h>
#include <rocksdb/sst_file_writer.h>
#include <rocksdb/statistics.h>
#include <rocksdb/stats_history.h>
#include <rocksdb/utilities/backup_engine.h>
#include <rocksdb/utilities/checkpoint.h>
#include <rocksdb/wal_filter.h>

#include "tests/rocksdb/database_fixture.hpp"

namespace caisson::rocks_test {
namespace {

using rocksdb::Status;

// Makes every kind of call, and notes the answers. `folder` is new, and takes the files that lie
// outside of the database.
class Tour {
 public:
  Tour(rocksdb::DB& db, std::string folder) : db_(db), folder_(std::move(folder)) {
    std::filesystem::create_directory(folder_);
  }

  std::string run() {
    write();
    import_a_family();
    ingest();
    copy();
    compact();
    ask();
    note("last put", db_.Put({}, "unflushed", "1"));
    return answers_ + content_of(db_);
  }

 private:
  bool note(const std::string& call, const Status& status) {
    answers_ += call + ": " + std::to_string(status.code()) + "\n";
    return status.ok();
  }

  void write() {
    rocksdb::WriteOptions sync;
    sync.sync = true;
    note("DeleteRange", db_.DeleteRange({}, db_.DefaultColumnFamily(), "a", "z"));
    note("CompactRange", rewrite_all(db_));
    note("Put without WAL", db_.Put(without_wal(), "a", "1"));
    note("Flush", db_.Flush({}));
    note("Put with sync", db_.Put(sync, "b", "2"));
    note("Put", db_.Put({}, "c", "3"));
    note("Delete", db_.Delete({}, "c"));
    note("FlushWAL", db_.FlushWAL(false));
    note("LockWAL", db_.LockWAL());
    note("UnlockWAL", db_.UnlockWAL());
    note("SetOptions", db_.SetOptions({{"max_write_buffer_number", "3"}}));
    note("SetOptions of paths", db_.SetOptions({{"cf_paths", folder_}}));
    note("SetDBOptions", db_.SetDBOptions({{"wal_bytes_per_sync", "4096"}}));
    note("SetDBOptions of paths", db_.SetDBOptions({{"wal_dir", folder_}}));
    note("Resume", db_.Resume());
  }

  void ingest() {
    for (const bool moves : {false, true}) {
      const std::string path = folder_ + (moves ? "/moved.sst" : "/copied.sst");
      rocksdb::SstFileWriter table({}, {});
      note("table", table.Open(path));
      note("table", table.Put(moves ? "moved" : "b", "ingested"));
      note("table", table.Finish());
      rocksdb::IngestExternalFileOptions how;
      how.move_files = moves;
      how.failed_move_fall_back_to_copy = false;
      note("IngestExternalFile", db_.IngestExternalFile({path}, how));
      answers_ += std::filesystem::exists(path) ? "kept\n" : "gone\n";
    }
  }

  std::unique_ptr<rocksdb::Checkpoint> copier() {
    rocksdb::Checkpoint* made = nullptr;
    note("Checkpoint", rocksdb::Checkpoint::Create(&db_, &made));
    return std::unique_ptr<rocksdb::Checkpoint>(made);
  }

  void import_a_family() {
    rocksdb::ExportImportFilesMetaData* exported = nullptr;
    const std::string path = folder_ + "/family";
    if (!note("export", copier()->ExportColumnFamily(db_.DefaultColumnFamily(), path, &exported))) {
      return;
    }
    const std::unique_ptr<rocksdb::ExportImportFilesMetaData> files(exported);
    Family* family = nullptr;
    if (!note("import", db_.CreateColumnFamilyWithImport(db_.GetOptions(), "imported",
                                                         {.move_files = true}, *files, &family))) {
      return;
    }
    answers_ += content_of(db_, family) + "\n";
    note("DropColumnFamily", db_.DropColumnFamily(family));
    note("DestroyColumnFamilyHandle", db_.DestroyColumnFamilyHandle(family));
  }

  void copy() {
    note("Put", db_.Put({}, "d", "only in the WAL"));
    note("CreateCheckpoint", copier()->CreateCheckpoint(folder_ + "/copy", UINT64_MAX));
    answers_ += content_in(folder_ + "/copy") + "\n";
    rocksdb::BackupEngine* opened = nullptr;
    const rocksdb::BackupEngineOptions where(folder_ + "/backups");
    if (!note("BackupEngine", rocksdb::BackupEngine::Open(db_.GetEnv(), where, &opened))) return;
    const std::unique_ptr<rocksdb::BackupEngine> backups(opened);
    const std::string restored = folder_ + "/restored";
    note("CreateNewBackup", backups->CreateNewBackup(&db_));
    note("restore", backups->RestoreDBFromLatestBackup(restored, restored));
    answers_ += content_in(restored) + "\n";
  }

  std::vector<std::string> table_files() {
    std::vector<rocksdb::LiveFileMetaData> files;
    db_.GetLiveFilesMetaData(&files);
    std::vector<std::string> names;
    for (const auto& file : files) {
      if (file.column_family_name == "default") names.push_back(file.name);
    }
    return names;
  }

  void compact() {
    note("DisableFileDeletions", db_.DisableFileDeletions());
    note("Flush", db_.Flush({}));
    note("CompactFiles", db_.CompactFiles({}, table_files(), 6));
#if ROCKSDB_MAJOR < 9
    note("EnableFileDeletions", db_.EnableFileDeletions(false));
    note("DeleteFile", db_.DeleteFile(table_files().at(0)));
#else
    note("EnableFileDeletions", db_.EnableFileDeletions());
#endif
    for (const char* key : {"x", "e"}) {
      note("Put", db_.Put({}, key, "compacted"));
      note("CompactRange", rewrite_all(db_));
    }
    const rocksdb::Slice from("x");
    note("DeleteFilesInRange",
         rocksdb::DeleteFilesInRange(&db_, db_.DefaultColumnFamily(), &from, nullptr));
    note("Put", db_.Put({}, "e", "merged by a compaction"));
    note("CompactRange", rewrite_all(db_));
  }

  void ask() {
    note("VerifyChecksum", db_.VerifyChecksum());
    note("VerifyFileChecksums", db_.VerifyFileChecksums({}));
    std::unique_ptr<rocksdb::StatsHistoryIterator> history;
    note("GetStatsHistory", db_.GetStatsHistory(0, UINT64_MAX, &history));
    std::vector<rocksdb::ColumnFamilyMetaData> families;
    db_.GetAllColumnFamilyMetaData(&families);
    answers_ += families.empty() ? "no family\n" : families[0].name + "\n";
    std::vector<std::string> values;
    for (const Status& found : db_.MultiGet({}, {"e", "missing"}, &values)) note("MultiGet", found);
  }

  rocksdb::DB& db_;
  const std::string folder_;
  std::string answers_;
};

#if ROCKSDB_MAJOR < 9
// Compacts as another machine would, in a folder of its own.
class CompactsElsewhere final : public rocksdb::CompactionService {
 public:
  const char* Name() const override { return "elsewhere"; }
  rocksdb::CompactionServiceJobStatus StartV2(const rocksdb::CompactionServiceJobInfo&,
                                              const std::string& input) override {
    input_ = input;
    return rocksdb::CompactionServiceJobStatus::kSuccess;
  }
  rocksdb::CompactionServiceJobStatus WaitForCompleteV2(
      const rocksdb::CompactionServiceJobInfo& job, std::string* result) override {
    rocksdb::CompactionServiceOptionsOverride with;
    with.table_factory = rocksdb::Options().table_factory;
    const std::string folder = scratch_ / std::to_string(jobs_++);
    return rocksdb::DB::OpenAndCompact(job.db_name, folder, input_, result, with).ok()
               ? rocksdb::CompactionServiceJobStatus::kSuccess
               : rocksdb::CompactionServiceJobStatus::kFailure;
  }

 private:
  test::Scratch scratch_{disks_wanted()};
  std::string input_;
  int jobs_ = 0;
};
#endif

// An option in RocksDB's text form, or a word for options that are objects.
const char* const kVariants[] = {
    "",
    "paranoid_checks=false",
    "track_and_verify_wals_in_manifest=true;write_dbid_to_manifest=true",
    "recycle_log_file_num=2;wal_recovery_mode=kSkipAnyCorruptedRecords",
    "allow_mmap_writes=true;allow_mmap_reads=true;allow_fallocate=true",
    "use_direct_io_for_flush_and_compaction=true",
    "WAL_ttl_seconds=1000;WAL_size_limit_MB=1",
    "allow_2pc=true;two_write_queues=true",
    "unordered_write=true",
    "enable_pipelined_write=true;wal_compression=kZSTD",
    "atomic_flush=true;avoid_unnecessary_blocking_io=true;delete_obsolete_files_period_micros=0",
    "max_manifest_file_size=1;max_open_files=20;max_log_file_size=10000;keep_log_file_num=2",
    "use_fsync=true;bytes_per_sync=100;strict_bytes_per_sync=true;max_subcompactions=2",
    "enable_blob_files=true;enable_blob_garbage_collection=true",
    "persist_stats_to_disk=true;fail_if_options_file_error=true",
    "objects",
    "compaction_service",
};

rocksdb::Options options_of(const std::string& variant) {
  rocksdb::Options options;
  options.create_if_missing = true;
  options.disable_auto_compactions = true;
  options.max_file_opening_threads = 1;
  options.allow_fallocate = false;  // saves most of the time on tmpfs
  if (variant == "objects") {
    options.sst_file_manager.reset(rocksdb::NewSstFileManager(rocksdb::Env::Default()));
    options.rate_limiter.reset(rocksdb::NewGenericRateLimiter(1 << 30));
    options.statistics = rocksdb::CreateDBStatistics();
    options.file_checksum_gen_factory = rocksdb::GetFileChecksumGenCrc32cFactory();
    options.checksum_handoff_file_types.Add(rocksdb::kWalFile);
    options.checksum_handoff_file_types.Add(rocksdb::kTableFile);
    options.listeners.push_back(std::make_shared<rocksdb::EventListener>());
  } else if (variant == "compaction_service") {
#if ROCKSDB_MAJOR < 9
    options.compaction_service = std::make_shared<CompactsElsewhere>();
#endif
  } else {
    EXPECT_EQ(
        rocksdb::GetOptionsFromString(rocksdb::Options(options), variant, &options).ToString(),
        "OK");
  }
  return options;
}

// The calls that may write, on a database whose threads have just met a lost lead.
void expect_fenced(rocksdb::DB& db, const std::string& folder) {
  EXPECT_TRUE(db.Put({}, "key", "late").IsIOFenced());
  EXPECT_TRUE(db.Put(without_wal(), "key", "late").IsIOFenced());
  EXPECT_TRUE(db.SyncWAL().IsIOFenced());
  EXPECT_TRUE(db.FlushWAL(true).IsIOFenced());
  EXPECT_TRUE(db.Flush({}).IsIOFenced());
  EXPECT_TRUE(db.Resume().IsIOFenced());
  EXPECT_TRUE(db.SetDBOptions({{"wal_bytes_per_sync", "8192"}}).IsIOFenced());
  std::vector<std::string> files;
  uint64_t bytes = 0;
  db.GetLiveFiles(files, &bytes).PermitUncheckedError();
  rocksdb::Checkpoint* copier = nullptr;
  ASSERT_DONE(rocksdb::Checkpoint::Create(&db, &copier));
  std::unique_ptr<rocksdb::Checkpoint>(copier)
      ->CreateCheckpoint(folder, UINT64_MAX)
      .PermitUncheckedError();
  EXPECT_TRUE(db.Close().IsIOFenced());
}

struct RocksOptions : RocksDatabaseTest {};

TEST_F(RocksOptions, CallsAnswerAsOnRocksDbAloneAndTheNextLeaderHasTheResult) {
  int tours = 0;
  const auto new_folder = [&] { return scratch / "tour-" + std::to_string(++tours); };
  for (const std::string variant : kVariants) {
    SCOPED_TRACE(variant);
    options.rocksdb = options_of(variant);
    ASSERT_OK(open());
    // An older kernel has no direct I/O on tmpfs. The local files of caisson never use it.
    // Nor do they recycle logs, with which a newer RocksDB refuses a write without one.
    const bool ignored = variant.starts_with("use_direct") || variant.starts_with("recycle_log");
    const rocksdb::Options plain = options_of(ignored ? "" : variant);
    std::unique_ptr<rocksdb::DB> alone;
    ASSERT_DONE(bench::open_into(
        alone, [&](auto out) { return rocksdb::DB::Open(plain, new_folder(), out); }));
    EXPECT_EQ(Tour(db(), new_folder()).run(), Tour(*alone, new_folder()).run());

    const auto deposed = fail_over();
    ASSERT_NE(database, nullptr);
    EXPECT_EQ(content_of(db()), content_of(*alone));
    // The root is RocksDB itself, so this write fails in the write-ahead log.
    EXPECT_TRUE(deposed->db().GetRootDB()->Put({}, "key", "late").IsIOFenced());
    expect_fenced(deposed->db(), new_folder());
  }
}

TEST_F(RocksOptions, ThreadsThatWriteWhileTheLeadMovesAreAllFenced) {
  for (const char* variant : {"", "two_write_queues=true", "unordered_write=true",
                              "enable_pipelined_write=true", "paranoid_checks=false"}) {
    SCOPED_TRACE(variant);
    options.rocksdb = options_of(variant);
    ASSERT_OK(open());
    std::atomic<int> writes{0};
    std::vector<std::jthread> threads(4);
    for (std::jthread& thread : threads) {
      thread = std::jthread([&writes, &on = db()] {
        Status status;
        while (status.ok()) status = ++writes % 3 == 0 ? on.SyncWAL() : on.Put({}, "key", "value");
        EXPECT_TRUE(status.IsIOFenced()) << status.ToString();
      });
    }
    EXPECT_TRUE(eventually([&] { return writes > 100; }));
    EXPECT_TRUE(move_lead(follower()));
  }
}

TEST_F(RocksOptions, RecordsThatAWalFilterDropsDoNotComeBack) {
  struct DropsSingles : rocksdb::WalFilter {
    const char* Name() const override { return "drops batches of one write"; }
    WalProcessingOption LogRecordFound(unsigned long long, const std::string&,
                                       const rocksdb::WriteBatch& batch, rocksdb::WriteBatch*,
                                       bool*) override {
      return batch.Count() == 1 ? WalProcessingOption::kIgnoreCurrentRecord
                                : WalProcessingOption::kContinueProcessing;
    }
  } filter;
  rocksdb::WriteBatch kept;
  ASSERT_DONE(kept.Put("a", "1"));
  ASSERT_DONE(kept.Put("b", "2"));
  ASSERT_DONE(db().Write({}, &kept));
  ASSERT_DONE(db().Put({}, "key", "dropped"));
  options.rocksdb.wal_filter = &filter;
  ASSERT_OK(open());
  options.rocksdb.wal_filter = nullptr;
  ASSERT_OK(open());
  EXPECT_EQ(content_of(db()), "a=1 b=2 ");
}

TEST_F(RocksOptions, FamilyOfTheStatisticsKeepsItsOwnComparator) {
  options.families["default"] = {};
  options.rocksdb.comparator = rocksdb::ReverseBytewiseComparator();
  options.rocksdb.persist_stats_to_disk = true;
  ASSERT_OK(open());
  ASSERT_OK(open());
}

TEST_F(RocksOptions, FamilyWithTimestampsIsReadAndWritten) {
  struct WithTimes : rocksdb::Comparator {
    WithTimes() : Comparator(1) {}
    const char* Name() const override { return "with times"; }
    int Compare(const rocksdb::Slice& a, const rocksdb::Slice& b) const override {
      const int order = CompareWithoutTimestamp(a, true, b, true);
      return order != 0 ? order : b[b.size() - 1] - a[a.size() - 1];
    }
    using Comparator::CompareWithoutTimestamp;
    int CompareWithoutTimestamp(const rocksdb::Slice& a, bool a_has, const rocksdb::Slice& b,
                                bool b_has) const override {
      return rocksdb::Slice(a.data(), a.size() - a_has).compare({b.data(), b.size() - b_has});
    }
    int CompareTimestamp(const rocksdb::Slice& a, const rocksdb::Slice& b) const override {
      return a.compare(b);
    }
    void FindShortestSeparator(std::string*, const rocksdb::Slice&) const override {}
    void FindShortSuccessor(std::string*) const override {}
  };
  static const WithTimes comparator;
  options.families["timed"].comparator = &comparator;
  ASSERT_OK(open());
  Family* family = database->family("timed");
  ASSERT_DONE(db().Put({}, family, "key", "1", "value"));
  ASSERT_DONE(db().DeleteRange({}, family, "a", "z", "3"));
  const rocksdb::Slice between("2");
  rocksdb::ReadOptions how;
  how.timestamp = &between;
  std::string value;
  std::string time;
  ASSERT_DONE(db().Get(how, family, "key", &value, &time));
  EXPECT_EQ(value + time, "value1");
  const rocksdb::Slice key("key");
  rocksdb::PinnableSlice found;
  Status status;
  db().MultiGet(how, 1, &family, &key, &found, &time, &status);
  EXPECT_EQ(found.ToString() + status.ToString(), "valueOK");
}

}  // namespace
}  // namespace caisson::rocks_test
