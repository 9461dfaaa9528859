// SPDX-License-Identifier: BSD-3-Clause
#include "bench/peers/load.hpp"

#include <algorithm>
#include <cstdio>
#include <random>
#include <utility>

namespace caisson::bench::peers {

namespace {

constexpr double kWarmUpShare = 0.3;
constexpr double kWarmUpSecondsMin = 0.2;
constexpr size_t kSamplesMax = size_t{1} << 23;

uint64_t ticks_of(double seconds) { return static_cast<uint64_t>(seconds * 1e9 * ticks_per_ns()); }

}  // namespace

Measurement::Measurement(const LoadOptions& options)
    : options_(options), seconds_(options.seconds), times_(kSamplesMax) {}

void Measurement::begin() {
  const double warm_up = std::max(kWarmUpSecondsMin, kWarmUpShare * options_.seconds);
  const uint64_t length = ticks_of(options_.seconds);
  start_ = ticks() + ticks_of(warm_up);
  end_ = start_ + length;
}

Result<void> Measurement::run_calls(const std::function<Result<void>()>& append) {
  const uint64_t every = options_.timed_every;
  uint64_t before = ticks();
  while (running(before)) {
    for (uint64_t i = 1; i < every; ++i) {
      if (const auto done = append(); !done) return done;
    }
    const uint64_t since = every == 1 ? before : ticks();
    if (const auto done = append(); !done) return done;
    before = ticks();
    acknowledged(since, before, every * options_.batch);
  }
  return {};
}

void Measurement::merge(const Measurement& other) {
  entries_ += other.entries_;
  times_.add(other.times_);
}

nlohmann::ordered_json Measurement::result() const {
  const Percentiles p = times_.percentiles();
  const double per_s = static_cast<double>(entries_) / seconds_;
  return {{"size_bytes", options_.size_bytes},
          {"outstanding", options_.outstanding},
          {"batch", options_.batch},
          {"p50_ns", p.p50_ns},
          {"p99_ns", p.p99_ns},
          {"samples", p.count},
          {"appends_per_s", per_s}};
}

std::vector<char> payload_of(uint64_t bytes) {
  std::vector<char> payload(bytes);
  std::minstd_rand random(1);  // the same bytes for every system
  for (char& byte : payload) byte = static_cast<char>(random() >> 8);
  return payload;
}

int run_load(int argc, char** argv, const Peer& peer) {
  CLI::App app(peer.description);
  LoadOptions options;
  app.add_option("--size", options.size_bytes, "bytes of each entry")->check(CLI::PositiveNumber);
  app.add_option("--outstanding", options.outstanding, "appends that wait to be acknowledged")
      ->check(CLI::PositiveNumber);
  app.add_option("--batch", options.batch, "entries of each append")->check(CLI::PositiveNumber);
  app.add_option("--timed-every", options.timed_every, "time one append in so many")
      ->check(CLI::PositiveNumber);
  app.add_option("--seconds", options.seconds, "how long to measure, after the warm-up")
      ->check(CLI::PositiveNumber);
  peer.add_options(app);
  CLI11_PARSE(app, argc, argv);

  Measurement measurement(options);
  const auto version = peer.run(measurement);
  if (!version) {
    std::fprintf(stderr, "%s: %s\n", argv[0], version.error().message.c_str());
    return 1;
  }
  nlohmann::ordered_json result = measurement.result();
  if (result["samples"] == 0) {
    std::fprintf(stderr, "%s: no append was acknowledged in time: try more --seconds\n", argv[0]);
    return 1;
  }
  result["version"] = *version;
  std::printf("%s\n", result.dump().c_str());
  return 0;
}

}  // namespace caisson::bench::peers
