// SPDX-License-Identifier: BSD-3-Clause
// The command `caisson bench append`.
#include <algorithm>

#include "bench/append/append_run.hpp"
#include "bench/bench_command.hpp"
#include "core/config/config.hpp"
#include "tools/shared/files.hpp"
#include "tools/shared/options.hpp"

namespace caisson::bench {

namespace {

struct BenchAppendOptions {
  AppendRunOptions run;
  std::string durability = "persisted";
  std::string poller = "both";
  std::string samples;
  std::string html;
};

Result<void> check_append(const AppendRunOptions& run) {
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
  const uint64_t entry_max = config::entry_bytes_max_of(log);
  if (run.payload_bytes > entry_max) {
    return fail(Code::too_large, "--size " + std::to_string(run.payload_bytes) +
                                     " is more than the largest entry of such a ring: " +
                                     std::to_string(entry_max) + "; give a larger --ring-bytes");
  }
  return {};
}

Result<void> write_reports(const tools::Json& result, const std::filesystem::path& samples,
                           const std::string& html) {
  const auto written = tools::write_text(samples / "result.json", result.dump(2) + "\n");
  if (!written || html.empty()) return written;
  return tools::write_text(html, append_page(result));
}

tools::Exit run_bench_append(const BenchAppendOptions& given, bool json) {
  AppendRunOptions options = given.run;
  const auto durability = tools::parse_durability(given.durability);
  if (!durability) return tools::report(durability.error(), json);
  options.durability = *durability;
  options.default_poller = given.poller == "default" || given.poller == "both";
  options.pinned_pollers = given.poller == "pinned";
  options.inline_poller = given.poller != "default";
  options.samples = samples_directory(given.samples);
  if (const auto possible = check_append(options); !possible) {
    return tools::report(possible.error(), json);
  }
  bool all_verified = false;
  const auto run = [&](const auto& progress) {
    return run_append(options, progress).and_then([&](const tools::Json& result) {
      all_verified = std::ranges::all_of(append_runs(result), [](const tools::Json& each) {
        return each.at("all_verified") == true;
      });
      return write_reports(result, options.samples, given.html).map([&] { return result; });
    });
  };
  const tools::Exit exit = play_benchmark(json, run, append_text);
  return exit == tools::Exit::ok && !all_verified ? tools::Exit::missed : exit;
}

}  // namespace

void add_bench_append(tools::Commands& commands, CLI::App& group) {
  auto options = std::make_shared<BenchAppendOptions>();
  AppendRunOptions& run = options->run;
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
  tools::add_bytes(command, "--size", run.payload_bytes, "payload of an entry (64)");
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
  tools::add_bytes(command, "--ring-bytes", run.ring_bytes,
                   "of each replica: a power of two (64MiB)");
  add_seconds(command, run.seconds, 0.1, 3600.0,
              "with each poller at least; a run also goes on for --laps laps of the ring");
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

}  // namespace caisson::bench
