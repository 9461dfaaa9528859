// SPDX-License-Identifier: BSD-3-Clause
// The command `caisson bench archive`.
#include "bench/archive/archive_run.hpp"
#include "bench/bench_command.hpp"
#include "core/config/config.hpp"

namespace caisson::bench {

namespace {

tools::Exit run_bench_archive(const ArchiveRunOptions& options, bool json) {
  if (options.history.payload_bytes > config::kEntryBytesLimit ||
      options.history.payload_bytes > options.ring_bytes / 8)
    return tools::report_usage("--size: an entry has at most 1MiB, and an eighth of --ring-bytes",
                               json);
  return play<run_archive, archive_text>(options, json);
}

}  // namespace

void add_bench_archive(tools::Commands& commands, CLI::App& group) {
  auto options = std::make_shared<ArchiveRunOptions>();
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
  add_seconds(command, options->seconds, 0.05, 3600.0, "of each load, and again of its floor");
  tools::add_bytes(command, "--ring-bytes", options->ring_bytes,
                   "of each replica: a power of two (64MiB)");
  tools::add_bytes(command, "--history", options->history.bytes,
                   "the longer history; the shorter one has a tenth of it (1GiB)");
  tools::add_bytes(command, "--size", options->history.payload_bytes,
                   "payload of its entries (1KiB)");
}

}  // namespace caisson::bench
