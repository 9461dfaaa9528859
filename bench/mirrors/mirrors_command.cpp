// SPDX-License-Identifier: BSD-3-Clause
// `caisson bench mirrors`: its options, and its result for people.
#include "base/text.hpp"
#include "bench/bench_command.hpp"
#include "bench/mirrors/mirrors_run.hpp"
#include "tools/shared/files.hpp"

namespace caisson::tools {

namespace {

std::string chain_text(const bench::ChainRates& row) {
  const auto part = [&](const char* what, const std::optional<double>& rate) {
    return rate ? formatted(
                      "  {}: {:.2f} MB/s, {:.0f} % of the voters alone, {:.0f} % of the link\n",
                      what, *rate / 1e6, 100 * *rate / row.voters_alone, 100 * *rate / row.link)
                : "";
  };
  return formatted("{} copies on links of {:.2f} MB/s{}; the voters alone reach {:.2f}\n",
                   row.mirrors, row.link / 1e6,
                   row.floor ? formatted("; bare TLS relays carry {:.2f}", *row.floor / 1e6) : "",
                   row.voters_alone / 1e6) +
         part("chain", row.chain) + part("chain, simulated", row.simulated) +
         part("star", row.star);
}

void print_mirrors_run(const bench::MirrorsRunResult& result) {
  for (const bench::ChainRates& row : result.rates) print_text(chain_text(row));
  if (!result.delays.empty()) {
    print_text(
        formatted("from the commit to the last mirror: a tree, fan-out {}, links of {:.2f} MB/s\n",
                  result.options.fan_out, result.tree_link / 1e6));
  }
  for (const bench::TreeDelay& row : result.delays) {
    print_text(formatted("  {} copies: {}simulated {}\n", row.mirrors,
                         row.p50_ns ? "p50 " + human_ns(*row.p50_ns) + ", " : "",
                         human_ns(row.simulated_ns)));
  }
  if (const auto& death = result.death) {
    print_text(
        formatted("the end of a chain of {} waits {} after a relay is killed, and {} after "
                  "one is frozen; it has each entry once\n",
                  death->mirrors, human_ns(death->killed_ns), human_ns(death->frozen_ns)));
  }
  if (const auto& cost = result.cost) {
    print_text(
        formatted("voters with two mirrors and a standby 50 ms away, and without\n"
                  "  p50 of 64 B: {}, {}; median ratio {:.2f}\n  failover: {}, {}\n",
                  human_ns(cost->p50_ns), human_ns(cost->p50_alone_ns), cost->p50_ratio,
                  human_ns(cost->failover_ns), human_ns(cost->failover_alone_ns)));
  }
}

// A page that cannot be written is refused before the run, which takes minutes. An old one stays.
Result<void> try_page(const std::filesystem::path& page) {
  if (page.empty()) return {};
  std::error_code ignored;
  if (std::filesystem::exists(page, ignored))
    return read_text(page).and_then([&](const std::string& old) { return write_text(page, old); });
  return write_text(page, "").map([&] { std::filesystem::remove(page, ignored); });
}

Exit run_bench_mirrors(const bench::MirrorsRunOptions& options, bool json) {
  const auto draw = [&](const bench::MirrorsRunResult& result) {
    return options.html.empty() ? Result<void>{} : write_text(options.html, bench::html_of(result));
  };
  const auto run = [&](const auto& progress) {
    return try_page(options.html)
        .and_then([&] { return bench::run_mirrors(options, progress); })
        .and_then([&](const auto& result) { return draw(result).map([&] { return result; }); });
  };
  return play_benchmark(json, run, print_mirrors_run);
}

}  // namespace

void add_bench_mirrors(Commands& commands, CLI::App& group) {
  auto options = std::make_shared<bench::MirrorsRunOptions>();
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
  command->add_option("--seconds", options->seconds, "of each measurement")
      ->check(CLI::Range(0.5, 600.0))
      ->capture_default_str();
  command->add_option("--link-share", options->link_share, "of the rate that bare relays carry")
      ->check(CLI::Range(0.01, 1.0))
      ->capture_default_str();
  command->add_option("--fan-out", options->fan_out, "of the tree")
      ->check(CLI::Range(size_t{2}, size_t{8}))
      ->capture_default_str();
  add_rounds(command, options->rounds, "of appends and of failovers, for the cost");
  command->add_option("--html", options->html, "draw the curves into this page")->type_name("FILE");
}

}  // namespace caisson::tools
