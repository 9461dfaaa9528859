// SPDX-License-Identifier: BSD-3-Clause
#include "recipes/rocksdb/guarded_db.hpp"

#include <rocksdb/version.h>

#include <algorithm>
#include <type_traits>

#include "recipes/rocksdb/file_system.hpp"

// Callers use these classes through their bases, where no overload is hidden.
#pragma GCC diagnostic push
#pragma GCC diagnostic ignored "-Woverloaded-virtual"

#define ROCKS_SINCE(major, minor) (ROCKSDB_MAJOR * 100 + ROCKSDB_MINOR >= (major)*100 + (minor))

// ROCKS_EACH(F, A, B) is F(A, p2), F(B, p1). It gives names to up to eight parameters.
// NOLINTBEGIN(bugprone-macro-parentheses)
#define ROCKS_1(F, A) F(A, p1)
#define ROCKS_2(F, A, ...) F(A, p2), ROCKS_1(F, __VA_ARGS__)
#define ROCKS_3(F, A, ...) F(A, p3), ROCKS_2(F, __VA_ARGS__)
#define ROCKS_4(F, A, ...) F(A, p4), ROCKS_3(F, __VA_ARGS__)
#define ROCKS_5(F, A, ...) F(A, p5), ROCKS_4(F, __VA_ARGS__)
#define ROCKS_6(F, A, ...) F(A, p6), ROCKS_5(F, __VA_ARGS__)
#define ROCKS_7(F, A, ...) F(A, p7), ROCKS_6(F, __VA_ARGS__)
#define ROCKS_8(F, A, ...) F(A, p8), ROCKS_7(F, __VA_ARGS__)
#define ROCKS_NINTH(a, b, c, d, e, f, g, h, ninth, ...) ninth
#define ROCKS_EACH(F, ...)                                                                  \
  __VA_OPT__(ROCKS_NINTH(__VA_ARGS__, ROCKS_8, ROCKS_7, ROCKS_6, ROCKS_5, ROCKS_4, ROCKS_3, \
                         ROCKS_2, ROCKS_1, )(F, __VA_ARGS__))
#define ROCKS_DECLARE(Type, name) Type name
#define ROCKS_FORWARD(Type, name) std::forward<Type>(name)

// Overrides a call that a forked child must not make, because it may wait for a thread or a mutex
// of the parent.
#define ROCKS_READ(Result, Name, ...)                                 \
  Result Name(ROCKS_EACH(ROCKS_DECLARE, __VA_ARGS__)) override {      \
    if (this->guard_.inherited()) return refusal<Result>();           \
    return this->inner_.Name(ROCKS_EACH(ROCKS_FORWARD, __VA_ARGS__)); \
  }

// Overrides a call that also fails once the writer has stopped. RocksDB would accept some of these,
// such as a write without the write-ahead log.
#define ROCKS_CHANGE(Name, ...)                                                    \
  Status Name(ROCKS_EACH(ROCKS_DECLARE, __VA_ARGS__)) override {                   \
    if (Status allowed = this->guard_.may_change(); !allowed.ok()) return allowed; \
    return this->inner_.Name(ROCKS_EACH(ROCKS_FORWARD, __VA_ARGS__));              \
  }
// NOLINTEND(bugprone-macro-parentheses)

namespace caisson::recipes::rocks {

// A unity build must not see these names in other files.
namespace wrappers {
namespace {

using namespace rocksdb;
using rocksdb::ReadOptions;  // caisson has a type of this name, too
using Families = std::vector<Family*>;
using Settings = std::unordered_map<std::string, std::string>;
using Strings = std::vector<std::string>;
using StringMap = std::map<std::string, std::string>;
using Key = const Slice&;

// The answer in a forked child: an error where the type has one, and otherwise an empty value.
template <class T>
T refusal() {
  if constexpr (std::is_same_v<T, Status>) {
    return status_of(error_in_a_child());
  } else if constexpr (std::is_same_v<T, Iterator*>) {
    return NewErrorIterator(refusal<Status>());
  } else {
    return T();
  }
}

// StackableDB passes on the calls that are missing here. It lacks some that are here, such as
// Resume() and those with timestamps.
template <class Base>
class Guarded : public Base {
 public:
  Guarded(DB* db, Guard& guard) : Base(db), guard_(guard), inner_(*db) {}

  // ---- Calls that differ from RocksDB's ----

  Status Close() override { return guard_.close(); }
  // Every acknowledged write is persisted already. A RocksDB with assertions aborts if it syncs a
  // write-ahead log in which a write has just failed.
  Status SyncWAL() override { return guard_.may_change(); }
  Status FlushWAL(bool) override { return guard_.may_change(); }
  Status GetLiveFilesStorageInfo(const LiveFilesStorageInfoOptions& how,
                                 std::vector<LiveFileStorageInfo>* out) override {
    const bool syncs = GetDBOptions().track_and_verify_wals_in_manifest;
    if (Status allowed = guard_.may_change(); !allowed.ok() && (syncs || guard_.inherited()))
      return allowed;
    return inner_.GetLiveFilesStorageInfo(how, out);
  }

  Status CreateColumnFamily(const ColumnFamilyOptions& options, const std::string& name,
                            Family** out) override {
    if (Status allowed = guard_.may_create(options); !allowed.ok()) return allowed;
    return inner_.CreateColumnFamily(options, name, out);
  }
  Status CreateColumnFamilies(const ColumnFamilyOptions& options, const Strings& names,
                              Families* out) override {
    out->clear();
    if (Status allowed = guard_.may_create(options); !allowed.ok()) return allowed;
    return inner_.CreateColumnFamilies(options, names, out);
  }
  Status CreateColumnFamilies(const std::vector<ColumnFamilyDescriptor>& families,
                              Families* out) override {
    out->clear();
    for (const ColumnFamilyDescriptor& family : families) {
      if (Status allowed = guard_.may_create(family.options); !allowed.ok()) return allowed;
    }
    return inner_.CreateColumnFamilies(families, out);
  }
  Status CreateColumnFamilyWithImport(const ColumnFamilyOptions& options, const std::string& name,
                                      const ImportColumnFamilyOptions& how,
                                      const ExportImportFilesMetaData& files,
                                      Family** out) override {
    if (Status allowed = guard_.may_create(options); !allowed.ok()) return allowed;
    return inner_.CreateColumnFamilyWithImport(options, name, how, files, out);
  }
  Status DropColumnFamily(Family* family) override { return guard_.drop({family}); }
  Status DropColumnFamilies(const Families& families) override { return guard_.drop(families); }
  Status DestroyColumnFamilyHandle(Family* family) override { return guard_.destroy(family); }

  // ---- Changes ----

  ROCKS_CHANGE(Write, const WriteOptions&, WriteBatch*)
  ROCKS_CHANGE(Put, const WriteOptions&, Family*, Key, Key)
  ROCKS_CHANGE(Put, const WriteOptions&, Family*, Key, Key, Key)
  ROCKS_CHANGE(PutEntity, const WriteOptions&, Family*, Key, const WideColumns&)
  ROCKS_CHANGE(Merge, const WriteOptions&, Family*, Key, Key)
  ROCKS_CHANGE(Merge, const WriteOptions&, Family*, Key, Key, Key)
  ROCKS_CHANGE(Delete, const WriteOptions&, Family*, Key)
  ROCKS_CHANGE(Delete, const WriteOptions&, Family*, Key, Key)
  ROCKS_CHANGE(SingleDelete, const WriteOptions&, Family*, Key)
  ROCKS_CHANGE(SingleDelete, const WriteOptions&, Family*, Key, Key)
  ROCKS_CHANGE(DeleteRange, const WriteOptions&, Family*, Key, Key)
  ROCKS_CHANGE(DeleteRange, const WriteOptions&, Family*, Key, Key, Key)
  ROCKS_CHANGE(IngestExternalFile, Family*, const Strings&, const IngestExternalFileOptions&)
  ROCKS_CHANGE(IngestExternalFiles, const std::vector<IngestExternalFileArg>&)
  ROCKS_CHANGE(Flush, const FlushOptions&, Family*)
  ROCKS_CHANGE(Flush, const FlushOptions&, const Families&)
  ROCKS_CHANGE(CompactRange, const CompactRangeOptions&, Family*, const Slice*, const Slice*)
  ROCKS_CHANGE(CompactFiles, const CompactionOptions&, Family*, const Strings&, int, int, Strings*,
               CompactionJobInfo*)
  ROCKS_CHANGE(SuggestCompactRange, Family*, const Slice*, const Slice*)
  ROCKS_CHANGE(PromoteL0, Family*, int)
  ROCKS_CHANGE(IncreaseFullHistoryTsLow, Family*, std::string)
  ROCKS_CHANGE(SetOptions, Family*, const Settings&)
  ROCKS_CHANGE(SetDBOptions, const Settings&)
  ROCKS_CHANGE(EnableAutoCompaction, const Families&)
  ROCKS_CHANGE(Resume)

  // ---- Reads ----

  ROCKS_READ(Status, Get, const ReadOptions&, Family*, Key, PinnableSlice*, std::string*)
  ROCKS_READ(Status, GetEntity, const ReadOptions&, Family*, Key, PinnableWideColumns*)
  ROCKS_READ(Status, GetMergeOperands, const ReadOptions&, Family*, Key, PinnableSlice*,
             GetMergeOperandsOptions*, int*)
  ROCKS_READ(Iterator*, NewIterator, const ReadOptions&, Family*)
  ROCKS_READ(Status, NewIterators, const ReadOptions&, const Families&, std::vector<Iterator*>*)
  ROCKS_READ(const Snapshot*, GetSnapshot)
  ROCKS_READ(void, ReleaseSnapshot, const Snapshot*)
  ROCKS_READ(Status, GetUpdatesSince, SequenceNumber, std::unique_ptr<TransactionLogIterator>*,
             const TransactionLogIterator::ReadOptions&)
  void MultiGet(const ReadOptions& how, size_t count, Family** families, const Slice* keys,
                PinnableSlice* values, std::string* times, Status* out, bool sorted) override {
    if (refuses(out, count)) return;
    inner_.MultiGet(how, count, families, keys, values, times, out, sorted);
  }
  bool KeyMayExist(const ReadOptions& how, Family* family, Key key, std::string* value,
                   std::string* time, bool* found) override {
    if (!guard_.inherited()) return inner_.KeyMayExist(how, family, key, value, time, found);
    if (found != nullptr) *found = false;
    return true;
  }
  bool KeyMayExist(const ReadOptions& how, Family* family, Key key, std::string* value,
                   bool* found) override {
    return KeyMayExist(how, family, key, value, nullptr, found);
  }

  // ---- Figures, files and background work ----

  Options GetOptions(Family* family) const override {
    return guard_.inherited() ? Options() : inner_.GetOptions(family);
  }
  DBOptions GetDBOptions() const override {
    return guard_.inherited() ? DBOptions() : inner_.GetDBOptions();
  }
  ROCKS_READ(bool, GetProperty, Family*, Key, std::string*)
  ROCKS_READ(bool, GetMapProperty, Family*, Key, StringMap*)
  ROCKS_READ(bool, GetIntProperty, Family*, Key, uint64_t*)
  ROCKS_READ(bool, GetAggregatedIntProperty, Key, uint64_t*)
  ROCKS_READ(int, Level0StopWriteTrigger, Family*)
  ROCKS_READ(Status, ResetStats)
  ROCKS_READ(Status, GetStatsHistory, uint64_t, uint64_t, std::unique_ptr<StatsHistoryIterator>*)
  ROCKS_READ(Status, GetApproximateSizes, const SizeApproximationOptions&, Family*, const Range*,
             int, uint64_t*)
  ROCKS_READ(void, GetApproximateMemTableStats, Family*, const Range&, uint64_t*, uint64_t*)
  ROCKS_READ(Status, GetFullHistoryTsLow, Family*, std::string*)
  ROCKS_READ(Status, GetCreationTimeOfOldestFile, uint64_t*)
  ROCKS_READ(Status, GetPropertiesOfAllTables, Family*, TablePropertiesCollection*)
  ROCKS_READ(Status, GetPropertiesOfTablesInRange, Family*, const Range*, size_t,
             TablePropertiesCollection*)
  ROCKS_READ(void, GetColumnFamilyMetaData, Family*, ColumnFamilyMetaData*)
  ROCKS_READ(void, GetAllColumnFamilyMetaData, std::vector<ColumnFamilyMetaData>*)
  ROCKS_READ(void, GetLiveFilesMetaData, std::vector<LiveFileMetaData>*)
  ROCKS_READ(Status, GetLiveFiles, Strings&, uint64_t*, bool)
  ROCKS_READ(Status, GetLiveFilesChecksumInfo, FileChecksumList*)
  ROCKS_READ(Status, GetSortedWalFiles, VectorLogPtr&)
  ROCKS_READ(Status, GetCurrentWalFile, VectorLogPtr::value_type*)
  ROCKS_READ(Status, VerifyChecksum)
  ROCKS_READ(Status, VerifyChecksum, const ReadOptions&)
  ROCKS_READ(Status, VerifyFileChecksums, const ReadOptions&)
  ROCKS_READ(Status, DisableFileDeletions)
  ROCKS_READ(Status, LockWAL)
  ROCKS_READ(Status, UnlockWAL)
  ROCKS_READ(Status, PauseBackgroundWork)
  ROCKS_READ(Status, ContinueBackgroundWork)
  ROCKS_READ(void, DisableManualCompaction)
  ROCKS_READ(void, EnableManualCompaction)
  ROCKS_READ(Status, StartTrace, const TraceOptions&, std::unique_ptr<TraceWriter>&&)
  ROCKS_READ(Status, EndTrace)
  ROCKS_READ(Status, StartIOTrace, const TraceOptions&, std::unique_ptr<TraceWriter>&&)
  ROCKS_READ(Status, EndIOTrace)
  ROCKS_READ(Status, StartBlockCacheTrace, const TraceOptions&, std::unique_ptr<TraceWriter>&&)
  ROCKS_READ(Status, StartBlockCacheTrace, const BlockCacheTraceOptions&,
             std::unique_ptr<BlockCacheTraceWriter>&&)
  ROCKS_READ(Status, EndBlockCacheTrace)
  ROCKS_READ(Status, NewDefaultReplayer, const Families&, std::unique_ptr<TraceReader>&&,
             std::unique_ptr<Replayer>*)

  // ---- Calls that only some releases of RocksDB have ----

#if ROCKSDB_MAJOR < 9
  ROCKS_READ(Status, EnableFileDeletions, bool)
  ROCKS_READ(Status, Get, const ReadOptions&, Family*, Key, PinnableSlice*)
  std::vector<Status> MultiGet(const ReadOptions& how, const Families& families,
                               const std::vector<Slice>& keys, Strings* values) override {
    return MultiGet(how, families, keys, values, nullptr);
  }
  std::vector<Status> MultiGet(const ReadOptions& how, const Families& families,
                               const std::vector<Slice>& keys, Strings* values,
                               Strings* times) override {
    if (!guard_.inherited()) return inner_.MultiGet(how, families, keys, values, times);
    values->resize(keys.size());
    return {keys.size(), refusal<Status>()};
  }
  void MultiGet(const ReadOptions& how, Family* family, size_t count, const Slice* keys,
                PinnableSlice* values, Status* out, bool sorted) override {
    if (!refuses(out, count)) inner_.MultiGet(how, family, count, keys, values, out, sorted);
  }
  void MultiGet(const ReadOptions& how, Family* family, size_t count, const Slice* keys,
                PinnableSlice* values, std::string* times, Status* out, bool sorted) override {
    if (!refuses(out, count)) inner_.MultiGet(how, family, count, keys, values, times, out, sorted);
  }
  void MultiGet(const ReadOptions& how, size_t count, Family** families, const Slice* keys,
                PinnableSlice* values, Status* out, bool sorted) override {
    if (!refuses(out, count)) inner_.MultiGet(how, count, families, keys, values, out, sorted);
  }
#else
  ROCKS_READ(Status, EnableFileDeletions)
#endif
#if !ROCKS_SINCE(9, 11)
  ROCKS_CHANGE(DeleteFile, std::string)
#endif
#if ROCKS_SINCE(8, 4)
  ROCKS_CHANGE(ClipColumnFamily, Family*, Key, Key)
  Status CreateColumnFamilyWithImport(const ColumnFamilyOptions& options, const std::string& name,
                                      const ImportColumnFamilyOptions& how,
                                      const std::vector<const ExportImportFilesMetaData*>& files,
                                      Family** out) override {
    if (Status allowed = guard_.may_create(options); !allowed.ok()) return allowed;
    return inner_.CreateColumnFamilyWithImport(options, name, how, files, out);
  }
#endif
#if ROCKS_SINCE(8, 6)
  Status WaitForCompact(const WaitForCompactOptions& given) override {
    if (Status allowed = guard_.may_change(); !allowed.ok()) return allowed;
    WaitForCompactOptions how = given;
    how.close_db = false;
    const Status waited = inner_.WaitForCompact(how);
    return waited.ok() && given.close_db ? this->Close() : waited;
  }
#endif
#if ROCKS_SINCE(8, 9)
  ROCKS_CHANGE(PutEntity, const WriteOptions&, Key, const AttributeGroups&)
#endif
#if ROCKS_SINCE(9, 4)
  ROCKS_CHANGE(WriteWithCallback, const WriteOptions&, WriteBatch*, UserWriteCallback*)
#endif
#if ROCKS_SINCE(10, 2)
  ROCKS_CHANGE(IngestWriteBatchWithIndex, const WriteOptions&, std::shared_ptr<WriteBatchWithIndex>)
#endif
#if ROCKS_SINCE(10, 8)
  Status FlushWAL(const FlushWALOptions&) override { return guard_.may_change(); }
#endif

 protected:
  Guard& guard_;

 private:
  bool refuses(Status* out, size_t count) const {
    if (!guard_.inherited()) return false;
    std::fill_n(out, count, refusal<Status>());
    return true;
  }

  DB& inner_;
};

class GuardedTransactions final : public Guarded<TransactionDB> {
 public:
  GuardedTransactions(TransactionDB* db, Guard& guard) : Guarded(db, guard), inner_(*db) {}

  using Locks = std::unordered_multimap<uint32_t, KeyLockInfo>;
  using SharedSnapshot = std::shared_ptr<const Snapshot>;

  Status Close() override {
    ReleaseTimestampedSnapshotsOlderThan(
        kMaxTxnTimestamp);  // these never prevent RocksDB's Close()
    return guard_.close();
  }
  ROCKS_CHANGE(Write, const WriteOptions&, const TransactionDBWriteOptimizations&, WriteBatch*)
  ROCKS_READ(Transaction*, BeginTransaction, const WriteOptions&, const TransactionOptions&,
             Transaction*)
  ROCKS_READ(Transaction*, GetTransactionByName, const TransactionName&)
  ROCKS_READ(void, GetAllPreparedTransactions, std::vector<Transaction*>*)
  ROCKS_READ(Locks, GetLockStatusData)
  ROCKS_READ(std::vector<DeadlockPath>, GetDeadlockInfoBuffer)
  ROCKS_READ(void, SetDeadlockInfoBufferSize, uint32_t)
  ROCKS_READ(void, ReleaseTimestampedSnapshotsOlderThan, TxnTimestamp)
  std::pair<Status, SharedSnapshot> CreateTimestampedSnapshot(TxnTimestamp time) override {
    if (guard_.inherited()) return {refusal<Status>(), nullptr};
    return inner_.CreateTimestampedSnapshot(time);
  }
  SharedSnapshot GetTimestampedSnapshot(TxnTimestamp time) const override {
    return guard_.inherited() ? nullptr : inner_.GetTimestampedSnapshot(time);
  }
  Status GetTimestampedSnapshots(TxnTimestamp from, TxnTimestamp to,
                                 std::vector<SharedSnapshot>& out) const override {
    return guard_.inherited() ? refusal<Status>() : inner_.GetTimestampedSnapshots(from, to, out);
  }

 private:
  TransactionDB& inner_;
};

class GuardedOptimisticTransactions final : public Guarded<OptimisticTransactionDB> {
 public:
  GuardedOptimisticTransactions(OptimisticTransactionDB* db, Guard& guard)
      : Guarded(db, guard), inner_(*db) {}

  ROCKS_READ(Transaction*, BeginTransaction, const WriteOptions&,
             const OptimisticTransactionOptions&, Transaction*)

 private:
  OptimisticTransactionDB& inner_;
};

}  // namespace
}  // namespace wrappers

std::unique_ptr<rocksdb::DB> guarded(rocksdb::DB* db, Guard& guard) {
  return std::make_unique<wrappers::Guarded<rocksdb::StackableDB>>(db, guard);
}

std::unique_ptr<rocksdb::TransactionDB> guarded(rocksdb::TransactionDB* db, Guard& guard) {
  return std::make_unique<wrappers::GuardedTransactions>(db, guard);
}

std::unique_ptr<rocksdb::OptimisticTransactionDB> guarded(rocksdb::OptimisticTransactionDB* db,
                                                          Guard& guard) {
  return std::make_unique<wrappers::GuardedOptimisticTransactions>(db, guard);
}

}  // namespace caisson::recipes::rocks

#pragma GCC diagnostic pop
