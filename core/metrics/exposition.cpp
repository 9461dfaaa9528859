// SPDX-License-Identifier: BSD-3-Clause
#include "core/metrics/exposition.hpp"

#include <array>

namespace caisson::metrics {

namespace {

using BucketLabels = std::array<std::string, TimeHistogram::kBoundsNs.size() + 1>;

// Never destroyed, because a handler of exit() may still ask for metrics.
const BucketLabels& bucket_labels() {
  static const BucketLabels* const kLabels = [] {
    auto* const labels = new BucketLabels;
    for (size_t i = 0; i < TimeHistogram::kBoundsNs.size(); ++i)
      (*labels)[i] = ",le=\"" + Value::seconds_of_ns(TimeHistogram::kBoundsNs[i]).text() + '"';
    labels->back() = ",le=\"+Inf\"";
    return labels;
  }();
  return *kLabels;
}

}  // namespace

Value Value::seconds_of_ns(uint64_t ns) {
  constexpr uint64_t kNsPerSecond = 1'000'000'000;
  std::string text = std::to_string(ns / kNsPerSecond);
  if (ns % kNsPerSecond == 0) return Value(std::move(text));
  std::string fraction = std::to_string(kNsPerSecond + ns % kNsPerSecond);
  fraction.front() = '.';
  return Value(text.append(fraction, 0, fraction.find_last_not_of('0') + 1));
}

Exposition::Exposition(Labels common) {
  set_labels(common);
  common_bytes_ = labels_.size();
}

void Exposition::family(std::string_view name, std::string_view type, std::string_view help) {
  name_ = name;
  text_.append("# HELP ").append(name).append(" ").append(help);
  text_.append("\n# TYPE ").append(name).append(" ").append(type).append("\n");
}

void Exposition::add(Labels labels, const Value& value) {
  set_labels(labels);
  line("", "", value.text());
}

void Exposition::add(Labels labels, const TimeHistogram::Counts& counts) {
  set_labels(labels);
  uint64_t total = 0;
  for (size_t i = 0; i < counts.buckets.size(); ++i) {
    total += counts.buckets[i];
    line("_bucket", bucket_labels()[i], std::to_string(total));
  }
  line("_sum", "", Value::seconds_of_ns(counts.sum_ns).text());
  line("_count", "", std::to_string(total));
}

void Exposition::set_labels(Labels labels) {
  labels_.resize(common_bytes_);
  for (const Label& label : labels) {
    if (label.value.empty()) continue;
    labels_.append(labels_.empty() ? "{" : ",").append(label.name).append("=\"");
    for (const char c : label.value) {
      if (c == '\\' || c == '"' || c == '\n') labels_ += '\\';
      labels_ += c == '\n' ? 'n' : c;
    }
    labels_ += '"';
  }
}

void Exposition::line(std::string_view suffix, std::string_view last_label,
                      std::string_view value) {
  text_.append(name_).append(suffix).append(labels_).append(last_label).append("} ").append(value);
  text_ += '\n';
}

}  // namespace caisson::metrics
