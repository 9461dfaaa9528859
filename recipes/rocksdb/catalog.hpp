// SPDX-License-Identifier: BSD-3-Clause
// The rules: which committed entries make which files. This class is pure, so it does no I/O and
// reads no clock.
//
// The entries are the leader's file operations in the order of their completion. After any entry,
// the files are therefore those that RocksDB would find after the death of its process.
#pragma once

#include <utility>

#include "caisson/subscription.hpp"
#include "recipes/rocksdb/rocksdb_format.hpp"

namespace caisson::recipes::rocks {

// The bytes to store for one entry. A file only grows, and an id is never used again. Storing the
// bytes twice is therefore harmless, and never changes the bytes of an earlier checkpoint.
struct Effect {
  Position file{};  // 0: there is nothing to store
  uint64_t offset_bytes = 0;
  std::string_view data{};  // points into the entry; empty for a new file
};

class FileCatalog {
 public:
  explicit FileCatalog(Listing from = {}) : listing_(std::move(from)) {}

  // Takes the next committed entry. Entries at or below the listing's position, and those of other
  // clients, change nothing. damaged · wrong_version: the catalog stays as it was.
  Result<Effect> apply(const Entry& entry);
  // Notes that the log has no further entry of a client through this one.
  void pass(Token entry);

  const Listing& listing() const { return listing_; }

 private:
  Result<Effect> perform(const Record& record, Position position);
  Position find(std::string_view name) const;  // 0: no such file

  Listing listing_;
};

}  // namespace caisson::recipes::rocks
