// SPDX-License-Identifier: BSD-3-Clause
// The command `caisson bench member`.
#include "bench/bench_command.hpp"
#include "bench/leadership/member_run.hpp"

namespace caisson::bench {

namespace {

struct MemberOptions {
  MemberRunOptions run;
  std::string samples;
};

tools::Exit run_bench_member(const MemberOptions& given, bool json) {
  MemberRunOptions options = given.run;
  options.samples = samples_directory(given.samples);
  return play<run_member, member_text>(options, json);
}

}  // namespace

void add_bench_member(tools::Commands& commands, CLI::App& group) {
  auto options = std::make_shared<MemberOptions>();
  MemberRunOptions& run = options->run;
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
  tools::add_bytes(command, "--size", run.payload_bytes, "payload of an entry (64)");
  command
      ->add_option("--rate", run.appends_per_s,
                   "appends a second; 0: the next one follows at each acknowledgement")
      ->check(CLI::Range(0, 1'000'000))
      ->capture_default_str();
  tools::add_bytes(command, "--ring-bytes", run.ring_bytes,
                   "of each replica: a power of two (1GiB)");
  add_rounds(command, run.rounds, "catch-ups of an empty replica");
  command
      ->add_option("--changes", run.changes,
                   "rounds of four changes each: a voter and a learner are added and removed")
      ->check(CLI::Range(0, 10'000))
      ->capture_default_str();
  add_seconds(command, run.seconds, 0.1, 600.0, "length of the quiet phase before each catch-up");
  add_place(command, run.directory);
  add_samples(command, options->samples);
}

}  // namespace caisson::bench
