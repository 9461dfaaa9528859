// SPDX-License-Identifier: BSD-3-Clause
// timed_link: the real engine and fabric on the mock adapter, in modelled time.
#include <algorithm>
#include <cstdio>
#include <fstream>
#include <nlohmann/json.hpp>

#include "bench/micro/counts/stepped_clock.hpp"
#include "bench/modelled/loads.hpp"
#include "bench/verbs/mock/plugs.hpp"

namespace caisson::bench {
namespace {

struct Row {
  std::string name;
  std::function<Figures(Costs)> run;
};

// Takes `--profile FILE` out of the words.
mock::LinkProfile take_profile(std::vector<std::string>& words) {
  mock::LinkProfile link;
  const auto option = std::ranges::find(words, "--profile");
  if (option == words.end()) return link;
  const std::string file = option + 1 != words.end() ? option[1] : "";
  const auto result = nlohmann::json::parse(std::ifstream(file), nullptr, false);
  if (!result.contains("link_profile"))
    throw std::runtime_error("--profile: '" + file +
                             "' has no link_profile; name a result.json of caisson bench qualify");
  for (const auto& [key, ns] : {std::pair{"command_ns", &link.command_ns},
                                {"repeat_ns", &link.repeat_ns},
                                {"fetch_ns", &link.fetch_ns},
                                {"wire_ns", &link.wire_ns}})
    *ns = std::max(0.0, result["link_profile"].value(key, *ns));
  if (link.wire_ns + link.fetch_ns > 25'000)
    throw std::runtime_error(
        "--profile: the model takes round trips of up to 50 µs; qualify physical adapters");
  words.erase(option, option + 2);
  return link;
}

std::vector<Row> all_rows(const mock::LinkProfile& link) {
  const auto at = [=](double gbit, uint32_t loses_one_in = 0) {
    mock::LinkProfile changed = link;
    changed.gbit = gbit;
    changed.loses_one_in = loses_one_in;
    return changed;
  };
  const auto single = [=](NodesShape shape, Durability level = Durability::persisted) {
    return [=](Costs costs) { return single_appends(costs, link, shape, level); };
  };
  const auto piped = [](Pipeline load) {
    return [=](Costs costs) { return pipelined_appends(costs, load); };
  };
  const auto reordered = [](auto run) {
    return [=](Costs costs) {
      caisson_mock_break(mock::Fault::reorders);
      const Figures figures = run(costs);
      caisson_mock_break(mock::Fault::none);
      return figures;
    };
  };
  return {{"64B", single({})},
          {"64B-reordered", reordered(single({}))},
          {"64B-singly", single({.post_singly = true})},
          {"64B-all", single({}, Durability::all)},
          {"64B-disk", single({.ring_bytes = uint64_t{8} << 20, .disks = true})},
          {"4KiB-25G", piped({4096, 64, at(25)})},
          {"64KiB-25G", piped({65'536, 16, at(25)})},
          {"64KiB-25G-lossy", piped({65'536, 16, at(25, 1000)})},
          {"64KiB-reordered", reordered(piped({65'536, 16, at(100)}))},
          {"64KiB-100G", piped({65'536, 16, at(100)})},
          {"2-logs-100G", piped({65'536, 16, at(100), 2})},
          {"3-logs-100G", piped({65'536, 16, at(100), 3})},
          {"8-logs-400G", piped({65'536, 16, at(400), 8})},
          {"10-logs-400G", piped({65'536, 16, at(400), 10})},
          {"failover-1", [=](Costs costs) { return failover(costs, link, 1); }},
          {"failover-16", [=](Costs costs) { return failover(costs, link, 16); }},
          {"failover-64", [=](Costs costs) { return failover(costs, link, 64); }},
          {"heartbeats-lossy", [=](Costs costs) { return heartbeats(costs, at(100, 100)); }}};
}

void print_help(const std::vector<Row>& rows) {
  std::puts(
      "timed_link [OPTION…] [ROW…]: appends and failovers over a modelled RDMA link.\n"
      "  --fixed  charges fixed costs in place of this processor's time\n"
      "  --json   prints an object for each row\n"
      "  --profile FILE  takes the times of the link from a result of caisson bench qualify\n"
      "Example: timed_link --fixed 64KiB-25G\n"
      "docs/reference/benchmarks.md explains the model. The rows:");
  for (const Row& row : rows) std::printf("  %s\n", row.name.c_str());
}

void print(const Row& row, const Figures& figures, bool json) {
  std::printf(json ? R"({"row":"%s","modelled":true)" : "%-17s modelled:", row.name.c_str());
  for (const Figure& figure : figures)
    std::printf(json ? R"(,"%s":%.3f)" : "  %s %.2f", std::string(figure.name).c_str(),
                figure.value);
  std::puts(json ? "}" : "");
  std::fflush(stdout);
}

int run(std::vector<std::string> words) {
  const std::vector<Row> rows = all_rows(take_profile(words));
  if (std::erase(words, "--help") + std::erase(words, "-h") != 0) {
    print_help(rows);
    return 0;
  }
  const bool json = std::erase(words, "--json") != 0;
  const Costs costs = std::erase(words, "--fixed") != 0 ? Costs::fixed : Costs::measured;
  std::vector<Row> chosen;
  for (const std::string& word : words) {
    const auto found = std::ranges::find(rows, word, &Row::name);
    if (found == rows.end()) {
      std::fprintf(stderr, "timed_link: '%s' is no row and no option; --help lists them\n",
                   word.c_str());
      return 2;
    }
    chosen.push_back(*found);
  }
  if (!take_over_clock()) throw std::runtime_error("the engine keeps its own clock");
  for (const Row& row : chosen.empty() ? rows : chosen) {
    print(row, row.run(costs), json);
    release_clock();
  }
  return 0;
}

}  // namespace
}  // namespace caisson::bench

int main(int count, char** words) try {
  return caisson::bench::run({words + 1, words + count});
} catch (const std::exception& error) {
  std::fprintf(stderr, "timed_link: %s\n", error.what());
  return 1;
}
