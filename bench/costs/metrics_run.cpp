// SPDX-License-Identifier: BSD-3-Clause
#include "bench/costs/metrics_run.hpp"

#include <algorithm>
#include <array>
#include <future>

#include "base/clock.hpp"
#include "base/text.hpp"
#include "bench/costs/http_get.hpp"
#include "bench/harness/append_load.hpp"
#include "bench/harness/bench_cluster.hpp"
#include "bench/harness/scratch_directory.hpp"

namespace caisson::bench {

namespace {

constexpr uint32_t kScrapedInflight = 256;
constexpr uint64_t kScrapedWarmUpNs = 200'000'000;

class ScrapedAppends {
 public:
  ScrapedAppends(BenchCluster& cluster, Load& load, uint16_t first_port, MetricsRunResult& result)
      : cluster_(cluster), load_(load), first_port_(first_port), result_(result) {}

  // The speed of a machine drifts, so the slice with the reads comes first in every other round.
  Result<void> round(uint32_t number) {
    std::array<double, 2> rates{};  // by `reads`
    for (const bool reads : {number % 2 == 0, number % 2 != 0}) {
      const auto rate = slice(reads);
      if (!rate) return tl::unexpected(rate.error());
      rates[reads ? 1 : 0] = *rate;
    }
    result_.rate_unread += rates[0] / result_.options.rounds;
    result_.rate += rates[1] / result_.options.rounds;
    result_.ratios.push_back(rates[1] / rates[0]);
    return {};
  }

  Percentiles read_times() const { return percentiles_of(read_ns_); }

 private:
  // Returns the rate. Both kinds of slice start a thread. The load goes on until that has ended.
  Result<double> slice(bool reads) {
    const uint64_t slice_ns = uint64_t{result_.options.every_ms} * 1'000'000;
    const uint64_t before = load_.appended();
    const uint64_t start_ns = monotonic_ns();
    auto reader =
        std::async(std::launch::async, [&] { return reads ? read_all() : Result<void>{}; });
    Result<void> done = load_.run_for(slice_ns, nullptr);
    while (done && reader.wait_for(std::chrono::seconds(0)) != std::future_status::ready)
      done = load_.run_for(slice_ns / 10, nullptr);
    const auto took_ns = static_cast<double>(monotonic_ns() - start_ns);
    return done.and_then([&] { return reader.get(); }).map([&] {
      return 1e9 * static_cast<double>(load_.appended() - before) / took_ns;
    });
  }

  Result<void> read_all() {
    const uint64_t used_ns = monotonic_ns(CLOCK_THREAD_CPUTIME_ID);
    const auto text = cluster_.engine().metrics();
    read_ns_.push_back(monotonic_ns(CLOCK_THREAD_CPUTIME_ID) - used_ns);
    if (!text) return tl::unexpected(text.error());
    result_.text_bytes = text->size();
    for (uint32_t i = 1; i < result_.options.replicas; ++i) {
      const auto reply = http_get(static_cast<uint16_t>(first_port_ + i), "/metrics");
      if (!reply) return tl::unexpected(reply.error());
      if (reply->status != 200)
        return fail(Code::io, formatted("replica {} gives no metrics: {}", i + 1, reply->body));
    }
    return {};
  }

  BenchCluster& cluster_;
  Load& load_;
  const uint16_t first_port_;
  MetricsRunResult& result_;
  std::vector<uint64_t> read_ns_;
};

}  // namespace

Result<MetricsRunResult> run_metrics(const MetricsRunOptions& options,
                                     const std::function<void(const std::string&)>& progress) {
  ScratchDirectory directory(options.directory, "caisson-metrics");
  const auto port =
      directory.make().and_then([&] { return tools::free_ports_in_a_row(options.replicas); });
  if (!port) return tl::unexpected(port.error());
  const auto cluster = BenchCluster::open({.directory = directory.path() / "cluster",
                                           .replicas = options.replicas,
                                           .ring_bytes = options.ring_bytes,
                                           .pollers = Pollers::defaults,
                                           .media = options.media,
                                           .logs = options.logs,
                                           .metrics_port = *port});
  auto appender = cluster.and_then([](const auto& opened) { return opened->log().appender(); });
  if (!appender) return tl::unexpected(appender.error());
  Load load({.inflight = kScrapedInflight, .ring_bytes = options.ring_bytes}, nullptr,
            (*cluster)->log(), std::move(*appender));
  MetricsRunResult result;
  result.options = options;
  ScrapedAppends appends(**cluster, load, *port, result);
  Result<void> done = load.run_for(kScrapedWarmUpNs, nullptr);
  for (uint32_t round = 0; done && round < options.rounds; ++round) {
    progress(formatted("round {} of {}", round + 1, options.rounds));
    done = appends.round(round);
  }
  std::ranges::sort(result.ratios);
  result.read = appends.read_times();
  return done.map([&] { return result; });
}

nlohmann::ordered_json to_json(const MetricsRunResult& result) {
  return {{"ok", true},
          {"benchmark", "metrics"},
          {"replicas", result.options.replicas},
          {"logs", result.options.logs},
          {"every_ms", result.options.every_ms},
          {"rounds", result.options.rounds},
          {"appends_per_s", result.rate},
          {"appends_per_s_unread", result.rate_unread},
          {"ratio", result.ratio_at(0.5)},
          {"ratio_quartiles", {result.ratio_at(0.25), result.ratio_at(0.75)}},
          {"read", latency_json(result.read)},
          {"text_bytes", result.text_bytes}};
}

}  // namespace caisson::bench
