// SPDX-License-Identifier: BSD-3-Clause
#include "recipes/rocksdb/process.hpp"

#include <pthread.h>
#include <rocksdb/convenience.h>

#include <atomic>
#include <cstdlib>
#include <map>
#include <mutex>
#include <vector>

namespace caisson::recipes::rocks {

namespace {

// The number of forks between the start of the program and this process.
std::atomic<uint64_t>& forks() {
  static std::atomic<uint64_t> count{0};
  return count;
}

struct OpenDatabases {
  std::mutex mutex;
  std::map<rocksdb::DB*, ForkMark> marks;
  bool stopped = false;
  std::vector<const void*> kept;
};

// Never destroyed, because the destructor of a global RocksDatabase needs it.
OpenDatabases& open_databases() {
  static auto* const all = new OpenDatabases;
  return *all;
}

void stop_open_databases() {
  OpenDatabases& all = open_databases();
  const std::lock_guard guard(all.mutex);
  all.stopped = true;
  for (const auto& [db, mark] : all.marks) {
    if (!mark.inherited()) rocksdb::CancelAllBackgroundWork(db, /*wait=*/true);
  }
}

}  // namespace

ForkMark::ForkMark() {
  [[maybe_unused]] static const int registered =
      pthread_atfork([] { open_databases().mutex.lock(); },  //
                     [] { open_databases().mutex.unlock(); },
                     [] {
                       open_databases().mutex.unlock();
                       ++forks();
                     });
  forks_ = forks();
}

bool ForkMark::inherited() const { return forks_ != forks().load(std::memory_order_relaxed); }

Error error_in_a_child() {
  return {Code::closed,
          "this process is a forked child, and the database belongs to its parent. Use the "
          "database in the parent"};
}

void stop_at_exit(rocksdb::DB& db) {
  // RocksDB has made its static objects by now, so exit() runs this handler before it destroys
  // them.
  [[maybe_unused]] static const int registered = std::atexit(stop_open_databases);
  OpenDatabases& all = open_databases();
  const ForkMark mark;
  const std::lock_guard guard(all.mutex);
  all.marks.emplace(&db, mark);
}

bool withdraw_from_exit(rocksdb::DB& db) {
  OpenDatabases& all = open_databases();
  const std::lock_guard guard(all.mutex);
  all.marks.erase(&db);
  return !all.stopped;
}

void keep_for_ever(const void* object) {
  OpenDatabases& all = open_databases();
  const std::lock_guard guard(all.mutex);
  all.kept.push_back(object);
}

}  // namespace caisson::recipes::rocks
