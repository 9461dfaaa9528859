// SPDX-License-Identifier: BSD-3-Clause
#include "bench/client/client_run.hpp"

#include "bench/append/append_run.hpp"
#include "bench/client/client_peers.hpp"
#include "bench/harness/append_load.hpp"
#include "bench/harness/bench_cluster.hpp"
#include "bench/harness/loaded_cluster.hpp"
#include "bench/harness/product_node.hpp"
#include "bench/harness/scratch_directory.hpp"
#include "bench/harness/ticks.hpp"
#include "core/links/open_files.hpp"

namespace caisson::bench {

namespace {

constexpr uint64_t kClientRingBytes = uint64_t{64} << 20;
constexpr uint64_t kClientSliceNs = 100'000'000;
constexpr uint32_t kClientOutstanding = 4096;
constexpr uint32_t kClientLargeOutstanding = 64;
constexpr uint64_t kClientLargeSliceNs = 500'000'000;
// With a thousand threads on a few cores, the kernel lets single ones wait for more than a second.
// In a short run that wait would decide which share the slowest client gets.
constexpr double kCrowdLonger = 3;
constexpr uint64_t kFilesOfClient = 6;  // three for its events, and a socket for each node

class ClientRun {
 public:
  explicit ClientRun(const ClientRunOptions& options)
      : directory_(options.directory, "caisson-client"),
        run_ns_(static_cast<uint64_t>(options.seconds * 1e9)) {
    result_.options = options;
  }
  ~ClientRun() { remove_cluster(cluster_); }
  ClientRun(const ClientRun&) = delete;
  ClientRun& operator=(const ClientRun&) = delete;

  Result<ClientRunResult> run(const std::function<void(const std::string&)>& progress) {
    Result<void> done = directory_.make();
    for (const auto& [part, title, step] :
         {std::tuple<std::string_view, const char*, Result<void> (ClientRun::*)()>{
              "small", "the embedded appender", &ClientRun::time_embedded},
          {"", "starting 3 replicas", &ClientRun::start},
          {"small", "pipelined", &ClientRun::time_pipelined},
          {"small", "one append at a time", &ClientRun::time_round_trips},
          {"large", "large entries", &ClientRun::time_large},
          {"crowd", "many clients", &ClientRun::time_crowd}}) {
      if (!part.empty() && !result_.options.has(part)) continue;
      progress(title);
      if (done) done = (this->*step)();
    }
    return done.map([&] { return result_; });
  }

 private:
  // As `caisson bench append --poller inline --inflight 1024`.
  Result<void> time_embedded() {
    const std::vector<int> cores = usable_cores();
    const auto cluster = BenchCluster::open(
        {.directory = directory_.path() / "embedded", .ring_bytes = kClientRingBytes});
    auto appender = cluster.and_then([](const auto& made) { return made->log().appender(); });
    if (!appender) return tl::unexpected(appender.error());
    Load load({kClientPayloadBytes, 1024, 1, Durability::persisted, kClientRingBytes},
              (*cluster)->inline_engine(), (*cluster)->log(), std::move(*appender));
    const auto rate = load.run_verified(run_ns_, nullptr);
    pin_this_thread(cores);
    return rate.map(
        [&](const VerifiedRate& verified) { result_.embedded_per_s = verified.per_s(); });
  }

  Result<void> start() {
    tools::ClusterShape shape;
    shape.directory = directory_.path() / "cluster";
    shape.ring_bytes = kClientRingBytes;
    if (auto started = start_nodes(shape, cluster_); !started) return started;
    return Client::connect(cluster_.client_file())
        .and_then([&](std::unique_ptr<Client> client) {
          client_ = std::move(client);
          return client_->open_log(cluster_.logs.front().name);
        })
        .and_then([&](Log* log) {
          log_ = log;
          return log->appender({.outstanding_max = kClientOutstanding});
        })
        .and_then([&](std::unique_ptr<Appender> appender) {
          appender_ = std::move(appender);
          return start_tls_echo(cluster_);
        })
        .map([&](std::unique_ptr<TlsPeer> peer) {
          tls_ = std::move(peer);
          result_.tls_group = tls_->group();
        });
  }

  // The systems take turns, so that all meet the same noise.
  Result<void> time_round_trips() {
    const auto redis = result_.options.redis.empty()
                           ? nullptr
                           : start_redis(result_.options.redis, directory_.path());
    if (!redis) return tl::unexpected(redis.error());
    Code code = Code::ok;
    std::vector<std::function<bool()>> trips{
        [&] {
          return (code = appender_->append(payload_, {.timeout_ns = kStallNs}).code) == Code::ok;
        },
        [&] { return tls_->run(); }};
    if (*redis) trips.emplace_back([&] { return (*redis)->run(); });
    std::vector<std::vector<uint64_t>> times(trips.size());
    for (uint64_t spent_ns = 0; spent_ns < run_ns_; spent_ns += kClientSliceNs) {
      trim();
      for (size_t i = 0; i < trips.size(); ++i) {
        for (uint64_t now_ns = monotonic_ns(), end_ns = now_ns + kClientSliceNs; now_ns < end_ns;
             now_ns = monotonic_ns()) {
          if (!trips[i]())
            return i == 0 ? fail(code, appender_->explain(code))
                          : fail(Code::io, i == 1 ? "the TLS echo has ended" : "Redis has failed");
          times[i].push_back(monotonic_ns() - now_ns);
        }
      }
    }
    result_.append = percentiles_of(times[0]);
    result_.tls = percentiles_of(times[1]);
    if (*redis) result_.redis = percentiles_of(times[2]);
    return {};
  }

  Result<VerifiedRate> pipeline(std::span<const std::byte> payload, uint32_t outstanding,
                                uint64_t run_ns) {
    const uint64_t trim_every = kClientRingBytes / 4 / (payload.size() + 64);  // entries
    std::vector<Completion> done(outstanding);
    uint64_t submitted = 0;
    uint64_t completed = 0;
    uint64_t trim_at = trim_every;
    Position last;
    const uint64_t since = ticks();
    const uint64_t begun_ns = monotonic_ns();
    for (bool more = true; more || completed != submitted;
         more = monotonic_ns() < begun_ns + run_ns) {
      for (; more && submitted - completed < outstanding; ++submitted) {
        if (const Code code = appender_->append_async(payload, submitted); code != Code::ok)
          return fail(code, appender_->explain(code));
      }
      const size_t count = appender_->completions_wait(done, kStallNs);
      if (count == 0) return fail(Code::timed_out, appender_->explain(Code::timed_out));
      for (const Completion& each : std::span(done).first(count)) {
        if (each.code != Code::ok) return fail(each.code, appender_->explain(each.code));
        last = each.position;
      }
      if ((completed += count) < trim_at) continue;
      trim_at = completed + trim_every;
      trim();
    }
    return await_verified(*log_, nullptr, {since, completed, last});
  }

  Result<void> time_pipelined() {
    return pipeline(payload_, kClientOutstanding, run_ns_).map([&](const VerifiedRate& rate) {
      result_.pipelined_per_s = rate.per_s();
    });
  }

  // The client and the bare stream take turns.
  Result<void> time_large() {
    const std::vector<std::byte> payload(kClientLargeBytes, std::byte{'x'});
    const uint64_t slice_ns = std::min(run_ns_, kClientLargeSliceNs);
    VerifiedRate appended, streamed;
    for (uint64_t spent_ns = 0; spent_ns < run_ns_; spent_ns += slice_ns) {
      trim();
      const auto rate = pipeline(payload, kClientLargeOutstanding, slice_ns);
      if (!rate) return tl::unexpected(rate.error());
      appended = {appended.entries + rate->entries, appended.seconds + rate->seconds};
      const uint64_t begun_ns = monotonic_ns();
      const uint64_t pieces = tls_->stream(slice_ns);
      if (pieces == 0) return fail(Code::io, "the TLS echo has ended");
      streamed = {streamed.entries + pieces,
                  streamed.seconds + static_cast<double>(monotonic_ns() - begun_ns) / 1e9};
    }
    trim();
    result_.large_bytes_per_s = appended.per_s() * kClientLargeBytes;
    result_.tls_bytes_per_s = streamed.per_s() * kClientLargeBytes;
    return {};
  }

  Result<void> time_crowd() {
    const ClientRunOptions& options = result_.options;
    return run_crowd(cluster_, *log_, options.clients, options.seconds,
                     kCrowdLonger * options.seconds, options.history)
        .map([&](const CrowdResult& crowd) { result_.crowd = crowd; });
  }

  void trim() { (void)log_->trim(log_->trimmable()); }  // the next one makes up for a failure

  ScratchDirectory directory_;
  const uint64_t run_ns_;
  const std::array<std::byte, kClientPayloadBytes> payload_{};
  tools::Cluster cluster_;
  std::unique_ptr<Client> client_;
  Log* log_ = nullptr;
  std::unique_ptr<Appender> appender_;
  std::unique_ptr<TlsPeer> tls_;
  ClientRunResult result_;
};

}  // namespace

Result<void> start_nodes(tools::ClusterShape shape, tools::Cluster& cluster) {
  // A thousand threads may keep a poller from its core for long. A death is still noticed at once.
  shape.suspect_after_us = 2'000'000;
  const auto made = tools::create_cluster(shape);
  if (!made) return tl::unexpected(made.error());
  cluster = *made;
  for (const auto& replica : cluster.replicas) {
    const auto started = start_product_node(
        cluster, replica.id,
        {{}, {"node", "--config", cluster.configuration(replica.id), "--json", "--with-parent"}});
    if (!started) return tl::unexpected(started.error());
  }
  return {};
}

Result<ClientRunResult> run_client(const ClientRunOptions& options,
                                   const std::function<void(const std::string&)>& progress) {
  engine::raise_open_files();
  if (const uint64_t needed = kFilesOfClient * (options.clients + 10);
      options.has("crowd") && engine::open_files().left < needed) {
    return fail(Code::too_large, std::to_string(options.clients) + " clients need " +
                                     std::to_string(needed) + " open files: lower --clients, or " +
                                     engine::kOpenFilesCure);
  }
  return ClientRun(options).run(progress);
}

nlohmann::ordered_json to_json(const ClientRunResult& result) {
  const ClientRunOptions& options = result.options;
  nlohmann::ordered_json json{{"ok", true},
                              {"benchmark", "client"},
                              {"cpu", processor_name()},
                              {"payload_bytes", kClientPayloadBytes},
                              {"seconds", options.seconds},
                              {"tls_group", result.tls_group}};
  if (options.has("small")) {
    json["append"] = latency_json(result.append);
    json["tls_round_trip"] = latency_json(result.tls);
    json["redis"] = result.redis ? latency_json(*result.redis) : nullptr;
    json["pipelined_appends_per_s"] = result.pipelined_per_s;
    json["embedded_appends_per_s"] = result.embedded_per_s;
  }
  if (options.has("large")) {
    json["large"] = {{"payload_bytes", kClientLargeBytes},
                     {"bytes_per_s", result.large_bytes_per_s},
                     {"tls_stream_bytes_per_s", result.tls_bytes_per_s}};
  }
  if (options.has("crowd")) {
    json["crowd"] = {{"clients", options.clients},
                     {"appends_per_s", result.crowd.appends_per_s},
                     {"slowest_of_mean", result.crowd.slowest_of_mean},
                     {"failover_s", result.crowd.failover_s},
                     {"verified_entries", result.crowd.verified}};
  }
  return json;
}

}  // namespace caisson::bench
