// SPDX-License-Identifier: BSD-3-Clause
// The file system that RocksDB sees. It appends each change of a file in the database's directory
// to the log, and makes the same change locally. RocksDB reads the local files. Other paths, such
// as those of backups, are plain local files.
#pragma once

#include <rocksdb/file_system.h>

#include <memory>
#include <string>

#include "recipes/rocksdb/writer.hpp"

namespace caisson::recipes::rocks {

// `directory` is absolute, and has no slash at its end.
std::shared_ptr<rocksdb::FileSystem> logged_file_system(std::string directory,
                                                        std::shared_ptr<Writer> writer);

}  // namespace caisson::recipes::rocks
