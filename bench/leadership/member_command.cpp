// SPDX-License-Identifier: BSD-3-Clause
// The command `caisson bench member`.
#include <cinttypes>
#include <cstdio>

#include "bench/bench_command.hpp"
#include "bench/leadership/member_run.hpp"
#include "tools/shared/files.hpp"
#include "tools/shared/options.hpp"

namespace caisson::tools {

namespace {

struct MemberOptions {
  bench::MemberRunOptions run;
  std::string samples;
};

void print_member(const bench::MemberRunResult& result) {
  std::printf("%" PRIu64 " B, 1 outstanding, %u replicas, ring %s, persistence %s\n",
              result.options.payload_bytes, result.options.replicas,
              human_bytes(static_cast<double>(result.options.ring_bytes)).c_str(),
              result.persistence.c_str());
  const auto row = [](const char* what, const bench::Percentiles& p) {
    std::printf("  %-24s p50 %s, p99 %s, p99.9 %s, max %s\n", what, human_ns(p.p50_ns).c_str(),
                human_ns(p.p99_ns).c_str(), human_ns(p.p999_ns).c_str(),
                human_ns(p.max_ns).c_str());
  };
  row("quiet", result.quiet);
  row("catching up", result.catching_up);
  std::printf("  ratio                    p50 %.2fx, p99 %.2fx\n", result.ratio_p50(),
              result.ratio_p99());
  std::printf("  caught up                %s/s\n", human_bytes(result.bytes_per_s()).c_str());
  const bench::Percentiles stall = result.stall();
  if (stall.count == 0) return;
  std::printf("  longest append in a change of members: p50 %s, worst %s of %" PRIu64 " changes\n",
              human_ns(stall.p50_ns).c_str(), human_ns(stall.max_ns).c_str(), stall.count);
  const bench::Percentiles quiet = result.quiet_stall();
  std::printf("  ... and before each, in as long      : p50 %s, worst %s\n",
              human_ns(quiet.p50_ns).c_str(), human_ns(quiet.max_ns).c_str());
}

Exit run_bench_member(const MemberOptions& given, bool json) {
  bench::MemberRunOptions options = given.run;
  options.samples = samples_directory(given.samples);
  const auto run = [&](const auto& progress) -> Result<bench::MemberRunResult> {
    auto result = bench::run_member(options, progress);
    if (!result) return result;
    const auto written =
        write_text(options.samples / "member.json", bench::to_json(*result).dump(2) + "\n");
    if (!written) return tl::unexpected(written.error());
    return result;
  };
  return play_benchmark(json, run, print_member);
}

}  // namespace

void add_bench_member(Commands& commands, CLI::App& group) {
  auto options = std::make_shared<MemberOptions>();
  bench::MemberRunOptions& run = options->run;
  CLI::App* command = commands.add(
      group, "member", "latency of appends while a replica catches up, and while members change",
      "  caisson bench member --ring-bytes 1GiB --rounds 3 --changes 10\n"
      "  caisson bench member --ring-bytes 64MiB --rounds 1 --json\n\n"
      "One append at a time is outstanding. First a replica that lost its region catches up over "
      "a\n"
      "ring that is five eighths full. Then a voter and a learner are added and removed. The "
      "latency\n"
      "of an append counts from the time when it was due.\n",
      options, run_bench_member);
  add_replicas(command, run.replicas, 1);
  add_bytes(command, "--size", run.payload_bytes, "payload of an entry (64)");
  command
      ->add_option("--rate", run.appends_per_s,
                   "appends a second; 0: the next one follows at each acknowledgement")
      ->check(CLI::Range(0, 1'000'000))
      ->capture_default_str();
  add_bytes(command, "--ring-bytes", run.ring_bytes, "of each replica: a power of two (1GiB)");
  add_rounds(command, run.rounds, "catch-ups of an empty replica");
  command
      ->add_option("--changes", run.changes,
                   "rounds of four changes each: a voter and a learner are added and removed")
      ->check(CLI::Range(0, 10'000))
      ->capture_default_str();
  command->add_option("--seconds", run.seconds, "length of the quiet phase before each catch-up")
      ->check(CLI::Range(0.1, 600.0))
      ->capture_default_str();
  add_place(command, run.directory);
  add_samples(command, options->samples);
}

}  // namespace caisson::tools
