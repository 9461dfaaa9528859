// SPDX-License-Identifier: BSD-3-Clause
// Writes the text format of Prometheus, version 0.0.4.
#pragma once

#include <concepts>
#include <cstdint>
#include <initializer_list>
#include <string>
#include <string_view>
#include <utility>

#include "base/time_histogram.hpp"

namespace caisson::metrics {

// A label with an empty value is left out, which means the same to Prometheus.
struct Label {
  std::string_view name;
  std::string_view value;
};
using Labels = std::initializer_list<Label>;

// A number that is written without rounding.
class Value {
 public:
  template <std::integral Whole>
  Value(Whole whole)  // NOLINT(google-explicit-constructor)
      : text_(std::to_string(+whole)) {}
  static Value seconds_of_ns(uint64_t ns);
  static Value seconds_of_ms(uint64_t ms) { return seconds_of_ns(ms * 1'000'000); }
  const std::string& text() const { return text_; }

 private:
  explicit Value(std::string text) : text_(std::move(text)) {}
  std::string text_;
};

class Exposition {
 public:
  // Every series has the `common` labels, of which one at least has a value.
  explicit Exposition(Labels common);

  void reserve(size_t bytes) { text_.reserve(bytes); }
  // Begins a family. `name` stays valid until the next one. `help` is one line without a backslash.
  void family(std::string_view name, std::string_view type, std::string_view help);
  void add(Labels labels, const Value& value);
  void add(Labels labels, const TimeHistogram::Counts& counts);

  std::string take() { return std::move(text_); }

 private:
  void set_labels(Labels labels);
  void line(std::string_view suffix, std::string_view last_label, std::string_view value);

  std::string text_;
  std::string_view name_;
  std::string labels_;  // the common ones, and then those of the series
  size_t common_bytes_ = 0;
};

}  // namespace caisson::metrics
