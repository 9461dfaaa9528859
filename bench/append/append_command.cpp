// SPDX-License-Identifier: BSD-3-Clause
// The command `caisson bench append`.
#include <cinttypes>
#include <cstdio>

#include "bench/append/append_run.hpp"
#include "bench/bench_command.hpp"
#include "core/config/config.hpp"
#include "tools/shared/files.hpp"
#include "tools/shared/options.hpp"

namespace caisson::tools {

namespace {

struct BenchAppendOptions {
  bench::AppendRunOptions run;
  std::string durability = "persisted";
  std::string poller = "both";
  std::string samples;
  std::string html;
};

Result<void> check_append(const bench::AppendRunOptions& run) {
  if (run.batch > run.inflight) {
    return fail(Code::invalid, "--batch " + std::to_string(run.batch) +
                                   " is more than --inflight " + std::to_string(run.inflight) +
                                   ": no batch would ever be complete");
  }
  if (run.batch > 1 && run.payload_bytes * run.batch > run.ring_bytes / 8) {
    return fail(Code::too_large, "--batch " + std::to_string(run.batch) +
                                     " of such entries is more "
                                     "than an eighth of the ring: give a larger --ring-bytes");
  }
  LogOptions log;
  log.ring_bytes = run.ring_bytes;
  const uint64_t entry_max = engine::entry_bytes_max_of(log);
  if (run.payload_bytes > entry_max) {
    return fail(Code::too_large, "--size " + std::to_string(run.payload_bytes) +
                                     " is more than the largest entry of such a ring: " +
                                     std::to_string(entry_max) + "; give a larger --ring-bytes");
  }
  return {};
}

void print_inline_details(const bench::AppendRunResult& result) {
  if (const auto attainable = result.ratio_attainable()) {
    std::printf("    one core verifies %s entries/s; against the floor or half of that: %.1f %%\n",
                human_count(*result.verified_per_s).c_str(), 100 * *attainable);
  }
  const auto per_append = [](const std::optional<double>& value) {
    return value ? std::to_string(*value) : std::string("not measured");
  };
  std::printf("    per append: %s system calls, %s allocations; %" PRIu64
              " acknowledged while every follower was stopped\n",
              per_append(result.system_calls_per_append).c_str(),
              per_append(result.allocations_per_append).c_str(), result.acknowledged_while_stopped);
}

void print_append(const bench::AppendRunResult& result) {
  const uint32_t batch = result.options.batch;
  const std::string batches = batch > 1 ? " in batches of " + std::to_string(batch) : "";
  std::printf("%" PRIu64 " B, %u replicas, %u outstanding%s, %s, ring %s, persistence %s\n",
              result.options.payload_bytes, result.options.replicas, result.options.inflight,
              batches.c_str(), std::string(name(result.options.durability)).c_str(),
              human_bytes(static_cast<double>(result.options.ring_bytes)).c_str(),
              result.persistence.c_str());
  std::printf("  %-34s %10s %10s %10s %10s %12s\n", "", "p50", "p99", "p99.9", "max", "appends/s");
  const auto row = [](const std::string& what, const bench::Percentiles& p, double rate) {
    std::printf("  %-34s %10s %10s %10s %10s %12s\n", what.c_str(), human_ns(p.p50_ns).c_str(),
                human_ns(p.p99_ns).c_str(), human_ns(p.p999_ns).c_str(), human_ns(p.max_ns).c_str(),
                human_count(rate).c_str());
  };
  for (const auto& [title, run] : result.runs())
    row("caisson: " + title, run.latency, run.rate.per_s());
  for (const bench::FloorVariant& variant : result.floor) {
    row("floor: " + variant.name, variant.samples.percentiles(), variant.entries_per_s());
  }
  for (const auto& [title, run] : result.runs()) {
    const bench::FloorRatios ratios = result.ratios(run);
    std::printf("  %s, against the floor: p50 %.2fx, p99 %.2fx, goodput %.1f %%\n", title.c_str(),
                ratios.p50, ratios.p99, 100 * ratios.bytes);
    std::printf("    %.1f laps in %.1f s, %" PRIu64
                " entries validated and delivered by every follower%s\n",
                run.laps, run.rate.seconds, run.verified_entries,
                run.all_verified ? "" : " (NOT ALL)");
  }
  if (result.inline_poller) print_inline_details(result);
  if (result.leads_lost != 0) {
    std::printf("  runs with the default options that were repeated after an election: %u\n",
                result.leads_lost);
  }
  std::printf("  samples: %s\n", result.options.samples.c_str());
}

Result<void> write_reports(const bench::AppendRunResult& result, const std::string& html) {
  const auto written =
      write_text(result.options.samples / "result.json", bench::to_json(result).dump(2) + "\n");
  if (!written || html.empty()) return written;
  return write_text(html, bench::to_html(result));
}

Exit run_bench_append(const BenchAppendOptions& given, bool json) {
  bench::AppendRunOptions options = given.run;
  const auto durability = parse_durability(given.durability);
  if (!durability) return report(durability.error(), json);
  options.durability = *durability;
  options.default_poller = given.poller == "default" || given.poller == "both";
  options.pinned_pollers = given.poller == "pinned";
  options.inline_poller = given.poller != "default";
  options.samples = samples_directory(given.samples);
  if (const auto possible = check_append(options); !possible) {
    return report(possible.error(), json);
  }
  bool all_verified = false;
  const auto run = [&](const auto& progress) -> Result<bench::AppendRunResult> {
    auto result = bench::run_append(options, progress);
    if (!result) return result;
    all_verified = result->all_verified();
    if (const auto written = write_reports(*result, given.html); !written) {
      return tl::unexpected(written.error());
    }
    return result;
  };
  const Exit exit = play_benchmark(json, run, print_append);
  return exit == Exit::ok && !all_verified ? Exit::missed : exit;
}

}  // namespace

void add_bench_append(Commands& commands, CLI::App& group) {
  auto options = std::make_shared<BenchAppendOptions>();
  bench::AppendRunOptions& run = options->run;
  CLI::App* command = commands.add(
      group, "append", "latency and throughput of appends, beside the floor",
      "  caisson bench append --size 64 --inflight 1 --seconds 5\n"
      "  caisson bench append --size 64 --inflight 1024 --json\n"
      "  caisson bench append --size 64 --inflight 1024 --batch 16\n"
      "  caisson bench append --size 65536 --html report.html\n\n"
      "The leader runs in this process: first with the default options, and then with an inline\n"
      "poller on a core of its own. The followers are processes of their own. A rate counts only\n"
      "entries that they have verified. Between machines, compare only ratios within one run.\n",
      options, run_bench_append);
  command
      ->add_option("--poller", options->poller,
                   "measure only with this poller; pinned: on a core of its own, beside inline")
      ->check(CLI::IsMember({"default", "inline", "both", "pinned"}))
      ->capture_default_str();
  add_replicas(command, run.replicas, 1);
  add_bytes(command, "--size", run.payload_bytes, "payload of an entry (64)");
  command->add_option("--inflight", run.inflight, "appends outstanding; 1: synchronous appends")
      ->check(CLI::Range(1, 1024))
      ->capture_default_str();
  command->add_option("--batch", run.batch, "entries of one atomic append; rates count entries")
      ->check(CLI::Range(1, 256))
      ->capture_default_str();
  command
      ->add_option("--durability", options->durability,
                   "volatile, local, replicated, persisted or all")
      ->capture_default_str();
  add_bytes(command, "--ring-bytes", run.ring_bytes, "of each replica: a power of two (64MiB)");
  command
      ->add_option("--seconds", run.seconds,
                   "with each poller at least; a run also goes on for --laps laps of the ring")
      ->check(CLI::Range(0.1, 3600.0))
      ->capture_default_str();
  command->add_option("--laps", run.laps_min, "at least so many laps of the ring")
      ->capture_default_str();
  command
      ->add_option("--count-appends", run.counted_appends,
                   "appends of the phase that counts system calls and allocations")
      ->check(CLI::PositiveNumber)
      ->capture_default_str();
  add_place(command, run.directory);
  add_samples(command, options->samples);
  command->add_option("--html", options->html, "write a report page to this file");
}

}  // namespace caisson::tools
