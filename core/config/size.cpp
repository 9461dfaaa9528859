// SPDX-License-Identifier: BSD-3-Clause
#include "core/config/size.hpp"

#include <algorithm>
#include <charconv>
#include <string>

namespace caisson::config {

namespace {

// K, M, G and T alone count like KiB. 0: it is no unit.
uint64_t bytes_of_unit(std::string unit) {
  for (char& each : unit)
    each = each >= 'A' && each <= 'Z' ? static_cast<char>(each - 'A' + 'a') : each;
  if (unit.empty() || unit == "b") return 1;
  const size_t power = std::string_view("kmgt").find(unit.front());
  const std::string rest = unit.substr(1);
  if (power == std::string_view::npos || (!rest.empty() && rest != "b" && rest != "ib")) return 0;
  uint64_t bytes = 1;
  for (size_t i = 0; i <= power; ++i) bytes *= rest == "b" ? 1000U : 1024U;
  return bytes;
}

}  // namespace

std::optional<uint64_t> size_bytes_of(std::string_view text) {
  std::string digits(text.substr(0, text.find_first_not_of("0123456789.")));
  text.remove_prefix(std::min(text.size(), text.find_first_not_of(' ', digits.size())));
  const uint64_t unit = bytes_of_unit(std::string(text));
  uint64_t divisor = 1;
  if (const size_t point = digits.find('.'); point != std::string::npos) {
    // In "1.000 GB", the point may part the thousands.
    const size_t decimals = digits.erase(point, 1).size() - point;
    if (unit == 1 || decimals == 0 || decimals > 2) return std::nullopt;
    divisor = decimals == 1 ? 10 : 100;
  }
  uint64_t number = 0;
  const auto [end, error] = std::from_chars(digits.data(), digits.data() + digits.size(), number);
  if (error != std::errc() || *end != '\0' || unit == 0 || number > UINT64_MAX / unit)
    return std::nullopt;
  return number * unit / divisor;
}

}  // namespace caisson::config
