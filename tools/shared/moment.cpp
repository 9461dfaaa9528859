// SPDX-License-Identifier: BSD-3-Clause
#include "tools/shared/moment.hpp"

#include <algorithm>
#include <cctype>
#include <charconv>
#include <chrono>
#include <ctime>
#include <optional>
#include <string>

#include "base/text.hpp"
#include "core/config/duration.hpp"

namespace caisson::tools {

namespace {

constexpr int64_t kSecondNs = 1'000'000'000;
constexpr int64_t kSecondsMax = 9'000'000'000;  // their nanoseconds fit into 64 bits

// Takes the parts of a text from its front.
class Scanner {
 public:
  explicit Scanner(std::string_view text) : left_(text) {}

  bool done() const { return left_.empty(); }
  bool take(std::string_view word) {
    if (!left_.starts_with(word)) return false;
    left_.remove_prefix(word.size());
    return true;
  }
  // A number of `least` to `most` digits.
  template <class Number>
  bool number(Number& out, size_t least, size_t most) {
    const size_t digits = std::min({left_.find_first_not_of("0123456789"), left_.size(), most});
    if (digits < least) return false;
    std::from_chars(left_.data(), left_.data() + digits, out);
    left_.remove_prefix(digits);
    return true;
  }
  int64_t fraction_ns() {
    int64_t ns = 0;
    if (!take(".") && !take(",")) return 0;
    for (int64_t unit_ns = kSecondNs / 10, digit = 0; number(digit, 1, 1); unit_ns /= 10)
      ns += digit * unit_ns;
    return ns;
  }

 private:
  std::string_view left_;
};

bool take_day(Scanner& text, std::tm& time) {
  if (text.take("today")) return true;
  if (text.take("yesterday")) {
    --time.tm_mday;
    return true;
  }
  Scanner date = text;
  int year = 0;
  unsigned month = 0;
  unsigned day = 0;
  const auto dash = [&] { return date.take("-") || date.take("/"); };
  if (!date.number(year, 4, 4) || !dash() || !date.number(month, 1, 2) || !dash() ||
      !date.number(day, 1, 2) ||
      !(std::chrono::year(year) / std::chrono::month(month) / std::chrono::day(day)).ok()) {
    return false;
  }
  time.tm_year = year - 1900;
  time.tm_mon = static_cast<int>(month) - 1;
  time.tm_mday = static_cast<int>(day);
  text = date;
  return true;
}

bool take_clock(Scanner& text, std::tm& time, int64_t& fraction_ns) {
  if (!text.number(time.tm_hour, 1, 2) || !text.take(":") || !text.number(time.tm_min, 2, 2))
    return false;
  if (text.take(":") && !text.number(time.tm_sec, 2, 2)) return false;
  fraction_ns = text.fraction_ns();
  return time.tm_hour < 24 && time.tm_min < 60 && time.tm_sec <= 60;
}

// The seconds east of UTC.
std::optional<int> take_zone(Scanner& text) {
  if (text.take("z") || text.take("utc") || text.take("gmt")) return 0;
  const int sign = text.take("+") ? 1 : text.take("-") ? -1 : 0;
  int hours = 0;
  int minutes = 0;
  if (sign == 0 || !text.number(hours, 2, 2)) return std::nullopt;
  if ((text.take(":") || !text.done()) && !text.number(minutes, 2, 2)) return std::nullopt;
  if (hours > 14 || minutes > 59) return std::nullopt;
  return sign * (hours * 3600 + minutes * 60);
}

std::optional<int64_t> calendar_ns(Scanner text, int64_t now_ns) {
  const std::time_t now = now_ns / kSecondNs;
  std::tm time{};
  localtime_r(&now, &time);
  time.tm_hour = time.tm_min = time.tm_sec = 0;
  time.tm_isdst = -1;
  int64_t fraction_ns = 0;
  const bool has_day = take_day(text, time);
  Scanner clock = text;
  if ((!has_day || clock.take("t") || clock.take(" ")) && take_clock(clock, time, fraction_ns)) {
    text = clock;
  } else if (!has_day || time.tm_hour != 0 || time.tm_min != 0) {
    return std::nullopt;
  }
  const bool local = text.done();
  (void)text.take(" ");
  const auto east_s = local ? 0 : take_zone(text);
  if (!east_s || !text.done()) return std::nullopt;
  const int64_t seconds = local ? std::mktime(&time) : timegm(&time) - *east_s;
  return std::clamp(seconds, -kSecondsMax, kSecondsMax) * kSecondNs + fraction_ns;
}

std::optional<int64_t> unix_ns(Scanner text) {
  int64_t seconds = 0;
  if (!text.take("@") || !text.number(seconds, 1, 10) || seconds > kSecondsMax) return std::nullopt;
  const int64_t ns = seconds * kSecondNs + text.fraction_ns();
  return text.done() ? std::optional(ns) : std::nullopt;
}

}  // namespace

Result<int64_t> parse_moment(std::string_view text, int64_t now_ns) {
  std::string_view span = text;
  span.remove_prefix(std::min(span.find_first_not_of(' '), span.size()));
  span = span.substr(0, span.find_last_not_of(' ') + 1);
  std::string lower(span);
  for (char& letter : lower)
    letter = static_cast<char>(std::tolower(static_cast<unsigned char>(letter)));
  if (lower == "now") return now_ns;
  if (const auto ns = unix_ns(Scanner(lower))) return *ns;
  if (const auto ns = calendar_ns(Scanner(lower), now_ns)) return *ns;
  if (lower.ends_with(" ago")) {
    span.remove_suffix(4);
  } else if (span.starts_with('-')) {
    span.remove_prefix(1);
  }
  if (const auto ms = config::duration_ms_of(span))
    return now_ns - static_cast<int64_t>(*ms) * 1'000'000;
  return fail(Code::invalid,
              formatted("'{}' is no time: write 2026-03-01, '2026-03-01 14:30', "
                        "2026-03-01T14:30:00Z, 14:30, yesterday, 90m, '2 days ago' or @1772375400",
                        text));
}

}  // namespace caisson::tools
