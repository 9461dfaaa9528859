// SPDX-License-Identifier: BSD-3-Clause
// The result of `caisson bench append` for people: as text, and as a page with bars.
#include "bench/append/append_run.hpp"
#include "bench/pages/html_page.hpp"

namespace caisson::bench {

namespace {

std::string append_heading(const Json& result) {
  return filled(result, "{size_bytes}, {replicas} replicas, {inflight} outstanding") +
         (result.at("batch") != 1 ? filled(result, " in batches of {batch}") : "") +
         filled(result, ", {durability}, ring {ring_bytes}, persistence {persistence}");
}

std::string beside_floor(const Json& run) {
  return filled(
      run,
      "{title}, against the floor: p50 {ratio_p50}x, p99 {ratio_p99}x, goodput {ratio_bytes %}");
}

std::string verified_text(const Json& run) {
  return filled(run,
                "{laps} laps in {measured_s}, {verified_entries} entries validated and delivered "
                "by every follower") +
         (run.at("all_verified") ? "" : " (NOT ALL)");
}

// The runs, and then the variants of the floor.
Json append_rows(const Json& result) {
  Json rows = append_runs(result);
  for (Json& run : rows) run["title"] = filled(run, "caisson: {title}");
  for (const Json& variant : result.at("floor").at("variants"))
    rows.emplace_back(variant)["title"] = filled(variant, "floor: {name}");
  return rows;
}

std::string append_bars(const Json& rows, const char* field, const char* pattern) {
  std::vector<Bar> bars;
  for (const Json& row : rows)
    bars.push_back({row.at("title"), row.at(field), filled(row, pattern), row.contains("laps")});
  return html_bars(bars);
}

}  // namespace

Json append_runs(const Json& result) {
  Json runs = Json::array();
  for (const auto& [field, title] : {std::pair{"default_poller", "default options"},
                                     {"own_core_poller", "pinned by default"},
                                     {"named_core_poller", "pinned by poller.cores"}}) {
    if (result.contains(field)) runs.emplace_back(result.at(field))["title"] = title;
  }
  if (result.contains("laps")) runs.emplace_back(result)["title"] = "inline poller";
  return runs;
}

std::string append_text(const Json& result) {
  std::string text = append_heading(result) + "\n" +
                     text_table(append_rows(result), {{"", "{title}", true},
                                                      {"p50", "{p50_ns}"},
                                                      {"p99", "{p99_ns}"},
                                                      {"p99.9", "{p999_ns}"},
                                                      {"max", "{max_ns}"},
                                                      {"appends/s", "{appends_per_s}"}});
  for (const Json& run : append_runs(result)) {
    text += "  " + beside_floor(run) + "\n    " + verified_text(run) + "\n";
    if (run.value("leads_lost", 0) != 0)
      text += filled(run, "    runs that were repeated after an election: {leads_lost}\n");
  }
  if (result.value("verified_per_s", Json()).is_number()) {
    text += filled(result,
                   "    one core verifies {verified_per_s} entries/s; against the floor or half of "
                   "that: {ratio_attainable %}\n");
  }
  if (result.contains("counted_appends")) {
    text += filled(result,
                   "    per append: {syscalls_per_append} system calls, {allocations_per_append} "
                   "allocations; {follower_cpu_detail.acknowledged_while_stopped} acknowledged "
                   "while every follower was stopped\n");
  }
  return text + filled(result, "  samples: {samples_path}\n");
}

std::string append_page(const Json& result) {
  const Json rows = append_rows(result);
  std::string page = html_head("caisson bench append") + "<p>" +
                     html_escaped(append_heading(result) + filled(result, ", on {cpu}")) + "</p>";
  for (const Json& run : append_runs(result))
    page += "<p><b>" + beside_floor(run) + "</b><br>" + verified_text(run) + "</p>";
  page += "<h2>Median latency</h2>" + append_bars(rows, "p50_ns", "{p50_ns}") +
          "<h2>Appends a second</h2>" + append_bars(rows, "appends_per_s", "{appends_per_s}/s") +
          "<h2>Latency</h2><table><tr><th></th><th>min</th><th>p50</th><th>p90</th><th>p99</th>"
          "<th>p99.9</th><th>max</th><th>samples</th></tr>";
  for (const Json& row : rows) {
    page += row.contains("laps") ? "<tr class='engine'>" : "<tr>";
    page += filled(row,
                   "<td>{title}</td><td>{min_ns}</td><td>{p50_ns}</td><td>{p90_ns}</td>"
                   "<td>{p99_ns}</td><td>{p999_ns}</td><td>{max_ns}</td><td>{samples}</td></tr>");
  }
  return page + "</table><p class='note'>Raw samples: " + html_escaped(result.at("samples_path")) +
         "</p></html>\n";
}

}  // namespace caisson::bench
