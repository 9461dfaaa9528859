// SPDX-License-Identifier: BSD-3-Clause
// The command `caisson bench archive`.
#include <cstdio>

#include "base/text.hpp"
#include "bench/archive/archive_run.hpp"
#include "bench/bench_command.hpp"
#include "core/config/config.hpp"

namespace caisson::tools {

namespace {

void print_archive_run(const bench::ArchiveRunResult& result) {
  std::string text = formatted(
      "3 replicas with archives, persistence {}\n"
      "  64 B, one at a time: p50 {}, without archives {}: {:.2f}x; p99 {} and {}\n"
      "  64 KiB, pipelined: {}/s into each of {} files, bare writers {}/s: {:.0f} %\n"
      "1 replica, with entries of {} B, and no segment in the cache\n"
      "  {:>10} {:>10} {:>10} {:>22} {:>22} {:>12} {:>8}\n",
      engine::name(result.options.persistence), human_ns(result.latency.p50_ns),
      human_ns(result.latency_without.p50_ns),
      result.latency.p50_ns / result.latency_without.p50_ns, human_ns(result.latency.p99_ns),
      human_ns(result.latency_without.p99_ns), human_bytes(result.bytes_per_s), result.writers,
      human_bytes(result.bare_bytes_per_s), 100 * result.bytes_per_s / result.bare_bytes_per_s,
      result.options.history.payload_bytes, "history", "start", "memory", "by position: p50, max",
      "by time: p50, max", "read", "of bare");
  const auto both = [](const bench::Percentiles& took) {
    return human_ns(took.p50_ns) + ", " + human_ns(took.max_ns);
  };
  for (const bench::HistoryRow& row : result.history) {
    text += formatted("  {:>10} {:>10} {:>10} {:>22} {:>22} {:>10}/s {:>6.0f} %\n",
                      human_bytes(static_cast<double>(row.history_bytes)), human_ns(row.start_ns),
                      human_bytes(static_cast<double>(row.resident_bytes)), both(row.by_position),
                      both(row.by_time), human_bytes(row.read_bytes_per_s),
                      100 * row.read_bytes_per_s / row.bare_read_bytes_per_s);
  }
  std::fputs(text.c_str(), stdout);
}

Exit run_bench_archive(const bench::ArchiveRunOptions& options, bool json) {
  if (options.history.payload_bytes > engine::kEntryBytesLimit ||
      options.history.payload_bytes > options.ring_bytes / 8)
    return report_usage("--size: an entry has at most 1MiB, and an eighth of --ring-bytes", json);
  return play_benchmark(
      json, [&](const auto& progress) { return bench::run_archive(options, progress); },
      print_archive_run);
}

}  // namespace

void add_bench_archive(Commands& commands, CLI::App& group) {
  auto options = std::make_shared<bench::ArchiveRunOptions>();
  CLI::App* command =
      commands.add(group, "archive", "appends with archives, and the readers of a long history",
                   "  caisson bench archive --dir /var/tmp\n"
                   "  caisson bench archive --persistence disk --history 10GiB --json\n\n"
                   "It needs room for --history, and for what the disk takes in twice --seconds.\n",
                   options, run_bench_archive);
  command
      ->add_option_function<std::string>(
          "--dir", [options](const std::string& given) { options->directory = given; },
          "on the disk for the archives")
      ->default_str(options->directory.string());
  add_persistence(command, options->persistence);
  command->add_option("--seconds", options->seconds, "of each load, and again of its floor")
      ->check(CLI::Range(0.05, 3600.0))
      ->capture_default_str();
  add_bytes(command, "--ring-bytes", options->ring_bytes,
            "of each replica: a power of two (64MiB)");
  add_bytes(command, "--history", options->history.bytes,
            "the longer history; the shorter one has a tenth of it (1GiB)");
  add_bytes(command, "--size", options->history.payload_bytes, "payload of its entries (1KiB)");
}

}  // namespace caisson::tools
