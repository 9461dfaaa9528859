// SPDX-License-Identifier: BSD-3-Clause
// RocksDB's diagnostic log, in a form that survives a full disk.
#pragma once

#include <rocksdb/file_system.h>

#include <memory>
#include <string>

namespace caisson::recipes::rocks {

// Makes RocksDB's own logger, on a file that drops the lines that it cannot store. That logger goes
// on after a failed write, and a RocksDB with assertions, such as Debian's, then aborts.
rocksdb::IOStatus new_info_log(const std::string& path, std::shared_ptr<rocksdb::Logger>* out);

}  // namespace caisson::recipes::rocks
