// SPDX-License-Identifier: BSD-3-Clause
#include "bench/costs/metrics_run.hpp"

#include <algorithm>
#include <array>
#include <future>

#include "base/clock.hpp"
#include "base/text.hpp"
#include "bench/costs/http_get.hpp"
#include "bench/harness/own_leader.hpp"

namespace caisson::bench {

namespace {

constexpr uint32_t kScrapedInflight = 256;
constexpr uint64_t kScrapedWarmUpNs = 200'000'000;

class ScrapedAppends {
 public:
  ScrapedAppends(const MetricsRunOptions& options, Engine& leader, Load& load, uint16_t first_port)
      : options_(options), leader_(leader), load_(load), first_port_(first_port) {}

  // The speed of a machine drifts, so the slice with the reads comes first in every other round.
  Result<void> round(uint32_t number) {
    std::array<double, 2> rates{};  // by `reads`
    for (const bool reads : {number % 2 == 0, number % 2 != 0}) {
      const auto rate = slice(reads);
      if (!rate) return tl::unexpected(rate.error());
      rates[reads ? 1 : 0] = *rate;
    }
    rate_unread_ += rates[0] / options_.rounds;
    rate_ += rates[1] / options_.rounds;
    ratios_.push_back(rates[1] / rates[0]);
    return {};
  }

  Json result() {
    std::ranges::sort(ratios_);
    const auto quartile = [&](size_t which) { return ratios_[which * ratios_.size() / 4]; };
    return {{"ok", true},
            {"benchmark", "metrics"},
            {"replicas", options_.replicas},
            {"logs", options_.logs},
            {"every_ms", options_.every_ms},
            {"rounds", options_.rounds},
            {"appends_per_s", rate_},
            {"appends_per_s_unread", rate_unread_},
            {"ratio", quartile(2)},
            {"ratio_quartiles", {quartile(1), quartile(3)}},
            {"read", latency_json(percentiles_of(read_ns_))},
            {"text_bytes", text_bytes_}};
  }

 private:
  // Returns the rate. Both kinds of slice start a thread. The load goes on until that has ended.
  Result<double> slice(bool reads) {
    const uint64_t slice_ns = uint64_t{options_.every_ms} * 1'000'000;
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
    const auto text = leader_.metrics();
    read_ns_.push_back(monotonic_ns(CLOCK_THREAD_CPUTIME_ID) - used_ns);
    if (!text) return tl::unexpected(text.error());
    text_bytes_ = text->size();
    for (uint32_t i = 1; i < options_.replicas; ++i) {
      const auto reply = http_get(static_cast<uint16_t>(first_port_ + i), "/metrics");
      if (!reply) return tl::unexpected(reply.error());
      if (reply->status != 200)
        return fail(Code::io, formatted("replica {} gives no metrics: {}", i + 1, reply->body));
    }
    return {};
  }

  const MetricsRunOptions& options_;
  Engine& leader_;
  Load& load_;
  const uint16_t first_port_;
  double rate_ = 0;  // the mean of all rounds
  double rate_unread_ = 0;
  std::vector<double> ratios_;     // of the two rates in each round
  std::vector<uint64_t> read_ns_;  // the processor time of Engine::metrics() at the leader
  uint64_t text_bytes_ = 0;
};

}  // namespace

Result<Json> run_metrics(const MetricsRunOptions& options, const ShowProgress& progress) {
  const auto port = tools::free_ports_in_a_row(options.replicas);
  if (!port) return tl::unexpected(port.error());
  const auto leader = OwnLeader::open({.directory = options.directory,
                                       .name = "metrics",
                                       .replicas = options.replicas,
                                       .logs = numbered_logs(options.logs),
                                       .ring_bytes = options.ring_bytes,
                                       .media = options.media,
                                       .metrics_port = *port},
                                      Pollers::defaults);
  auto load = leader.and_then(
      [](const auto& opened) { return opened->load({.inflight = kScrapedInflight}); });
  if (!load) return tl::unexpected(load.error());
  ScrapedAppends appends(options, (*leader)->engine(), *load, *port);
  Result<void> done = load->run_for(kScrapedWarmUpNs, nullptr);
  for (uint32_t round = 0; done && round < options.rounds; ++round) {
    progress(formatted("round {} of {}", round + 1, options.rounds));
    done = appends.round(round);
  }
  return done.map([&] { return appends.result(); });
}

std::string metrics_text(const Json& result) {
  return filled(result,
                "replicas: {replicas}, logs: {logs}; the metrics of each replica are read every "
                "{every_ms} ms\n"
                "  64 B, pipelined: {appends_per_s} appends/s, unread {appends_per_s_unread}\n"
                "  median ratio of {rounds} rounds: {ratio %} (quartiles {ratio_quartiles.0 %} and "
                "{ratio_quartiles.1 %})\n"
                "  one read at the leader: {read.p50_ns} of processor time, for {text_bytes}\n");
}

}  // namespace caisson::bench
