// SPDX-License-Identifier: BSD-3-Clause
// The database that the caller gets. It asks a Guard, and then passes each call on to RocksDB.
#pragma once

#include <rocksdb/utilities/optimistic_transaction_db.h>
#include <rocksdb/utilities/transaction_db.h>

#include <memory>

#include "recipes/rocksdb/guard.hpp"

namespace caisson::recipes::rocks {

// The result owns `db`, and uses `guard` in every call except its destructor.
std::unique_ptr<rocksdb::DB> guarded(rocksdb::DB* db, Guard& guard);
std::unique_ptr<rocksdb::TransactionDB> guarded(rocksdb::TransactionDB* db, Guard& guard);
std::unique_ptr<rocksdb::OptimisticTransactionDB> guarded(rocksdb::OptimisticTransactionDB* db,
                                                          Guard& guard);

}  // namespace caisson::recipes::rocks
