// SPDX-License-Identifier: BSD-3-Clause
// `caisson bench mirrors`: its options, and its result for people.
#include "bench/bench_command.hpp"
#include "bench/mirrors/mirrors_run.hpp"
#include "tools/shared/files.hpp"

namespace caisson::bench {

namespace {

std::string mirrors_text(const tools::Json& result) {
  std::string text;
  if (result.contains("rates")) {
    text += "the rate at the last mirror, and its share of that of the voters alone\n";
    text += text_table(result.at("rates"),
                       {{"copies", "{mirrors}"},
                        {"bare relays", "{floor_bytes_per_s}"},
                        {"link", "{link_bytes_per_s}"},
                        {"voters alone", "{voters_alone_bytes_per_s}"},
                        {"chain", "{chain_bytes_per_s}"},
                        {"", "{chain_bytes_per_s / voters_alone_bytes_per_s %}"},
                        {"simulated", "{simulated_bytes_per_s / voters_alone_bytes_per_s %}"},
                        {"star", "{star_bytes_per_s / voters_alone_bytes_per_s %}"}});
  }
  if (result.contains("delays")) {
    text += filled(result,
                   "from the commit to the last mirror: a tree, fan-out {delays.0.fan_out}, links "
                   "of {delays.0.link_bytes_per_s}\n");
    text +=
        text_table(result.at("delays"),
                   {{"copies", "{mirrors}"}, {"p50", "{p50_ns}"}, {"simulated", "{simulated_ns}"}});
  }
  if (result.contains("death")) {
    text += filled(result.at("death"),
                   "the end of a chain of {mirrors} waits {killed_ns} after a relay is killed, and "
                   "{frozen_ns} after one is frozen; it has each entry once\n");
  }
  if (result.contains("cost")) {
    text += filled(result.at("cost"),
                   "voters with two mirrors and a standby 50 ms away, and without\n"
                   "  p50 of 64 B: {p50_ns}, {p50_alone_ns}; median ratio {p50_ratio}\n"
                   "  failover: {failover_ns}, {failover_alone_ns}\n");
  }
  return text;
}

// A page that cannot be written is refused before the run, which takes minutes. An old one stays.
Result<void> try_page(const std::filesystem::path& page) {
  if (page.empty()) return {};
  std::error_code ignored;
  if (std::filesystem::exists(page, ignored))
    return tools::read_text(page).and_then(
        [&](const std::string& old) { return tools::write_text(page, old); });
  return tools::write_text(page, "").map([&] { std::filesystem::remove(page, ignored); });
}

tools::Exit run_bench_mirrors(const MirrorsRunOptions& options, bool json) {
  const auto draw = [&](const MirrorsRunResult& result) {
    return options.html.empty() ? Result<void>{} : tools::write_text(options.html, html_of(result));
  };
  const auto run = [&](const auto& progress) {
    return try_page(options.html)
        .and_then([&] { return run_mirrors(options, progress); })
        .and_then(
            [&](const auto& result) { return draw(result).map([&] { return to_json(result); }); });
  };
  return play_benchmark(json, run, mirrors_text);
}

}  // namespace

void add_bench_mirrors(tools::Commands& commands, CLI::App& group) {
  auto options = std::make_shared<MirrorsRunOptions>();
  CLI::App* command = commands.add(
      group, "mirrors", "chains and trees of mirrors in network namespaces, and in a simulator",
      "  caisson bench mirrors --html mirrors.html\n"
      "  caisson bench mirrors --only rate --copies 32 --json\n\n"
      "Takes about five minutes and 4 GiB of memory. Needs iproute2, and user namespaces or "
      "root.\n",
      options, run_bench_mirrors);
  add_place(command, options->directory);
  add_persistence(command, options->persistence);
  command->add_option("--only", options->only, "one part")
      ->check(CLI::IsMember({"rate", "delay", "death", "cost"}));
  command->add_option("--copies", options->copies, "the numbers of mirrors to run, with commas")
      ->delimiter(',')
      ->check(CLI::Range(size_t{1}, size_t{512}))
      ->capture_default_str();
  command->add_option("--simulated", options->simulated, "further numbers, only for the simulator")
      ->delimiter(',')
      ->check(CLI::Range(size_t{1}, size_t{1000}))
      ->capture_default_str();
  add_seconds(command, options->seconds, 0.5, 600.0, "of each measurement");
  command->add_option("--link-share", options->link_share, "of the rate that bare relays carry")
      ->check(CLI::Range(0.01, 1.0))
      ->capture_default_str();
  command->add_option("--fan-out", options->fan_out, "of the tree")
      ->check(CLI::Range(size_t{2}, size_t{8}))
      ->capture_default_str();
  add_rounds(command, options->rounds, "of appends and of failovers, for the cost");
  command->add_option("--html", options->html, "draw the curves into this page")->type_name("FILE");
}

}  // namespace caisson::bench
