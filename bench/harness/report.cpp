// SPDX-License-Identifier: BSD-3-Clause
#include "bench/harness/report.hpp"

#include <algorithm>
#include <cmath>

#include "base/text.hpp"
#include "tools/shared/command.hpp"

namespace caisson::bench {

namespace {

Json field_of(const Json& object, std::string_view field) {
  std::string path = "/" + std::string(field);
  std::ranges::replace(path, '.', '/');
  const Json::json_pointer pointer(path);
  return object.contains(pointer) ? object.at(pointer) : Json();
}

std::string in_its_unit(std::string_view field, const Json& value) {
  if (value.is_null()) return "-";
  if (value.is_string()) return value;
  if (value.is_array()) {
    std::string text;
    for (const Json& each : value) text += (text.empty() ? "" : ", ") + in_its_unit(field, each);
    return text;
  }
  if (!value.is_number()) return value.dump();
  const double number = value;
  if (field.ends_with("_ns")) return tools::human_ns(number);
  if (field.ends_with("bytes_per_s")) return tools::human_bytes(number) + "/s";
  if (field.contains("per_s")) return tools::human_count(number);
  if (field.ends_with("_s")) return tools::human_ns(number * 1e9);
  if (field.ends_with("bytes"))
    return number < 1024 ? value.dump() + " B" : tools::human_bytes(number);
  if (!value.is_number_float()) return value.dump();
  return std::abs(number) < 0.1 ? formatted("{:.2g}", number) : formatted("{:.2f}", number);
}

std::string in_braces(const Json& object, std::string_view field) {
  const bool per_cent = field.ends_with(" %");
  if (per_cent) field.remove_suffix(2);
  const size_t slash = field.find(" / ");
  Json value = field_of(object, field.substr(0, slash));
  if (slash != std::string_view::npos) {
    const Json base = field_of(object, field.substr(slash + 3));
    value = value.is_number() && base.is_number() ? Json(ratio_of(value, base)) : Json();
    field = {};  // a ratio has no unit
  }
  if (!per_cent || !value.is_number()) return in_its_unit(field, value);
  const double share = 100 * value.get<double>();
  return formatted("{:.{}f} %", share, share < 10 ? 2 : 1);
}

}  // namespace

Json latency_json(const Percentiles& times, std::initializer_list<const char*> more) {
  const Json offered{{"min_ns", times.min_ns},
                     {"p90_ns", times.p90_ns},
                     {"p999_ns", times.p999_ns},
                     {"samples", times.count}};
  Json json = latency_json(times);
  for (const char* field : more) json[field] = offered.at(field);
  return json;
}

double ratio_of(double value, double base) { return base > 0 ? value / base : 0; }

std::string filled(const Json& object, std::string_view pattern) {
  std::string text;
  for (;;) {
    const size_t open = pattern.find('{');
    const size_t close = pattern.find('}', open);
    if (close == std::string_view::npos) return text.append(pattern);
    text.append(pattern.substr(0, open));
    text += in_braces(object, pattern.substr(open + 1, close - open - 1));
    pattern.remove_prefix(close + 1);
  }
}

std::string text_table(const Json& rows, const std::vector<Column>& columns,
                       const std::function<std::string(const Json&)>& below) {
  std::vector<std::string> lines(1 + rows.size());
  for (const Column& column : columns) {
    std::vector<std::string> cells{column.title};
    for (const Json& row : rows) cells.push_back(filled(row, column.pattern));
    const size_t width = std::ranges::max(cells, {}, &std::string::size).size();
    for (size_t i = 0; i < lines.size(); ++i) {
      lines[i] += column.at_left ? formatted("  {:<{}}", cells[i], width)
                                 : formatted("  {:>{}}", cells[i], width);
    }
  }
  std::string text;
  for (size_t i = 0; i < lines.size(); ++i) {
    text.append(lines[i], 0, lines[i].find_last_not_of(' ') + 1).push_back('\n');
    if (below && i != 0) text += below(rows[i - 1]);
  }
  return text;
}

}  // namespace caisson::bench
