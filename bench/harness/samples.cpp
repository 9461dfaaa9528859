// SPDX-License-Identifier: BSD-3-Clause
#include "bench/harness/samples.hpp"

#include <algorithm>
#include <bit>
#include <cerrno>
#include <chrono>
#include <cmath>
#include <cstring>
#include <fstream>

#include "bench/harness/ticks.hpp"

namespace caisson::bench {

double ticks_per_ns() {
  static const double kRate = [] {
    constexpr uint64_t kSpanNs = 20'000'000;
    const uint64_t ns_before = monotonic_ns();
    const uint64_t ticks_before = ticks();
    while (monotonic_ns() - ns_before < kSpanNs) {
    }
    const uint64_t ticks_after = ticks();
    const uint64_t ns_after = monotonic_ns();
    return static_cast<double>(ticks_after - ticks_before) /
           static_cast<double>(ns_after - ns_before);
  }();
  return kRate;
}

Percentiles percentiles_of(std::vector<uint64_t> times_ns) {
  if (times_ns.empty()) return {};
  std::sort(times_ns.begin(), times_ns.end());
  const auto at = [&](double quantile) {
    const auto last = static_cast<double>(times_ns.size() - 1);
    return static_cast<double>(times_ns[static_cast<size_t>(std::ceil(quantile * last))]);
  };
  return {at(0), at(0.5), at(0.9), at(0.99), at(0.999), at(1), times_ns.size()};
}

nlohmann::ordered_json latency_json(const Percentiles& times) {
  return {{"p50_ns", times.p50_ns}, {"p99_ns", times.p99_ns}, {"max_ns", times.max_ns}};
}

namespace {

constexpr unsigned kBucketBits = 7;  // of a sample, after its highest one

}  // namespace

Samples::Samples(size_t capacity) : kept_(capacity, 0), histogram_(size_t{64} << kBucketBits) {}

void Samples::add_to_histogram(uint64_t ticks, uint64_t count) {
  const auto shift = static_cast<size_t>(std::bit_width(ticks >> (kBucketBits + 1)));
  Bucket& bucket = histogram_[(shift << kBucketBits) + (ticks >> shift)];
  bucket = {bucket.count + count, std::max(bucket.longest_ticks, ticks)};
  in_histogram_ += count;
}

void Samples::add(const Samples& other) {
  for (size_t i = 0; i < other.used_; ++i) add(other.kept_[i]);
  for (const Bucket& bucket : other.histogram_)
    add_to_histogram(bucket.longest_ticks, bucket.count);
}

std::vector<double> Samples::ns_at(const std::vector<double>& ascending_quantiles) const {
  std::vector<uint32_t> raw(kept_.begin(), kept_.begin() + static_cast<ptrdiff_t>(used_));
  std::ranges::sort(raw);
  const auto last = static_cast<double>(used_ + in_histogram_) - 1;
  std::vector<double> found;
  uint64_t passed = 0;
  const auto pass = [&](uint64_t ticks, uint64_t count) {
    passed += count;
    while (found.size() < ascending_quantiles.size() &&
           ascending_quantiles[found.size()] * last <= static_cast<double>(passed - 1))
      found.push_back(static_cast<double>(ticks) / ticks_per_ns());
  };
  auto next = raw.begin();
  for (const Bucket& bucket : histogram_) {
    while (next != raw.end() && *next < bucket.longest_ticks) pass(*next++, 1);
    if (bucket.count != 0) pass(bucket.longest_ticks, bucket.count);
  }
  while (next != raw.end()) pass(*next++, 1);
  found.resize(ascending_quantiles.size());
  return found;
}

std::vector<double> Samples::quantiles_ns(int steps) const {
  std::vector<double> quantiles;
  for (int step = 0; step <= steps; ++step) quantiles.push_back(static_cast<double>(step) / steps);
  return ns_at(quantiles);
}

Percentiles Samples::percentiles() const {
  const std::vector<double> ns = ns_at({0, 0.5, 0.9, 0.99, 0.999, 1});
  return {ns[0], ns[1], ns[2], ns[3], ns[4], ns[5], used_};
}

Result<void> Samples::save(const std::filesystem::path& path) const {
  errno = EIO;
  std::ofstream file(path, std::ios::binary | std::ios::trunc);
  const bool opened = file.is_open();
  file.write(reinterpret_cast<const char*>(kept_.data()),
             static_cast<std::streamsize>(used_ * sizeof(uint32_t)));
  file.close();
  if (!file) {
    const int error = errno;
    if (opened) std::filesystem::remove(path);  // an incomplete file would look complete
    const bool full = error == ENOSPC || error == EDQUOT;
    return fail(full ? Code::no_space : Code::io,
                "samples cannot be written to '" + path.string() + "': " + std::strerror(error) +
                    (full ? "; free some space there, or choose another directory" : ""));
  }
  return {};
}

}  // namespace caisson::bench
