// SPDX-License-Identifier: BSD-3-Clause
// How an open database learns that its process has forked, or ends.
#pragma once

#include <rocksdb/db.h>

#include <cstdint>

#include "caisson/types.hpp"

namespace caisson::recipes::rocks {

// Tells the process that made this object from its forked children, without a system call.
// The count of base/process_mark.hpp is hidden in libcaisson, which this library links.
class ForkMark {
 public:
  ForkMark();
  bool inherited() const;  // true in a child

 private:
  uint64_t forks_;
};

// The answer to every call in a forked child.
Error error_in_a_child();

// exit() stops the flushes and compactions of `db` before it destroys the static objects of
// RocksDB and the global ones of the program. Call this after RocksDB has opened `db`.
void stop_at_exit(rocksdb::DB& db);
// Undoes stop_at_exit(). False: exit() has stopped `db`, and RocksDB cannot close it any more.
[[nodiscard]] bool withdraw_from_exit(rocksdb::DB& db);
// Takes an object that must not be destroyed, so that no leak checker reports it.
void keep_for_ever(const void* object);

}  // namespace caisson::recipes::rocks
