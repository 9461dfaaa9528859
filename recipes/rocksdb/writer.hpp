// SPDX-License-Identifier: BSD-3-Clause
// Appends the records of one open database, in one term. Any thread may use it.
#pragma once

#include <atomic>
#include <memory>
#include <mutex>
#include <string>

#include "caisson/log.hpp"
#include "recipes/rocksdb/process.hpp"
#include "recipes/rocksdb/rocksdb_format.hpp"

namespace caisson::recipes::rocks {

// Each call returns once its records are committed. The first error is final: every later call
// returns it, because the log may lack a change that RocksDB has made locally.
class RecordWriter {
 public:
  RecordWriter(Log& log, uint32_t entry_bytes_max, uint64_t timeout_ns);

  // Waits for the lead. Returns a position after all records of earlier openings that will ever
  // count.
  Result<Position> open(uint64_t lead_timeout_ns);
  // In place of open(). It needs no room in the ring, and every record is refused afterwards.
  // Returns a position after all acknowledged writes.
  Result<Position> open_for_reading(uint64_t lead_timeout_ns);
  // Stops the writer, which then may outlive the engine.
  void close();

  Result<Position> create(std::string_view name);  // returns the id of the file
  Result<void> append(Position file, uint64_t offset_bytes, std::string_view data, bool is_wal);
  Result<void> rename(std::string_view from, std::string_view to);
  Result<void> remove(std::string_view name);

  // Returns the final error, if there is one or the term has ended.
  Result<void> check();
  // As check(), but a full ring is no error, because the open database still has every
  // acknowledged write.
  Result<void> check_reads();
  bool inherited() const { return process_.inherited(); }
  // Makes `why` the final error unless there is one, and returns the final error.
  tl::unexpected<Error> stop(Error why);

 private:
  struct Stream {
    std::mutex mutex;
    std::unique_ptr<Appender> appender;
    std::string entry;
  };
  Result<Position> send(Stream& stream, Record record);
  Error not_leading(const Leadership& lead) const;
  Error lead_lost() const;
  Error explain(Code code);

  const ForkMark process_;
  Log& log_;
  const size_t piece_bytes_;
  const uint64_t timeout_ns_;
  Term term_;  // constant after open()
  Stream wal_;
  Stream files_;

  std::once_flag stop_once_;
  Error error_;  // constant once stopped_ is true
  std::atomic<bool> stopped_{false};
};

}  // namespace caisson::recipes::rocks
