// SPDX-License-Identifier: BSD-3-Clause
// The result of a benchmark is one JSON object. The text for people is made from that object, so
// both show the same figures.
#pragma once

#include <functional>
#include <initializer_list>
#include <nlohmann/json.hpp>
#include <string>
#include <string_view>
#include <vector>

#include "bench/harness/samples.hpp"

namespace caisson::bench {

using Json = nlohmann::ordered_json;
// Gets a line now and then, while a benchmark runs.
using ShowProgress = std::function<void(const std::string&)>;

// As latency_json(times), and those of min_ns, p90_ns, p999_ns and samples that `more` names.
Json latency_json(const Percentiles& times, std::initializer_list<const char*> more);
// 0 if `base` is 0.
double ratio_of(double value, double base);

// `pattern`, with the values of `object` in place of its braces:
//
//   {read.p50_ns}    the field, in the unit with which its name ends
//   {cost %}         a share, in per cent
//   {a / b}          the ratio of two fields; {a / b %} is in per cent
//
// A field that is missing or null is shown as "-".
std::string filled(const Json& object, std::string_view pattern);

struct Column {
  std::string title;
  std::string pattern;  // as for filled()
  bool at_left = false;
};
// A line of titles, and an indented line for each object of `rows`. `below` gives the lines that
// follow a row.
std::string text_table(const Json& rows, const std::vector<Column>& columns,
                       const std::function<std::string(const Json&)>& below = {});

}  // namespace caisson::bench
