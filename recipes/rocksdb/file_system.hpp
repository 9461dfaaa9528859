// SPDX-License-Identifier: BSD-3-Clause
// The file system that RocksDB sees. It appends each change of a file in the database's directory
// to the log, and makes the same change locally. RocksDB reads the local files. Other paths, such
// as those of backups, are plain local files.
#pragma once

#include <rocksdb/file_system.h>

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "recipes/rocksdb/writer.hpp"

namespace caisson::recipes::rocks {

// `directory` is absolute, and has no slash at its end. `created` gets the name of each new file.
std::shared_ptr<rocksdb::FileSystem> logged_file_system(
    std::string directory, std::shared_ptr<RecordWriter> writer,
    std::function<void(std::string_view)> created);

// The name of a file in the log. Nothing: `path` does not lie directly in `directory`.
std::optional<std::string_view> logged_name(std::string_view directory, std::string_view path);

rocksdb::IOStatus status_of(const Error& error);
rocksdb::IOStatus status_of(const Result<void>& result);

}  // namespace caisson::recipes::rocks
