// SPDX-License-Identifier: BSD-3-Clause
#include "bench/client/client_run.hpp"

#include <array>

#include "bench/client/client_crowd.hpp"
#include "bench/client/client_peers.hpp"
#include "bench/harness/own_leader.hpp"
#include "bench/harness/timing.hpp"
#include "core/links/open_files.hpp"

namespace caisson::bench {

namespace {

constexpr uint64_t kClientSliceNs = 100'000'000;
constexpr uint32_t kClientOutstanding = 4096;
constexpr uint32_t kClientLargeOutstanding = 64;
constexpr uint64_t kClientLargeSliceNs = 500'000'000;
// Trims are rare, because each one is a round trip behind the pipeline.
constexpr uint64_t kClientTrimsPerLap = 4;
constexpr uint64_t kClientStarvedNs = 100'000'000;
constexpr size_t kRoundTripSamplesMax = size_t{1} << 20;
// With a thousand threads on a few cores, the kernel lets single ones wait for more than a second.
// In a short run that wait would decide which share the slowest client gets.
constexpr double kCrowdLonger = 3;
constexpr uint64_t kFilesOfClient = 6;  // three for its events, and a socket for each node

class ClientRun {
 public:
  explicit ClientRun(const ClientRunOptions& options) : options_(options) {}

  Result<Json> run(const ShowProgress& progress) {
    Result<void> done;
    for (const auto& [part, title, step] :
         {std::tuple<std::string_view, const char*, Result<void> (ClientRun::*)()>{
              "small", "the embedded appender", &ClientRun::time_embedded},
          {"", "starting 3 replicas", &ClientRun::start},
          {"small", "pipelined", &ClientRun::time_pipelined},
          {"small", "one append at a time", &ClientRun::time_round_trips},
          {"large", "large entries", &ClientRun::time_large},
          {"crowd", "many clients", &ClientRun::time_crowd}}) {
      if (!part.empty() && !options_.has(part)) continue;
      progress(title);
      if (done) done = (this->*step)();
    }
    return done.map([&] { return result_; });
  }

 private:
  // As `caisson bench append --poller inline --inflight 1024`.
  Result<void> time_embedded() {
    const auto leader = OwnLeader::open({.directory = options_.directory, .name = "embedded"});
    return leader
        .and_then([](const auto& opened) {
          return opened->load({kClientPayloadBytes, 1024});
        })
        .and_then([&](Load load) { return load.run_verified(run_ns_, nullptr); })
        .map([&](const VerifiedRate& rate) { result_["embedded_appends_per_s"] = rate.per_s(); });
  }

  Result<void> start() {
    return BenchCluster::make({.directory = options_.directory,
                               .name = "client",
                               .suspect_after_us = kPatientSuspectAfterUs})
        .and_then([&](auto made) { return (cluster_ = std::move(made))->start_all(); })
        .and_then([&] { return cluster_->connect(); })
        .and_then([&](auto client) {
          return (client_ = std::move(client))->open_log(cluster_->first_log());
        })
        .and_then([&](Log* log) {
          log_ = log;
          return start_tls_echo(cluster_->layout());
        })
        .map([&](std::unique_ptr<TlsPeer> peer) {
          tls_ = std::move(peer);
          result_["tls_group"] = tls_->group();
        });
  }

  // The systems take turns, so that all meet the same noise.
  Result<void> time_round_trips() {
    const auto redis = options_.redis.empty()
                           ? nullptr
                           : start_redis(options_.redis, cluster_->layout().directory);
    if (!redis) return tl::unexpected(redis.error());
    const auto appender = log_->appender();
    if (!appender) return tl::unexpected(appender.error());
    const std::array<std::byte, kClientPayloadBytes> payload{};
    const auto time_peer = [](RoundTrip& peer, Samples& samples, const char* failure) {
      return time_calls(kClientSliceNs, samples,
                        [&] { return peer.run() ? Result<void>() : fail(Code::io, failure); });
    };
    Samples appends(kRoundTripSamplesMax), echoes(kRoundTripSamplesMax),
        of_redis(kRoundTripSamplesMax);
    Result<void> done;
    for (uint64_t spent_ns = 0; done && spent_ns < run_ns_; spent_ns += kClientSliceNs) {
      trim();
      done = time_calls(kClientSliceNs, appends,
                        [&] { return append_once(**appender, payload, kStallNs); });
      if (done) done = time_peer(*tls_, echoes, "the TLS echo has ended");
      if (done && *redis) done = time_peer(**redis, of_redis, "Redis has failed");
    }
    result_["append"] = latency_json(appends.percentiles());
    result_["tls_round_trip"] = latency_json(echoes.percentiles());
    result_["redis"] = *redis ? latency_json(of_redis.percentiles()) : Json();
    return done;
  }

  Result<Load> pipeline(uint64_t payload_bytes, uint32_t outstanding) {
    const uint64_t ring_bytes = cluster_->layout().logs.front().ring_bytes;
    return Load::open({.payload_bytes = payload_bytes,
                       .inflight = outstanding,
                       .ring_bytes = ring_bytes,
                       .trims_per_lap = kClientTrimsPerLap,
                       .starved_ns = kClientStarvedNs,
                       .trims_all = true,
                       .completions_max = outstanding},
                      nullptr, *log_);
  }

  Result<void> time_pipelined() {
    return pipeline(kClientPayloadBytes, kClientOutstanding)
        .and_then([&](Load load) { return load.run_verified(run_ns_, nullptr); })
        .map([&](const VerifiedRate& rate) { result_["pipelined_appends_per_s"] = rate.per_s(); });
  }

  // The client and the bare stream take turns.
  Result<void> time_large() {
    auto load = pipeline(kClientLargeBytes, kClientLargeOutstanding);
    if (!load) return tl::unexpected(load.error());
    const uint64_t slice_ns = std::min(run_ns_, kClientLargeSliceNs);
    VerifiedRate appended, streamed;
    for (uint64_t spent_ns = 0; spent_ns < run_ns_; spent_ns += slice_ns) {
      trim();
      const auto rate = load->run_verified(slice_ns, nullptr);
      if (!rate) return tl::unexpected(rate.error());
      appended = {appended.entries + rate->entries, appended.seconds + rate->seconds};
      const uint64_t begun_ns = monotonic_ns();
      const uint64_t pieces = tls_->stream(slice_ns);
      if (pieces == 0) return fail(Code::io, "the TLS echo has ended");
      streamed = {streamed.entries + pieces,
                  streamed.seconds + static_cast<double>(monotonic_ns() - begun_ns) / 1e9};
    }
    trim();
    result_["large"] = {{"payload_bytes", kClientLargeBytes},
                        {"bytes_per_s", appended.per_s() * kClientLargeBytes},
                        {"tls_stream_bytes_per_s", streamed.per_s() * kClientLargeBytes}};
    return {};
  }

  Result<void> time_crowd() {
    return run_crowd(cluster_->layout(), *log_, options_.clients, options_.seconds,
                     kCrowdLonger * options_.seconds, options_.history)
        .map([&](const CrowdResult& crowd) {
          result_["crowd"] = {{"clients", options_.clients},
                              {"appends_per_s", crowd.appends_per_s},
                              {"slowest_of_mean", crowd.slowest_of_mean},
                              {"failover_s", crowd.failover_s},
                              {"verified_entries", crowd.verified}};
        });
  }

  void trim() { (void)log_->trim(log_->trimmable()); }  // the next one makes up for a failure

  const ClientRunOptions& options_;
  const uint64_t run_ns_ = ns_of(options_.seconds);
  std::unique_ptr<BenchCluster> cluster_;
  std::unique_ptr<Client> client_;
  Log* log_ = nullptr;
  std::unique_ptr<TlsPeer> tls_;
  Json result_{{"ok", true},
               {"benchmark", "client"},
               {"cpu", processor_name()},
               {"payload_bytes", kClientPayloadBytes},
               {"seconds", options_.seconds}};
};

}  // namespace

Result<Json> run_client(const ClientRunOptions& options, const ShowProgress& progress) {
  links::raise_open_files();
  if (const uint64_t needed = kFilesOfClient * (options.clients + 10);
      options.has("crowd") && links::open_files().left < needed) {
    return fail(Code::too_large, std::to_string(options.clients) + " clients need " +
                                     std::to_string(needed) + " open files: lower --clients, or " +
                                     links::kOpenFilesCure);
  }
  return ClientRun(options).run(progress);
}

std::string client_text(const Json& result) {
  std::string pattern;
  if (result.contains("append")) {
    pattern +=
        "64 B through a client, persisted on a quorum of 3 replicas of this machine\n"
        "  one at a time     p50 {append.p50_ns}, p99 {append.p99_ns}\n"
        "    TLS round trip  p50 {tls_round_trip.p50_ns}; an append takes "
        "{append.p50_ns / tls_round_trip.p50_ns} times as long\n";
    pattern += result.at("redis").is_null()
                   ? "    Redis           not measured; see --redis\n"
                   : "    Redis           p50 {redis.p50_ns}; an append takes "
                     "{append.p50_ns / redis.p50_ns} times as long\n";
    pattern +=
        "  pipelined         {pipelined_appends_per_s} appends/s, "
        "{pipelined_appends_per_s / embedded_appends_per_s %} of an inline leader's "
        "{embedded_appends_per_s}\n";
  }
  if (result.contains("large")) {
    pattern +=
        "64 KiB through a client\n"
        "  pipelined         {large.bytes_per_s}, "
        "{large.bytes_per_s / large.tls_stream_bytes_per_s %} of a bare TLS stream's "
        "{large.tls_stream_bytes_per_s}\n";
  }
  if (result.contains("crowd")) {
    pattern +=
        "64 B through {crowd.clients} clients, whose key exchange is {tls_group}\n"
        "  at once           {crowd.appends_per_s} appends/s, no error; the slowest gets "
        "{crowd.slowest_of_mean %} of the mean\n"
        "  leader killed     the longest append takes {crowd.failover_s}; {crowd.verified_entries} "
        "entries are there once and in order\n";
  }
  return filled(result, pattern);
}

}  // namespace caisson::bench
