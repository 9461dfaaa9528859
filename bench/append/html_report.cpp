// SPDX-License-Identifier: BSD-3-Clause
#include <algorithm>
#include <array>
#include <cmath>
#include <cstdio>
#include <sstream>

#include "bench/append/append_run.hpp"
#include "tools/shared/command.hpp"
#include "tools/shared/html_page.hpp"

namespace caisson::bench {

namespace {

using tools::Bar;
using tools::html_escaped;

struct Line {
  std::string label;
  Percentiles p;
  bool engine;
};

std::string latency_table(const std::vector<Line>& lines) {
  std::ostringstream html;
  html << "<table><tr><th></th><th>min</th><th>p50</th><th>p90</th><th>p99</th><th>p99.9</"
          "th><th>max</th>"
          "<th>samples</th></tr>";
  for (const Line& line : lines) {
    html << "<tr class='" << (line.engine ? "engine" : "") << "'><td>" << html_escaped(line.label)
         << "</td>";
    for (const double ns : {line.p.min_ns, line.p.p50_ns, line.p.p90_ns, line.p.p99_ns,
                            line.p.p999_ns, line.p.max_ns}) {
      html << "<td>" << tools::human_ns(ns) << "</td>";
    }
    html << "<td>" << line.p.count << "</td></tr>";
  }
  html << "</table>";
  return html.str();
}

std::string beside_floor(const AppendRunResult& result) {
  std::ostringstream html;
  for (const auto& [title, run] : result.runs()) {
    const FloorRatios ratios = result.ratios(run);
    std::array<char, 160> text{};
    std::snprintf(text.data(), text.size(), "p50 %.2fx, p99 %.2fx, goodput %.0f %%", ratios.p50,
                  ratios.p99, 100 * ratios.bytes);
    html << "<p><b>Against the floor, " << title << ": " << text.data() << "</b><br>"
         << run.verified_entries << " entries validated and delivered by every follower over "
         << std::lround(run.laps) << " laps of the ring</p>";
  }
  return html.str();
}

}  // namespace

std::string to_html(const AppendRunResult& result) {
  const AppendRunOptions& options = result.options;
  std::vector<Line> lines;
  std::vector<Bar> medians, rates;
  const auto add = [&](const std::string& label, const Percentiles& p, double rate, bool engine) {
    lines.push_back({label, p, engine});
    medians.push_back({label, p.p50_ns, tools::human_count(p.p50_ns) + " ns", engine});
    rates.push_back({label, rate, tools::human_count(rate) + "/s", engine});
  };
  for (const auto& [title, run] : result.runs()) {
    add("caisson: " + title, run.latency, run.rate.per_s(), true);
  }
  for (const FloorVariant& variant : result.floor) {
    add("floor: " + variant.name, variant.samples.percentiles(), variant.entries_per_s(), false);
  }
  std::ostringstream html;
  html << tools::html_head("caisson bench append") << "<p>" << options.payload_bytes
       << " B payload, " << options.replicas << " replicas, " << options.inflight << " outstanding"
       << (options.batch > 1 ? " in batches of " + std::to_string(options.batch) : "") << ", "
       << name(options.durability) << ", rings of "
       << tools::human_bytes(static_cast<double>(options.ring_bytes)) << ", persistence "
       << result.persistence << ", on " << html_escaped(processor_name()) << "</p>"
       << beside_floor(result) << "<h2>Median latency (ns)</h2>" << tools::html_bars(medians)
       << "<h2>Appends a second</h2>" << tools::html_bars(rates) << "<h2>Latency</h2>"
       << latency_table(lines)
       << "<p class='note'>Raw samples: " << html_escaped(options.samples.string())
       << "</p></html>\n";
  return html.str();
}

}  // namespace caisson::bench
