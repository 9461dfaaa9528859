// SPDX-License-Identifier: BSD-3-Clause
#include "bench/peers/report.hpp"

#include <algorithm>
#include <array>
#include <cmath>
#include <cstdio>
#include <map>
#include <optional>
#include <tuple>
#include <vector>

#include "bench/pages/html_page.hpp"
#include "tools/shared/command.hpp"

namespace caisson::bench::peers {

namespace {

constexpr uint64_t kSmallBytes = 64;
constexpr uint64_t kLargeBytes = 65536;

// The systems that the others are compared with, and the headings of these columns.
constexpr std::array kOurs = {
    std::pair{"caisson-default", "caisson is faster: p50, appends/s"},
    std::pair{"caisson-plain", "caisson without TLS and archive is faster: p50, appends/s"},
    std::pair{"caisson", "caisson inline is faster: p50, appends/s"},
    std::pair{"caisson-client", "caisson's client is faster: p50, appends/s"},
    std::pair{"caisson-map", "caisson's map is faster: p50, appends/s"}};

struct Point {
  uint64_t size_bytes;
  uint64_t outstanding;
  uint64_t batch;
  auto operator<=>(const Point&) const = default;
};

double median(std::vector<double> values) {
  std::sort(values.begin(), values.end());
  const size_t half = values.size() / 2;
  return values.size() % 2 == 1 ? values[half] : (values[half - 1] + values[half]) / 2;
}

// A number that can be drawn and divided by.
double positive(const Json& run, const char* field) {
  const double value = run.at(field).get<double>();
  if (!std::isfinite(value) || value <= 0) {
    throw std::domain_error(std::string(field) + " of a run is not above 0");
  }
  return value;
}

// The runs of one system.
class Runs {
 public:
  void add(const Json& run) {
    const Point point{run.at("size_bytes").get<uint64_t>(), run.at("outstanding").get<uint64_t>(),
                      run.at("batch").get<uint64_t>()};
    rates_[point].push_back(positive(run, "appends_per_s"));
    // Only a run that times every append counts for the latency. The others are there for their
    // rate.
    if (point == Point{kSmallBytes, 1, 1} && run.value("timed_every", uint64_t{1}) == 1) {
      p50_.push_back(positive(run, "p50_ns"));
      p99_.push_back(positive(run, "p99_ns"));
    }
    version_ = run.value("version", version_);
  }
  const std::string& version() const { return version_; }

  Json figures() const {
    Json all = Json::object();
    if (!p50_.empty()) all["p50_ns"] = median(p50_);
    if (!p99_.empty()) all["p99_ns"] = median(p99_);
    best(all, "appends", kSmallBytes, false, 1);
    best(all, "batched", kSmallBytes, true, 1);
    best(all, "bytes", kLargeBytes, false, kLargeBytes);
    return all;
  }
  // Appends a second of 64 B, by how many are outstanding.
  Json scaling() const {
    Json points = Json::array();
    for (const auto& [point, rates] : rates_) {
      if (point.size_bytes != kSmallBytes || point.batch != 1) continue;
      points.push_back({{"outstanding", point.outstanding}, {"appends_per_s", median(rates)}});
    }
    return points;
  }

 private:
  void best(Json& all, const std::string& what, uint64_t size_bytes, bool batched,
            uint64_t unit) const {
    double most = 0;
    for (const auto& [point, rates] : rates_) {
      if (point.size_bytes != size_bytes || (point.batch > 1) != batched) continue;
      const double rate = median(rates) * static_cast<double>(unit);
      if (rate <= most) continue;
      most = rate;
      all[what + "_per_s"] = rate;
      all[what + "_outstanding"] = point.outstanding;
    }
  }

  std::map<Point, std::vector<double>> rates_;
  std::vector<double> p50_;
  std::vector<double> p99_;
  std::string version_;
};

std::optional<double> figure(const Json& system, const char* name) {
  const Json& figures = system.at("figures");
  if (!figures.contains(name)) return std::nullopt;
  return figures.at(name).get<double>();
}

Json faster(const Json& ours, const Json& other) {
  Json ratios = Json::object();
  for (const char* name : {"p50_ns", "appends_per_s", "batched_per_s", "bytes_per_s"}) {
    const auto a = figure(ours, name), b = figure(other, name);
    if (!a || !b) continue;
    ratios[name] = std::string_view(name) == "p50_ns" ? *b / *a : *a / *b;
  }
  return ratios;
}

bool on_disk(const Json& result) { return result.contains("disk"); }

bool is_ours(const Json& system) {
  return system.at("name").get<std::string>().starts_with("caisson");
}

const Json* system_named(const Json& result, const std::string& name) {
  for (const Json& system : result.at("systems")) {
    if (system.at("name") == name) return &system;
  }
  return nullptr;
}

// Those of kOurs that were measured.
std::vector<std::pair<std::string, std::string>> references(const Json& result) {
  std::vector<std::pair<std::string, std::string>> all;
  for (const auto& [name, heading] : kOurs) {
    if (system_named(result, name) != nullptr) all.emplace_back(name, heading);
  }
  return all;
}

Json summary(const Json& measured) {
  Json result = measured;
  std::map<std::string, Runs> runs;
  for (const Json& run : measured.at("runs")) runs[run.at("system").get<std::string>()].add(run);
  for (const char* name : {"processor", "date"}) (void)measured.at(name).get<std::string>();
  (void)measured.at("cores").get<uint64_t>();
  if (on_disk(measured)) (void)measured.at("disk").get<std::string>();
  for (Json& system : result.at("systems")) {
    for (const char* name : {"title", "timed_at"}) (void)system.at(name).get<std::string>();
    (void)system.at("copies").get<uint64_t>();
    if (on_disk(measured)) (void)system.at("flushed").get<std::string>();
    const Runs& its = runs[system.at("name").get<std::string>()];
    system["version"] = its.version();
    system["figures"] = its.figures();
    system["scaling"] = its.scaling();
  }
  for (const auto& [name, heading] : references(result)) {
    const Json& ours = *system_named(result, name);
    for (Json& system : result.at("systems")) {
      if (is_ours(system)) continue;
      // A client that waits for a quorum is not compared with a local log, because a local log
      // keeps one copy only.
      if (ours.at("timed_at") != system.at("timed_at") && system.at("copies") == 1) continue;
      system["faster"][name] = faster(ours, system);
    }
  }
  return result;
}

// Escapes characters that mean something to Markdown, or end a cell.
std::string markdown_escaped(const std::string& text) {
  std::string out;
  for (const char c : text) {
    switch (c) {
      case '<': out += "&lt;"; break;
      case '>': out += "&gt;"; break;
      case '&': out += "&amp;"; break;
      default:
        if (std::string_view("\\`*_[]|~#").contains(c)) out += '\\';
        out += static_cast<unsigned char>(c) < 0x20 ? ' ' : c;
    }
  }
  return out;
}

std::string factor(double times) {
  std::array<char, 32> text{};
  std::snprintf(text.data(), text.size(), times < 10 ? "%.1f ×" : "%.0f ×", times);
  return text.data();
}

std::string time_text(double ns) {
  std::string text = tools::human_ns(ns);
  if (text.ends_with(" us")) text.replace(text.size() - 2, 1, "µ");
  return text;
}
std::string rate(double per_s) { return tools::human_count(per_s); }
std::string bytes_rate(double bytes_per_s) {  // decimal, as networks and memory are sold
  return tools::human_count(bytes_per_s) + "B/s";
}

using Row = std::vector<std::string>;
constexpr ptrdiff_t kFlushedColumn = 2;  // after the copies

std::string cell(const std::optional<double>& value, std::string (*text)(double)) {
  return value ? text(*value) : "–";
}

Row headings(const Json& result) {
  Row row{"system",
          "copies",
          "timed",
          "64 B, one at a time: p50",
          "p99",
          "64 B: most appends/s",
          "64 B in batches: entries/s",
          "64 KiB: most bytes/s"};
  if (on_disk(result)) row.insert(row.begin() + kFlushedColumn, "flushed when acknowledged");
  for (const auto& [name, heading] : references(result)) row.push_back(heading);
  return row;
}

// Names are not escaped, because only the caller knows whether it writes Markdown or HTML.
std::vector<Row> rows(const Json& result) {
  std::vector<Row> all;
  for (const Json& system : result.at("systems")) {
    const std::string version = system.at("version");
    Row row{system.at("title").get<std::string>() + (version.empty() ? "" : " " + version),
            std::to_string(system.at("copies").get<uint64_t>()),
            system.at("timed_at"),
            cell(figure(system, "p50_ns"), time_text),
            cell(figure(system, "p99_ns"), time_text),
            cell(figure(system, "appends_per_s"), rate),
            cell(figure(system, "batched_per_s"), rate),
            cell(figure(system, "bytes_per_s"), bytes_rate)};
    if (on_disk(result))
      row.insert(row.begin() + kFlushedColumn, system.at("flushed").get<std::string>());
    for (const auto& [name, heading] : references(result)) {
      const Json ratios = system.value("faster", Json::object()).value(name, Json::object());
      std::string text;
      for (const char* what : {"p50_ns", "appends_per_s"}) {
        if (ratios.contains(what)) text += (text.empty() ? "" : ", ") + factor(ratios.at(what));
      }
      row.push_back(text);
    }
    all.push_back(std::move(row));
  }
  return all;
}

std::string where(const Json& result) {
  return result.at("processor").get<std::string>() + ", " +
         std::to_string(result.at("cores").get<uint64_t>()) + " cores, " +
         (on_disk(result) ? "one disk with " + result.at("disk").get<std::string>() + ", " : "") +
         result.at("date").get<std::string>();
}

// Systems differ by factors of a thousand, so each factor of ten has the same length.
std::string bars(const Json& result, const char* name, std::string (*text)(double)) {
  std::vector<Bar> all;
  double least = 0;
  for (const Json& system : result.at("systems")) {
    const auto value = figure(system, name);
    if (!value) continue;
    least = least == 0 ? *value : std::min(least, *value);
    const std::string title = system.at("title");
    all.push_back({title + (system.at("copies") == 1 ? " (one copy)" : ""), *value, text(*value),
                   is_ours(system)});
  }
  if (all.empty()) return "<p class='note'>Nothing was measured.</p>";
  for (Bar& bar : all) bar.value = 1 + std::log10(bar.value / least);
  return html_bars(all);
}

}  // namespace

Result<Json> summarise(const Json& measured) {
  try {
    return summary(measured);
  } catch (const std::exception& error) {  // the JSON library reports errors only so
    return fail(Code::invalid,
                std::string("this is no result of bench/peers/run: ") + error.what());
  }
}

std::string to_markdown(const Json& result) {
  std::string text = "Measured on " + markdown_escaped(where(result)) + ".\n\n|";
  const Row head = headings(result);
  for (const std::string& heading : head) text += " " + heading + " |";
  text += "\n|";
  for (size_t i = 0; i < head.size(); ++i) text += " --- |";
  text += "\n";
  for (const Row& row : rows(result)) {
    text += "|";
    for (const std::string& each : row) text += " " + markdown_escaped(each) + " |";
    text += "\n";
  }
  return text;
}

std::string to_html(const Json& result) {
  std::string html = html_head("caisson and its peers on one machine") + "<p>" +
                     html_escaped(where(result)) +
                     "</p><p class='note'>In the plots of bars, each factor of ten has the same "
                     "length.</p>";
  html += "<h2>64 B, one at a time: median latency (shorter is better)</h2>" +
          bars(result, "p50_ns", time_text);
  html += "<h2>64 B: appends a second, at the best number outstanding</h2>" +
          bars(result, "appends_per_s", rate);
  html += "<h2>64 KiB: bytes a second, at the best number outstanding</h2>" +
          bars(result, "bytes_per_s", bytes_rate);
  std::vector<Curve> curves;
  for (const Json& system : result.at("systems")) {
    Curve curve{system.at("title"), {}, is_ours(system)};
    for (const Json& point : system.at("scaling")) {
      curve.points.emplace_back(point.at("outstanding").get<double>(),
                                point.at("appends_per_s").get<double>());
    }
    if (curve.points.size() > 1) curves.push_back(std::move(curve));
  }
  html += "<h2>64 B: appends a second by how many are outstanding</h2>" +
          html_curves(std::move(curves), "outstanding", "appends a second", false);
  html += "<h2>All figures</h2><table><tr>";
  for (const std::string& heading : headings(result)) html += "<th>" + heading + "</th>";
  html += "</tr>";
  const std::vector<Row> table = rows(result);
  for (size_t i = 0; i < table.size(); ++i) {
    html += is_ours(result.at("systems")[i]) ? "<tr class='engine'>" : "<tr>";
    for (const std::string& each : table[i]) html += "<td>" + html_escaped(each) + "</td>";
    html += "</tr>";
  }
  html += "</table><h2>How each was measured</h2><ul>";
  for (const Json& system : result.at("systems")) {
    html += "<li>" + html_escaped(system.at("title")) + ": " +
            html_escaped(system.value("how", "")) + "</li>";
  }
  return html + "</ul></html>\n";
}

}  // namespace caisson::bench::peers
