// SPDX-License-Identifier: BSD-3-Clause
// Copies the files of an ordinary RocksDB into an empty log (RocksOpenOptions::import_from). They
// become ordinary records, so each replica gets them as it gets all other files.
#pragma once

#include "caisson/recipes/rocksdb.hpp"
#include "recipes/rocksdb/writer.hpp"

namespace caisson::recipes::rocks {

// `present` has the files of the log at the opening of `writer`. True: the log has new records.
// exists: the log holds a database that was not imported · invalid: an import is unfinished, and
// `options` name none; or the directory is no RocksDB · not_found · busy: a process has it open ·
// damaged · the errors of `writer`.
Result<bool> import_if_due(const RocksOpenOptions& options, const Listing& present,
                           RecordWriter& writer);

}  // namespace caisson::recipes::rocks
