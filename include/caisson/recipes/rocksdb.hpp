// SPDX-License-Identifier: BSD-3-Clause
// RocksDB with its write-ahead log in a caisson log (docs/use/rocksdb.md). Link caisson::rocksdb.
//
// The leader opens the database. Every change of the database's files becomes entries of the log.
// Each replica applies these entries to a checkpoint on its own disk, so any later leader can open
// the database with every acknowledged write.
#pragma once

#include <rocksdb/db.h>
#include <rocksdb/utilities/optimistic_transaction_db.h>
#include <rocksdb/utilities/transaction_db.h>

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>

#include "caisson/caisson.hpp"

namespace caisson::recipes {

struct RocksReplicaOptions {
  // For the checkpoint and the open database. It is missing or empty at first, and belongs to this
  // replica alone.
  std::string directory;
  // The log to use. Nothing else may trim it, or call mark_applied() on it.
  std::string log = "main";
};

struct RocksOpenOptions {
  // RocksReplica::open_database() sets env, wal_recovery_mode, avoid_flush_during_recovery and
  // create_missing_column_families itself. It refuses an env of the caller, wal_dir, db_paths,
  // cf_paths, manual_wal_flush and best_efforts_recovery, because they would bypass the log. Set
  // create_if_missing for the first opening. docs/use/rocksdb-options.md lists all differences.
  rocksdb::Options rocksdb{};
  // Column families to create if they are missing. Families that exist and are not named here are
  // opened with `rocksdb`.
  std::map<std::string, rocksdb::ColumnFamilyOptions> families{};
  // How long to wait until this replica leads.
  uint64_t lead_timeout_ns = 10'000'000'000;
  // How long one append may wait for room in the ring and for a quorum. After that, every write
  // fails until the database is opened again, and reads go on.
  uint64_t write_timeout_ns = 30'000'000'000;
  // The directory of an ordinary RocksDB that no process has open. If the log holds no database
  // yet, the opening first copies this one into the log, and leaves the directory as it is. An
  // interrupted import begins anew. Openings after a finished one do not look at the directory.
  // exists: the log holds a database that was not imported.
  std::string import_from{};
  // Opens the database as a TransactionDB. A prepared transaction survives a change of the leader,
  // and GetAllPreparedTransactions() finds it there. The write_policy has to be WRITE_COMMITTED,
  // and two_write_queues is refused.
  std::optional<rocksdb::TransactionDBOptions> transactions{};
  // Opens the database as an OptimisticTransactionDB.
  std::optional<rocksdb::OptimisticTransactionDBOptions> optimistic_transactions{};
  // Opens the database at the leader as DB::OpenForReadOnly() does, and creates no family. This
  // also works while the ring is full. It excludes import_from and both kinds of transactions.
  bool read_only = false;
};

// The database, open on the leader for one term. Any thread may use it. It must not outlive its
// RocksReplica.
//
// A write that returns ok is persisted on a quorum, with or without WriteOptions::sync, unless it
// has WriteOptions::disableWAL. After a lost lead every write fails with Status::IsIOFenced(), also
// if this replica leads again. On a full disk every write fails with Status::IsNoSpace(), and the
// destructor hands the lead to another voter. If another error has stopped the writes before, that
// error stays. A write that failed is in the next opened database wholly or not at all.
//
// In a forked child, calls are refused and the destructor does nothing. A process may exit while
// the database is open.
class RocksDatabase {
 public:
  // Closes the database. Destroy iterators, transactions and handles of your own first.
  ~RocksDatabase();
  RocksDatabase(const RocksDatabase&) = delete;
  RocksDatabase& operator=(const RocksDatabase&) = delete;

  // A StackableDB, which this object owns. Its Close() ends all writes, and returns the error that
  // had stopped them, if any. Reads go on until the destructor runs.
  rocksdb::DB& db();
  // The same object as db(). Null: the database was opened without that kind of transactions.
  rocksdb::TransactionDB* transaction_db();
  rocksdb::OptimisticTransactionDB* optimistic_transaction_db();

  // A column family that was opened with the database, which owns the handle. Null: no such family,
  // or it is dropped. After db().DropColumnFamily(), the checkpoints free the family's files, and
  // the handle stays readable. db().DestroyColumnFamilyHandle() ends the handle, and frees the
  // leader's second copy of these files.
  rocksdb::ColumnFamilyHandle* family(const std::string& name) const;

  // Reads are local, so a deposed leader answers them with old values. A read that follows ok sees
  // every write that was acknowledged before this call. fenced: open the database at the new leader
  // · the error that has stopped the writes, unless that is a full ring · the errors of
  // Log::read_point().
  Result<void> confirm_lead(uint64_t timeout_ns);

 private:
  friend class RocksReplica;
  struct Parts;
  explicit RocksDatabase(std::unique_ptr<Parts> parts);
  std::unique_ptr<Parts> parts_;
};

struct RocksStatus {
  Position checkpoint;  // this replica durably holds the files as they were at this position
  uint64_t files = 0;
  uint64_t bytes = 0;
  // Why the checkpoint does not advance; the replica keeps trying. set_back: the checkpoint is of
  // another history of the log. Or damaged: a stored file does not match its checksum.
  std::optional<Error> error;
};

// One replica of the database: an engine, and a thread that keeps the checkpoint and trims the log.
// Every member of the log runs one. Any thread may use it.
class RocksReplica {
 public:
  // Opens the engine, with auto_apply and the state hook of the log replaced. Its regions have to
  // exist (Engine::create). not_found: no such log · invalid · unsupported: an inline poller ·
  // exists: the directory holds other files · busy: another process uses it · wrong_cluster ·
  // wrong_version · damaged · amnesia: the log is trimmed beyond the checkpoint, and has no other
  // voter · set_back: the directory is of another history of the log · no_space · denied · io · the
  // errors of Engine::open().
  static Result<std::unique_ptr<RocksReplica>> open(EngineOptions engine,
                                                    const RocksReplicaOptions& options);
  ~RocksReplica();
  RocksReplica(const RocksReplica&) = delete;
  RocksReplica& operator=(const RocksReplica&) = delete;

  // Waits until this replica leads, and opens the database as the log has it. not_leader: it did
  // not lead in time · fenced: it lost the lead meanwhile · busy: the RocksDatabase of an earlier
  // call still exists · held: the ring is full, and the message names the replica that prevents a
  // trim · timed_out · invalid: RocksDB or this recipe refuses an option · closed · damaged: a
  // stored file does not match its checksum, and the lead is handed on · the error of status().
  Result<std::unique_ptr<RocksDatabase>> open_database(const RocksOpenOptions& options);

  Engine& engine();
  Log& log();  // for members, events and hand_over()
  RocksStatus status() const;

 private:
  struct Parts;
  explicit RocksReplica(std::unique_ptr<Parts> parts);
  std::unique_ptr<Parts> parts_;
};

}  // namespace caisson::recipes
