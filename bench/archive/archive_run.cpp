// SPDX-License-Identifier: BSD-3-Clause
#include "bench/archive/archive_run.hpp"

#include <fcntl.h>

#include <future>

#include "base/errors.hpp"
#include "base/files.hpp"
#include "bench/harness/own_leader.hpp"
#include "bench/harness/scratch_directory.hpp"
#include "bench/harness/timing.hpp"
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
  ArchivedAppends(const ArchiveRunOptions& options, fs::path disk)
      : options_(options), disk_(std::move(disk)) {}

  Result<void> latencies(Json& result) {
    auto with = open("archived", true);
    if (!with) return tl::unexpected(with.error());
    leader_ = std::move(*with);
    const auto without = open("unarchived", false);
    auto trimmed = without.and_then([](const auto& leader) { return leader->load({}); });
    if (!trimmed) return tl::unexpected(trimmed.error());
    auto archived = leader_->load({.trims = false});
    if (!archived) return tl::unexpected(archived.error());
    Samples samples(kLatencySamplesMax);
    Samples samples_without(kLatencySamplesMax);
    Result<void> done;
    for (uint64_t turn = 0; done && turn < kLatencyTurns; ++turn) {
      done = trimmed->run_for(run_ns_ / kLatencyTurns, &samples_without);
      if (done) done = archived->run_for(run_ns_ / kLatencyTurns, &samples);
      if (done) done = await_archive(leader_->log(), archived->last());
    }
    const Percentiles latency = samples.percentiles();
    const Percentiles latency_without = samples_without.percentiles();
    result.update({{"latency", latency_json(latency)},
                   {"latency_without", latency_json(latency_without)},
                   {"ratio_p50", ratio_of(latency.p50_ns, latency_without.p50_ns)}});
    return done;
  }

  // The floor runs before and after the log, whose time ends when its archive has all entries.
  Result<void> rates(Json& result) {
    const uint32_t writers = media_.on_disks() ? 6 : 3;  // the files to which each entry goes
    auto load = leader_->load({.payload_bytes = kLargeBytes, .inflight = 32, .trims = false});
    if (!load) return tl::unexpected(load.error());
    const auto before = bare_writers(disk_, writers, run_ns_ / 2);
    if (!before) return tl::unexpected(before.error());
    const uint64_t start_ns = monotonic_ns();
    auto done = load->run_for(run_ns_, nullptr).and_then([&] {
      return await_archive(leader_->log(), load->last());
    });
    const double per_s = 1e9 * static_cast<double>(load->appended() * load->entry_bytes()) /
                         static_cast<double>(monotonic_ns() - start_ns);
    return done.and_then([&] { return bare_writers(disk_, writers, run_ns_ / 2); })
        .map([&](double after) {
          const double bare_per_s = (*before + after) / 2;
          result.update({{"writers", writers},
                         {"bytes_per_s", per_s},
                         {"bare_bytes_per_s", bare_per_s},
                         {"ratio_rate", per_s / bare_per_s}});
        });
  }

 private:
  Result<std::unique_ptr<OwnLeader>> open(const char* name, bool archive) const {
    return OwnLeader::open({.directory = media_.on_disks() ? disk_ : "/dev/shm",
                            .name = name,
                            .ring_bytes = options_.ring_bytes,
                            .media = media_,
                            .archive = archive,
                            .archives_in = archive ? disk_ / "archives" : ""},
                           Pollers::defaults);
  }

  const ArchiveRunOptions& options_;
  const uint64_t run_ns_ = ns_of(options_.seconds);
  const Media media_{false, options_.persistence};
  const fs::path disk_;
  std::unique_ptr<OwnLeader> leader_;  // with archives
};

}  // namespace

Result<Json> run_archive(const ArchiveRunOptions& options, const ShowProgress& progress) {
  Json result{{"ok", true},
              {"benchmark", "archive"},
              {"persistence", config::name(options.persistence)},
              {"ring_bytes", options.ring_bytes}};
  Result<void> done;
  {
    ScratchDirectory disk(options.directory, "caisson-archive");
    ArchivedAppends appends(options, disk.path());
    progress("appends of 64 B, with and without archives");
    done = disk.make().and_then([&] { return pmem::expect_local_disk(options.directory); });
    if (done) done = appends.latencies(result);
    progress("appends of 64 KiB, and bare writers");
    if (done) done = appends.rates(result);
  }
  return done
      .and_then([&] {
        return run_history(options.directory, options.ring_bytes, options.history, progress);
      })
      .map([&](const Json& rows) {
        result["history"] = rows;
        return result;
      });
}

std::string archive_text(const Json& result) {
  return filled(result,
                "3 replicas with archives, persistence {persistence}\n"
                "  64 B, one at a time: p50 {latency.p50_ns}, without archives "
                "{latency_without.p50_ns}: {ratio_p50}x; p99 {latency.p99_ns} and "
                "{latency_without.p99_ns}\n"
                "  64 KiB, pipelined: {bytes_per_s} into each of {writers} files, bare writers "
                "{bare_bytes_per_s}: {ratio_rate %}\n"
                "1 replica, with no segment in the cache\n") +
         text_table(result.at("history"),
                    {{"history", "{history_bytes}"},
                     {"start", "{start_ns}"},
                     {"memory", "{resident_bytes}"},
                     {"by position: p50, max", "{by_position.p50_ns}, {by_position.max_ns}"},
                     {"by time: p50, max", "{by_time.p50_ns}, {by_time.max_ns}"},
                     {"read", "{read_bytes_per_s}"},
                     {"of bare", "{ratio_read %}"}});
}

}  // namespace caisson::bench
