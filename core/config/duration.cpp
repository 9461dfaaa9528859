// SPDX-License-Identifier: BSD-3-Clause
#include "core/config/duration.hpp"

#include <algorithm>
#include <array>
#include <cctype>
#include <charconv>
#include <cmath>

#include "base/text.hpp"

namespace caisson::config {

namespace {

struct Unit {
  uint64_t ms;
  std::array<std::string_view, 4> names;  // longer ones than a letter may also end in an s
};
constexpr std::array<Unit, 7> kDurationUnits{{{365 * kDayMs, {"y", "yr", "year"}},
                                              {7 * kDayMs, {"w", "wk", "week"}},
                                              {kDayMs, {"d", "day"}},
                                              {3'600'000, {"h", "hr", "hour"}},
                                              {60'000, {"m", "min", "minute"}},
                                              {1'000, {"s", "sec", "second"}},
                                              {1, {"ms", "msec", "millisecond"}}}};

std::optional<uint64_t> unit_ms_of(std::string word) {
  if (word == "M") return std::nullopt;  // some mean months, some minutes
  for (char& letter : word) letter = static_cast<char>(std::tolower(letter));
  if (word.size() > 2 && word.back() == 's') word.pop_back();
  for (const Unit& unit : kDurationUnits) {
    if (!word.empty() && std::ranges::count(unit.names, word) != 0) return unit.ms;
  }
  return std::nullopt;
}

// Takes the characters for which `belongs` holds, and the spaces after them.
template <class Belongs>
std::string_view take_word(std::string_view& text, Belongs belongs) {
  const auto end = std::ranges::find_if_not(
      text, [&](char c) { return belongs(static_cast<unsigned char>(c)); });
  const std::string_view word(text.begin(), end);
  text.remove_prefix(std::min(text.find_first_not_of(' ', word.size()), text.size()));
  return word;
}

}  // namespace

std::optional<uint64_t> duration_ms_of(std::string_view text) {
  take_word(text, [](unsigned char c) { return c == ' '; });
  double sum_ms = 0;
  do {
    const auto digits =
        take_word(text, [](unsigned char c) { return std::isdigit(c) != 0 || c == '.'; });
    const auto unit_ms = unit_ms_of(
        std::string(take_word(text, [](unsigned char c) { return std::isalpha(c) != 0; })));
    double count = 0;
    const auto [end, error] = std::from_chars(digits.data(), digits.data() + digits.size(), count);
    if (!unit_ms || error != std::errc() || end != digits.data() + digits.size())
      return std::nullopt;
    sum_ms += count * static_cast<double>(*unit_ms);
  } while (!text.empty());
  if (sum_ms > static_cast<double>(kDurationMsMax)) return std::nullopt;
  return static_cast<uint64_t>(std::ceil(sum_ms - 1e-3));
}

std::string duration_text(uint64_t ms) {
  const auto unit = std::find_if(kDurationUnits.begin() + 2, kDurationUnits.end(),
                                 [&](const Unit& each) { return ms % each.ms == 0; });
  return formatted("{}{}", ms / unit->ms, unit->names.front());
}

}  // namespace caisson::config
