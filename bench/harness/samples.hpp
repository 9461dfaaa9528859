// SPDX-License-Identifier: BSD-3-Clause
// Latency samples. The first ones are kept raw, so that others can evaluate the file. Later ones,
// and those beyond 32 bits, go into a histogram, and count for the percentiles with an error below
// 1 %. The maximum is exact.
#pragma once

#include <cstddef>
#include <cstdint>
#include <filesystem>
#include <nlohmann/json.hpp>
#include <vector>

#include "caisson/types.hpp"

namespace caisson::bench {

struct Percentiles {
  double min_ns = 0;
  double p50_ns = 0;
  double p90_ns = 0;
  double p99_ns = 0;
  double p999_ns = 0;
  double max_ns = 0;
  uint64_t count = 0;  // of raw samples
};

// Percentiles of a few times in nanoseconds; all zero if there are none.
Percentiles percentiles_of(std::vector<uint64_t> times_ns);
// Median, 99th percentile and maximum.
nlohmann::ordered_json latency_json(const Percentiles& times);

class Samples {
 public:
  // Has room for `capacity` samples. Touches the memory now, so that no sample causes a page fault
  // later.
  explicit Samples(size_t capacity);

  // In clock ticks.
  void add(uint64_t ticks) {
    if (used_ < kept_.size() && ticks <= UINT32_MAX) {
      kept_[used_++] = static_cast<uint32_t>(ticks);
    } else {
      add_to_histogram(ticks, 1);
    }
  }
  // Adds the samples of another thread.
  void add(const Samples& other);
  size_t size() const { return used_; }
  uint64_t in_histogram() const { return in_histogram_; }
  // The samples at the quantiles 0, 1 / steps, … 1, in nanoseconds.
  std::vector<double> quantiles_ns(int steps) const;
  Percentiles percentiles() const;
  // The samples as 32-bit little-endian tick counts, in the order they were taken.
  Result<void> save(const std::filesystem::path& path) const;

 private:
  struct Bucket {
    uint64_t count = 0;
    uint64_t longest_ticks = 0;
  };
  void add_to_histogram(uint64_t ticks, uint64_t count);
  std::vector<double> ns_at(const std::vector<double>& ascending_quantiles) const;

  std::vector<uint32_t> kept_;
  size_t used_ = 0;
  std::vector<Bucket> histogram_;
  uint64_t in_histogram_ = 0;
};

}  // namespace caisson::bench
