// SPDX-License-Identifier: BSD-3-Clause
// The command `caisson bench tcp`.
#include <algorithm>

#include "base/text.hpp"
#include "bench/append/tcp_run.hpp"
#include "bench/bench_command.hpp"
#include "core/config/config.hpp"

namespace caisson::bench {

namespace {

constexpr uint64_t kTcpPayloadBytesMax = uint64_t{1} << 20;

struct BenchTcpOptions {
  TcpRunOptions run;
  TcpLoad load;
  std::vector<const CLI::Option*> load_options;  // any of them replaces the usual loads by `load`
};

Result<void> check_tcp_load(const TcpLoad& load, uint64_t ring_bytes) {
  if (load.batch > load.inflight) {
    return fail(Code::invalid,
                formatted("--batch {} is more than --inflight {}: no batch would ever be complete",
                          load.batch, load.inflight));
  }
  if (load.payload_bytes > kTcpPayloadBytesMax)
    return fail(Code::too_large, formatted("--size {} is more than 1MiB", load.payload_bytes));
  LogOptions log;
  log.ring_bytes = ring_bytes;
  if (load.payload_bytes <= config::entry_bytes_max_of(log) &&
      load.payload_bytes * load.batch <= ring_bytes / 8) {
    return {};
  }
  return fail(Code::too_large,
              formatted("an append of {} bytes is too large for a ring of {}: give a larger "
                        "--ring-bytes",
                        load.payload_bytes * load.batch, ring_bytes));
}

tools::Exit run_bench_tcp(const BenchTcpOptions& given, bool json) {
  TcpRunOptions options = given.run;
  if (std::ranges::any_of(given.load_options, [](const auto* each) { return each->count() != 0; }))
    options.loads = {given.load};
  for (const TcpLoad& load : options.loads) {
    if (const auto possible = check_tcp_load(load, options.ring_bytes); !possible)
      return tools::report(possible.error(), json);
  }
  return play<run_tcp, tcp_text>(options, json);
}

}  // namespace

void add_bench_tcp(tools::Commands& commands, CLI::App& group) {
  auto options = std::make_shared<BenchTcpOptions>();
  TcpRunOptions& run = options->run;
  CLI::App* command = commands.add(
      group, "tcp", "appends over TCP, with or without disks, beside their floors",
      "  caisson bench tcp\n"
      "  caisson bench tcp --persistence disk --dir /var/tmp\n"
      "  caisson bench tcp --plain --size 4KiB --inflight 64 --json\n\n"
      "Three nodes with default options talk over loopback, and the leader runs in this process.\n"
      "The loads are 64 B one at a time, 64 B with 1,024 outstanding, and 64 KiB with 64.\n"
      "--size, --inflight and --batch choose one load instead. Each load takes turns with its\n"
      "floor: processes that encrypt, send and flush the same bytes without a log or an archive.\n",
      options, run_bench_tcp);
  add_persistence(command, run.persistence);
  add_place(command, run.directory);
  command->add_flag("--plain", run.plain, "without TLS");
  command->add_flag("!--no-archive", run.archive,
                    "with disks: without the archives of `cluster init`");
  command->add_option("--logs", run.logs, "all but the first one stay quiet (1)")
      ->check(CLI::Range(size_t{1}, config::kLogsMax));
  add_seconds(command, run.seconds, 0.05, 3600.0, "of each load, and again of its floor");
  command->add_flag("!--no-floor", run.floor, "measure only caisson");
  tools::add_bytes(command, "--ring-bytes", run.ring_bytes,
                   "of each replica: a power of two (64MiB)");
  options->load_options = {
      tools::add_bytes(command, "--size", options->load.payload_bytes, "payload of an entry (64)"),
      command->add_option("--inflight", options->load.inflight, "appends outstanding (1)")
          ->check(CLI::Range(1, 1024)),
      command->add_option("--batch", options->load.batch, "entries of one atomic append (1)")
          ->check(CLI::Range(1, 256))};
}

}  // namespace caisson::bench
