// SPDX-License-Identifier: BSD-3-Clause
#include "bench/archive/history_run.hpp"

#include <fcntl.h>
#include <malloc.h>
#include <unistd.h>

#include <random>
#include <set>
#include <thread>

#include "base/clock.hpp"
#include "base/files.hpp"
#include "base/text.hpp"
#include "bench/harness/append_load.hpp"
#include "bench/harness/bench_cluster.hpp"
#include "bench/harness/resident_memory.hpp"
#include "bench/harness/scratch_directory.hpp"

namespace caisson::bench {

namespace {

constexpr uint64_t kHistoryPatienceNs = 60'000'000'000;
constexpr uint64_t kFillSliceNs = 10'000'000;
constexpr size_t kFirstEntries = 50;
constexpr size_t kStarts = 5;
constexpr size_t kBareReadBytes = size_t{1} << 20;

class HistoryMeasurement {
 public:
  HistoryMeasurement(EngineOptions node, const HistoryOptions& options)
      : node_(std::move(node)), options_(options) {}

  Result<Json> at(uint64_t history_bytes) {
    Json row;
    Result<void> done = engine_ == nullptr ? open() : Result<void>();
    if (done) done = fill(history_bytes);
    if (done) done = restart(row);
    if (done) done = first_entries(row);
    if (done) done = read_all(row);
    malloc_trim(0);
    return done.and_then([] { return tools::read_text("/proc/self/smaps"); })
        .map([&](const std::string& smaps) {
          row["resident_bytes"] = resident_beyond_rings(smaps);
          return row;
        });
  }

 private:
  using Time = std::chrono::system_clock::time_point;

  Result<void> open() {
    auto opened = Engine::open(node_);
    if (!opened) return tl::unexpected(opened.error());
    engine_ = std::move(*opened);
    if (const Code code = engine_->wait_ready(kHistoryPatienceNs); code != Code::ok)
      return fail(code, "the node does not lead");
    return engine_->open_log(node_.logs.front().name).map([&](Log* log) { log_ = log; });
  }

  Result<void> fill(uint64_t history_bytes) {
    auto appender = log_->appender();
    if (!appender) return tl::unexpected(appender.error());
    Load load({.payload_bytes = options_.payload_bytes,
               .inflight = 256,
               .ring_bytes = node_.logs.front().ring_bytes,
               .trims = false},
              nullptr, *log_, std::move(*appender));
    Result<void> done;
    do {
      times_.push_back(std::chrono::system_clock::now());
      done = load.run_for(kFillSliceNs, nullptr);
    } while (done && filled_bytes_ + load.appended() * load.entry_bytes() < history_bytes);
    filled_bytes_ += load.appended() * load.entry_bytes();
    last_ = load.last();
    return done.and_then([&] { return await_archive(*log_, last_); });
  }

  std::set<std::filesystem::path> uncached_files() const {
    std::set<std::filesystem::path> files;
    for (const auto& entry : std::filesystem::directory_iterator(node_.logs.front().archive)) {
      if (entry.path().extension() != ".segment") continue;
      files.insert(entry.path());
      (void)posix_fadvise(Descriptor(entry.path(), O_RDONLY).fd(), 0, 0, POSIX_FADV_DONTNEED);
    }
    return files;
  }

  Result<void> first_entry(Position from) {
    return log_->subscribe(from).and_then([&](const auto& subscription) -> Result<void> {
      Entry entry;
      const Code code = subscription->next_wait(entry, kHistoryPatienceNs);
      if (code != Code::ok) return fail(code, formatted("no entry follows position {}", from));
      return {};
    });
  }

  // Returns how long `step` takes, for each of so many calls.
  template <class Step>
  Result<Percentiles> timed(size_t count, Step step) {
    std::vector<uint64_t> times_ns;
    while (times_ns.size() < count) {
      (void)uncached_files();
      const uint64_t start_ns = monotonic_ns();
      if (auto done = step(); !done) return tl::unexpected(done.error());
      times_ns.push_back(monotonic_ns() - start_ns);
    }
    return percentiles_of(std::move(times_ns));
  }

  // Only the first start has to verify a long segment, so the longest one counts.
  Result<void> restart(Json& row) {
    double longest_ns = 0;
    for (size_t i = 0; i < kStarts; ++i) {
      engine_.reset();
      const auto took =
          timed(1, [&] { return open().and_then([&] { return first_entry(Position{1}); }); });
      if (!took) return tl::unexpected(took.error());
      longest_ns = std::max(longest_ns, took->max_ns);
    }
    row["start_ns"] = longest_ns;
    return {};
  }

  Result<void> first_entries(Json& row) {
    const auto by_position =
        timed(kFirstEntries, [&] { return first_entry(Position{1 + random_() % last_.value}); });
    if (!by_position) return tl::unexpected(by_position.error());
    row["by_position"] = latency_json(*by_position);
    const auto by_time = [&] {
      return log_->position_at(times_[random_() % times_.size()]).and_then([&](Position p) {
        return first_entry(std::min(p, last_));
      });
    };
    return timed(kFirstEntries, by_time).map([&](const Percentiles& took) {
      row["by_time"] = latency_json(took);
    });
  }

  // Returns the bytes in a second.
  double read_bare(uint64_t& bytes) const {
    std::vector<char> buffer(kBareReadBytes);
    const auto files = uncached_files();
    const uint64_t start_ns = monotonic_ns();
    bytes = 0;
    for (const auto& path : files) {
      const Descriptor file(path, O_RDONLY);
      for (ssize_t got = 0; (got = read(file.fd(), buffer.data(), buffer.size())) > 0;)
        bytes += static_cast<uint64_t>(got);
    }
    return 1e9 * static_cast<double>(bytes) / static_cast<double>(monotonic_ns() - start_ns);
  }

  // The bare read runs before and after the subscription.
  Result<void> read_all(Json& row) {
    uint64_t bytes = 0;
    const double before = read_bare(bytes);
    const auto took = timed(1, [&] {
      return log_->subscribe(Position{1}).and_then([&](const auto& subscription) -> Result<void> {
        Code code = Code::ok;
        for (Entry entry; code == Code::ok && entry.position < last_;)
          code = subscription->next(entry);
        if (code != Code::ok)
          return fail(code, formatted("no entry follows position {}", subscription->passed()));
        return {};
      });
    });
    const double bare_per_s = (before + read_bare(bytes)) / 2;
    return took.map([&](const Percentiles& read) {
      const double per_s = 1e9 * static_cast<double>(bytes) / read.max_ns;
      row.update({{"history_bytes", bytes},
                  {"read_bytes_per_s", per_s},
                  {"bare_read_bytes_per_s", bare_per_s},
                  {"ratio_read", per_s / bare_per_s}});
    });
  }

  const EngineOptions node_;
  const HistoryOptions options_;
  std::unique_ptr<Engine> engine_;
  Log* log_ = nullptr;
  uint64_t filled_bytes_ = 0;
  Position last_;
  std::vector<Time> times_;  // at which entries were appended
  std::mt19937_64 random_{monotonic_ns()};
};

}  // namespace

Result<void> await_archive(const Log& log, Position last) {
  for (const uint64_t start_ns = monotonic_ns();;
       std::this_thread::sleep_for(std::chrono::milliseconds(2))) {
    const auto status = log.status();
    if (!status) return tl::unexpected(status.error());
    const monitoring::ArchiveStatus archive = status->archive.value_or(monitoring::ArchiveStatus{});
    if (archive.through >= last) return {};
    if (!archive.fault.empty() || monotonic_ns() - start_ns > kHistoryPatienceNs)
      return fail(Code::timed_out, "the archive has not taken all entries. " + archive.fault);
  }
}

Result<Json> run_history(const std::filesystem::path& disk, uint64_t ring_bytes,
                         const HistoryOptions& options, const ShowProgress& progress) {
  ScratchDirectory archives(disk, "caisson-history");
  const auto cluster = archives.make().and_then([&] {
    return BenchCluster::make({.directory = "/dev/shm",
                               .name = "history-regions",
                               .replicas = 1,
                               .ring_bytes = ring_bytes,
                               .archive = true,
                               .archives_in = archives.path()});
  });
  auto node = cluster.and_then([](const auto& made) {
    return config::load_config(made->layout().configuration(ReplicaId{1}));
  });
  if (!node) return tl::unexpected(node.error());
  node->log_level = "error";
  HistoryMeasurement measurement(std::move(*node), options);
  Json rows = Json::array();
  for (const uint64_t bytes : {options.bytes / 10, options.bytes}) {
    progress(formatted("a history of {} MiB", bytes >> 20));
    const auto row = measurement.at(bytes);
    if (!row) return tl::unexpected(row.error());
    rows.push_back(*row);
  }
  return rows;
}

}  // namespace caisson::bench
