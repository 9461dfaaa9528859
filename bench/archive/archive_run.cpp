// SPDX-License-Identifier: BSD-3-Clause
#include "bench/archive/archive_run.hpp"

#include <fcntl.h>

#include <future>

#include "base/clock.hpp"
#include "base/errors.hpp"
#include "base/files.hpp"
#include "base/text.hpp"
#include "bench/harness/append_load.hpp"
#include "bench/harness/bench_cluster.hpp"
#include "bench/harness/scratch_directory.hpp"
#include "core/config/config.hpp"
#include "pmem/region_place.hpp"

namespace caisson::bench {

namespace {

namespace fs = std::filesystem;

// The speed of a machine changes within seconds, so the two logs take so many turns.
constexpr uint64_t kLatencyTurns = 10;
constexpr size_t kLatencySamplesMax = size_t{1} << 24;
constexpr uint64_t kLargeBytes = 64 << 10;
constexpr uint64_t kBareWriteBytes = 1 << 20;
constexpr uint64_t kBareWritesPerFlush = 8;

// Returns the bytes in a second that a new file takes.
Result<double> write_bare(const fs::path& path, uint64_t run_ns) {
  const Descriptor file(path, O_WRONLY | O_CREAT | O_TRUNC);
  const std::string block(kBareWriteBytes, 'x');
  int number = file ? 0 : errno;
  uint64_t writes = 0;
  const uint64_t start_ns = monotonic_ns();
  while (number == 0 && (writes % kBareWritesPerFlush != 0 || monotonic_ns() - start_ns < run_ns)) {
    number = file.write_at(writes++ * kBareWriteBytes, block);
    if (number == 0 && writes % kBareWritesPerFlush == 0) number = file.sync();
  }
  if (number != 0)
    return fail(code_of_errno(number), "cannot write " + path.string() + ": name another --dir");
  return 1e9 * static_cast<double>(writes * kBareWriteBytes) /
         static_cast<double>(monotonic_ns() - start_ns);
}

// Returns the mean rate of one writer.
Result<double> bare_writers(const fs::path& in, uint32_t writers, uint64_t run_ns) {
  ScratchDirectory directory(in, "bare");
  if (auto made = directory.make(); !made) return tl::unexpected(made.error());
  std::vector<std::future<Result<double>>> running;
  running.reserve(writers);
  for (uint32_t i = 0; i < writers; ++i)
    running.push_back(
        std::async(std::launch::async, write_bare, directory.path() / std::to_string(i), run_ns));
  Result<double> sum = 0;
  for (auto& writer : running) {
    const Result<double> rate = writer.get();
    if (sum) sum = rate.map([&](double one) { return *sum + one; });
  }
  return sum.map([&](double all) { return all / writers; });
}

class ArchivedAppends {
 public:
  ArchivedAppends(const fs::path& disk, ArchiveRunResult& result)
      : options_(result.options),
        run_ns_(static_cast<uint64_t>(options_.seconds * 1e9)),
        disk_(disk),
        regions_(options_.persistence == PersistenceMode::disk ? disk : "/dev/shm",
                 "caisson-regions"),
        result_(result) {}

  Result<void> latencies() {
    auto with = regions_.make().and_then([&] { return open("with", disk_ / "archives"); });
    if (!with) return tl::unexpected(with.error());
    cluster_ = std::move(*with);
    const auto without = open("without", {});
    auto archived =
        without.and_then([&](const auto& /*opened*/) { return load_on(*cluster_, 64, 1); });
    if (!archived) return tl::unexpected(archived.error());
    auto trimmed = load_on(**without, 64, 1);
    if (!trimmed) return tl::unexpected(trimmed.error());
    Samples samples(kLatencySamplesMax);
    Samples samples_without(kLatencySamplesMax);
    Result<void> done;
    for (uint64_t turn = 0; done && turn < kLatencyTurns; ++turn) {
      done = (*trimmed)->run_for(run_ns_ / kLatencyTurns, &samples_without);
      if (done) done = (*archived)->run_for(run_ns_ / kLatencyTurns, &samples);
      if (done) done = await_archive(cluster_->log(), (*archived)->last());
    }
    result_.latency = samples.percentiles();
    result_.latency_without = samples_without.percentiles();
    return done;
  }

  // The floor runs before and after the log, whose time ends when its archive has all entries.
  Result<void> rates() {
    result_.writers = options_.persistence == PersistenceMode::disk ? 6 : 3;
    auto load = load_on(*cluster_, kLargeBytes, 32);
    const auto before = load.and_then(
        [&](const auto& /*made*/) { return bare_writers(disk_, result_.writers, run_ns_ / 2); });
    if (!before) return tl::unexpected(before.error());
    const uint64_t start_ns = monotonic_ns();
    auto done = (*load)->run_for(run_ns_, nullptr).and_then([&] {
      return await_archive(cluster_->log(), (*load)->last());
    });
    result_.bytes_per_s = 1e9 * static_cast<double>((*load)->appended() * (*load)->entry_bytes()) /
                          static_cast<double>(monotonic_ns() - start_ns);
    return done.and_then([&] { return bare_writers(disk_, result_.writers, run_ns_ / 2); })
        .map([&](double after) { result_.bare_bytes_per_s = (*before + after) / 2; });
  }

 private:
  Result<std::unique_ptr<BenchCluster>> open(const std::string& name,
                                             const fs::path& archives) const {
    return BenchCluster::open({.directory = regions_.path() / name,
                               .ring_bytes = options_.ring_bytes,
                               .pollers = Pollers::defaults,
                               .media = {false, options_.persistence},
                               .archives = archives});
  }
  Result<std::unique_ptr<Load>> load_on(BenchCluster& cluster, uint64_t payload_bytes,
                                        uint32_t inflight) const {
    const LoadOptions load{.payload_bytes = payload_bytes,
                           .inflight = inflight,
                           .ring_bytes = options_.ring_bytes,
                           .trims = &cluster != cluster_.get()};
    return cluster.log().appender().map([&](std::unique_ptr<Appender> appender) {
      return std::make_unique<Load>(load, nullptr, cluster.log(), std::move(appender));
    });
  }

  const ArchiveRunOptions& options_;
  const uint64_t run_ns_;
  const fs::path disk_;
  ScratchDirectory regions_;  // outlives the processes that use it
  std::unique_ptr<BenchCluster> cluster_;
  ArchiveRunResult& result_;
};

nlohmann::ordered_json history_json(const HistoryRow& row) {
  return {{"history_bytes", row.history_bytes},
          {"start_ns", row.start_ns},
          {"resident_bytes", row.resident_bytes},
          {"by_position", latency_json(row.by_position)},
          {"by_time", latency_json(row.by_time)},
          {"read_bytes_per_s", row.read_bytes_per_s},
          {"bare_read_bytes_per_s", row.bare_read_bytes_per_s},
          {"ratio_read", row.read_bytes_per_s / row.bare_read_bytes_per_s}};
}

}  // namespace

Result<ArchiveRunResult> run_archive(const ArchiveRunOptions& options,
                                     const std::function<void(const std::string&)>& progress) {
  ArchiveRunResult result;
  result.options = options;
  Result<void> done;
  {
    ScratchDirectory disk(options.directory, "caisson-archive");
    ArchivedAppends appends(disk.path(), result);
    progress("appends of 64 B, with and without archives");
    done = disk.make().and_then([&] { return pmem::expect_local_disk(options.directory); });
    if (done) done = appends.latencies();
    progress("appends of 64 KiB, and bare writers");
    if (done) done = appends.rates();
  }
  return done
      .and_then([&] {
        return run_history(options.directory, options.ring_bytes, options.history, progress);
      })
      .map([&](std::vector<HistoryRow> rows) {
        result.history = std::move(rows);
        return result;
      });
}

nlohmann::ordered_json to_json(const ArchiveRunResult& result) {
  nlohmann::ordered_json history = nlohmann::ordered_json::array();
  for (const HistoryRow& row : result.history) history.push_back(history_json(row));
  return {{"ok", true},
          {"benchmark", "archive"},
          {"persistence", engine::name(result.options.persistence)},
          {"ring_bytes", result.options.ring_bytes},
          {"latency", latency_json(result.latency)},
          {"latency_without", latency_json(result.latency_without)},
          {"ratio_p50", result.latency.p50_ns / result.latency_without.p50_ns},
          {"writers", result.writers},
          {"bytes_per_s", result.bytes_per_s},
          {"bare_bytes_per_s", result.bare_bytes_per_s},
          {"ratio_rate", result.bytes_per_s / result.bare_bytes_per_s},
          {"history", history}};
}

}  // namespace caisson::bench
