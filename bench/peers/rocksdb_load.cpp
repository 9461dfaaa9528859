// SPDX-License-Identifier: BSD-3-Clause
// Puts entries into one local RocksDB, each write synchronised before it returns.
#include <rocksdb/db.h>
#include <rocksdb/version.h>

#include <atomic>
#include <bit>
#include <filesystem>
#include <memory>
#include <optional>
#include <thread>

#include "bench/peers/load.hpp"

namespace caisson::bench::peers {

namespace {

Error error_of(const rocksdb::Status& status) {
  return Error{Code::io, "RocksDB: " + status.ToString()};
}

// Puts entries under consecutive keys, which are like the positions of a log.
class KeyWriter {
 public:
  KeyWriter(rocksdb::DB& db, std::atomic<uint64_t>& next, const LoadOptions& options)
      : db_(db),
        next_(next),
        batch_entries_(options.batch),
        payload_(payload_of(options.size_bytes)) {
    how_.sync = true;
  }
  Result<void> operator()() {
    const rocksdb::Slice value(payload_.data(), payload_.size());
    batch_.Clear();
    for (uint64_t i = 0; i < batch_entries_; ++i) {
      const uint64_t position = std::byteswap(next_.fetch_add(1, std::memory_order_relaxed));
      const rocksdb::Slice key(reinterpret_cast<const char*>(&position), sizeof position);
      const auto put = batch_entries_ == 1 ? db_.Put(how_, key, value) : batch_.Put(key, value);
      if (!put.ok()) return tl::unexpected(error_of(put));
    }
    if (batch_entries_ == 1) return {};
    const auto written = db_.Write(how_, &batch_);
    if (!written.ok()) return tl::unexpected(error_of(written));
    return {};
  }

 private:
  rocksdb::DB& db_;
  std::atomic<uint64_t>& next_;
  const uint64_t batch_entries_;
  const std::vector<char> payload_;
  rocksdb::WriteOptions how_;
  rocksdb::WriteBatch batch_;
};

// A call returns when its write is persisted, so each outstanding call takes a thread. RocksDB
// combines the writes of several threads.
Result<std::string> run(const std::filesystem::path& directory, Measurement& measurement) {
  rocksdb::Options options;
  options.create_if_missing = true;
  options.compression = rocksdb::kNoCompression;
  rocksdb::DB* opened = nullptr;
  if (const auto status = rocksdb::DB::Open(options, directory / "db", &opened); !status.ok()) {
    return tl::unexpected(error_of(status));
  }
  const std::unique_ptr<rocksdb::DB> db(opened);
  std::atomic<uint64_t> next{1};
  const LoadOptions& load = measurement.options();

  struct Worker {
    Measurement measurement;
    Result<void> ended;
    std::thread thread;
  };
  measurement.begin();
  std::vector<std::unique_ptr<Worker>> others;
  for (uint64_t i = 1; i < load.outstanding; ++i) {
    others.push_back(std::make_unique<Worker>(Worker{measurement, {}, {}}));
  }
  for (const auto& worker : others) {
    worker->thread = std::thread([&db, &next, &load, &worker = *worker] {
      worker.ended = worker.measurement.run_calls(KeyWriter(*db, next, load));
    });
  }
  Result<void> ended = measurement.run_calls(KeyWriter(*db, next, load));
  for (const auto& worker : others) {
    worker->thread.join();
    measurement.merge(worker->measurement);
    if (!worker->ended) ended = worker->ended;
  }
  if (!ended) return tl::unexpected(ended.error());
  return rocksdb::GetRocksVersionAsString();
}

}  // namespace

}  // namespace caisson::bench::peers

int main(int argc, char** argv) {
  using namespace caisson::bench::peers;
  std::filesystem::path directory;
  return run_load(
      argc, argv,
      {"Puts entries into one local RocksDB, each write synchronised.",
       [&](CLI::App& app) { app.add_option("--dir", directory, "an empty directory")->required(); },
       [&](Measurement& measurement) { return run(directory, measurement); }});
}
