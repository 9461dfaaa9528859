// SPDX-License-Identifier: BSD-3-Clause
// Opens a RocksDB without caisson, in the way that the installed release offers.
#pragma once

#include <rocksdb/db.h>
#include <rocksdb/version.h>

#include <memory>

namespace caisson::bench {

// `open` passes its argument on as the last one of DB::Open() or a similar call.
template <class Open>
rocksdb::Status open_into(std::unique_ptr<rocksdb::DB>& db, Open open) {
#if ROCKSDB_MAJOR >= 10
  return open(&db);
#else
  rocksdb::DB* opened = nullptr;
  rocksdb::Status status = open(&opened);
  db.reset(opened);
  return status;
#endif
}

}  // namespace caisson::bench
