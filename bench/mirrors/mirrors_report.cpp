// SPDX-License-Identifier: BSD-3-Clause
// The result of `caisson bench mirrors` as JSON, and as a page with curves.
#include "base/text.hpp"
#include "bench/mirrors/mirrors_run.hpp"
#include "bench/pages/html_page.hpp"
#include "core/config/config.hpp"

namespace caisson::bench {

namespace {

nlohmann::ordered_json or_null(const std::optional<double>& number) {
  return number ? nlohmann::ordered_json(*number) : nullptr;
}

std::string rate_curves(const std::vector<ChainRates>& rates) {
  std::vector<Curve> curves{{"chain, measured", {}},
                            {"chain, simulated", {}, false},
                            {"star, measured", {}},
                            {"star: 2 / (2 + copies)", {}, false},
                            {"Birman's marks", {{32, 100}, {512, 50}}, false}};
  for (const ChainRates& row : rates) {
    const auto copies = static_cast<double>(row.mirrors);
    const auto add = [&](size_t curve, const std::optional<double>& rate) {
      if (rate) curves[curve].points.emplace_back(copies, 100 * *rate / row.voters_alone);
    };
    add(0, row.chain);
    add(1, row.simulated);
    add(2, row.star);
    add(3, row.voters_alone * 2 / (2 + copies));
  }
  return "<h2>The rate at the last mirror</h2>\n" +
         html_curves(curves, "copies", "% of the rate of three voters alone", false);
}

std::string delay_curves(const MirrorsRunResult& result) {
  std::vector<Curve> curves{{"tree, measured", {}},
                            {"tree, simulated", {}, false},
                            {"star: one copy after the other", {}, false}};
  for (const TreeDelay& row : result.delays) {
    const auto copies = static_cast<double>(row.mirrors);
    if (row.p50_ns) curves[0].points.emplace_back(copies, *row.p50_ns / 1e6);
    curves[1].points.emplace_back(copies, row.simulated_ns / 1e6);
    curves[2].points.emplace_back(copies, 1e3 * copies * (64 << 10) / (2 * result.tree_link));
  }
  return formatted("<h2>From the commit to the last mirror, on links of {:.0f} MB/s</h2>\n",
                   result.tree_link / 1e6) +
         html_curves(curves, "copies", "ms", false);
}

}  // namespace

nlohmann::ordered_json to_json(const MirrorsRunResult& result) {
  nlohmann::ordered_json json{{"ok", true},
                              {"benchmark", "mirrors"},
                              {"persistence", config::name(result.options.persistence)},
                              {"seconds", result.options.seconds}};
  for (const ChainRates& row : result.rates) {
    json["rates"].push_back({{"mirrors", row.mirrors},
                             {"floor_bytes_per_s", or_null(row.floor)},
                             {"link_bytes_per_s", row.link},
                             {"voters_alone_bytes_per_s", row.voters_alone},
                             {"chain_bytes_per_s", or_null(row.chain)},
                             {"star_bytes_per_s", or_null(row.star)},
                             {"simulated_bytes_per_s", row.simulated}});
  }
  for (const TreeDelay& row : result.delays) {
    json["delays"].push_back({{"mirrors", row.mirrors},
                              {"fan_out", result.options.fan_out},
                              {"link_bytes_per_s", result.tree_link},
                              {"p50_ns", or_null(row.p50_ns)},
                              {"simulated_ns", row.simulated_ns}});
  }
  if (const auto& death = result.death) {
    json["death"] = {{"mirrors", death->mirrors},
                     {"killed_ns", death->killed_ns},
                     {"frozen_ns", death->frozen_ns}};
  }
  if (const auto& cost = result.cost) {
    json["cost"] = {{"p50_alone_ns", cost->p50_alone_ns},
                    {"p50_ns", cost->p50_ns},
                    {"p50_ratio", cost->p50_ratio},
                    {"failover_alone_ns", cost->failover_alone_ns},
                    {"failover_ns", cost->failover_ns}};
  }
  return json;
}

std::string html_of(const MirrorsRunResult& result) {
  return html_head("caisson bench mirrors") +
         "<p>Entries have 64 KiB. Each mirror has a shaped link, and each voter one of twice that "
         "rate. Birman's marks are shares of the link's rate.</p>\n" +
         (result.rates.empty() ? "" : rate_curves(result.rates)) +
         (result.delays.empty() ? "" : delay_curves(result)) + "</html>\n";
}

}  // namespace caisson::bench
