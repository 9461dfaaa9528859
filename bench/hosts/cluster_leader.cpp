// SPDX-License-Identifier: BSD-3-Clause
#include "bench/hosts/cluster_leader.hpp"

#include <algorithm>
#include <chrono>
#include <memory>
#include <nlohmann/json.hpp>
#include <vector>

#include "bench/baselines/bare_file.hpp"
#include "bench/baselines/frame_loop.hpp"
#include "bench/harness/append_load.hpp"
#include "bench/harness/machine.hpp"
#include "bench/harness/ticks.hpp"
#include "bench/hosts/bench_link.hpp"
#include "bench/verbs/bare_loop.hpp"
#include "caisson/caisson.hpp"
#include "core/engine/fabrics/fabric.hpp"
#include "tools/shared/command.hpp"
#include "tools/shared/encoding.hpp"
#include "tools/shared/options.hpp"

#ifndef CAISSON_WITHOUT_RDMA
#include "bench/verbs/bare_half.hpp"
#include "core/engine/fabrics/verbs_fabric.hpp"
#endif

namespace caisson::bench {

namespace {

namespace verbs = transport::verbs;

constexpr uint64_t kLeadPatienceNs = 120'000'000'000;
constexpr uint64_t kLeadSettleNs = 500'000'000;
constexpr uint64_t kFirstAppendNs = 60'000'000'000;
constexpr uint64_t kLeadWarmUpNs = 200'000'000;
constexpr uint64_t kLeadSliceNs = 100'000'000;
constexpr uint64_t kSliceMaxNs = 3'000'000'000;
constexpr uint64_t kBareSliceMaxNs = 1'000'000'000;  // the engine's poller does not run meanwhile
constexpr int kSliceTrials = 3;
constexpr uint64_t kSliceRounds = 10;
constexpr size_t kLeadSamplesMax = size_t{1} << 18;
constexpr uint64_t kPauseMs = 1'000;
// The time from a follower's answer until the follower is certainly stopped.
constexpr uint64_t kPauseLeadNs = 400'000'000;
constexpr uint64_t kHeaderBytes = 64;  // of an entry; the bare loop writes as many

struct LeadPoint {
  uint64_t bytes = 0;
  uint32_t batch = 1;
  uint32_t inflight = 1;
  std::string durability;
  double seconds = 1;
  double lose_percent = 0;
  std::vector<double> offered;  // percentages of its full rate
};

struct RemoteFollower {
  std::string host;
  uint16_t port = 0;
};

uint64_t entry_bytes(uint64_t payload) { return (payload + kHeaderBytes + 63) / 64 * 64; }

nlohmann::json summary(const Samples& samples) {
  const Percentiles p = samples.percentiles();
  return {{"p50_ns", p.p50_ns},
          {"p90_ns", p.p90_ns},
          {"p99_ns", p.p99_ns},
          {"p999_ns", p.p999_ns},
          {"max_ns", p.max_ns},
          {"min_ns", p.min_ns},
          {"samples", p.count},
          {"samples_in_histogram", samples.in_histogram()},
          {"quantiles_ns", samples.quantiles_ns(200)}};
}

// The runs of one kind of load, added up.
struct Slices {
  Samples samples{kLeadSamplesMax};
  uint64_t entries = 0;
  uint64_t frames = 0;
  double ns = 0;

  nlohmann::json to_json() const {
    nlohmann::json all = summary(samples);
    all["per_s"] = static_cast<double>(entries) * 1e9 / ns;
    if (frames != 0) all["frames_per_s"] = static_cast<double>(frames) * 1e9 / ns;
    return all;
  }
};

class Lead {
 public:
  explicit Lead(const HostOptions& host) : host_(host) {}

  Result<void> operator()() {
    Result<void> done = read_what_to_do();
    if (done) done = open();
    if (done) done = connect_bare();
    if (done) done = lead();
    for (size_t i = 0; done && i < points_.size(); ++i) done = measure(i);
    if (done) done = pause_followers();
    bare_.reset();
    if (engine_ != nullptr) engine_->close();
    engine_.reset();
    const auto gone = made_ ? unmake_replica(options_) : Result<void>{};
    return done ? gone : done;
  }

 private:
  Result<void> read_what_to_do() {
    try {
      for (const nlohmann::json& each : nlohmann::json::parse(host_.points)) {
        points_.push_back({each.at("bytes").get<uint64_t>(), each.at("batch").get<uint32_t>(),
                           each.at("inflight").get<uint32_t>(),
                           each.at("durability").get<std::string>(),
                           each.at("seconds").get<double>(), each.value("lose_percent", 0.0),
                           each.value("offered", std::vector<double>{})});
      }
      for (const nlohmann::json& each : nlohmann::json::parse(host_.followers)) {
        followers_.push_back({each.at(0).get<std::string>(), each.at(1).get<uint16_t>()});
      }
    } catch (const nlohmann::json::exception& error) {
      return fail(Code::invalid, std::string("--points or --followers: ") + error.what());
    }
    return {};
  }

  // Chooses a core for this thread on the adapter's NUMA node, or with --numa far on another node.
  // The engine's own threads use the other cores.
  Result<void> take_seat() {
    auto topology = threads::Topology::load();
    if (!topology) return tl::unexpected(topology.error());
    const auto found = engine::Fabric::site(options_, **topology);
    if (!found) return tl::unexpected(found.error());
    const threads::AdapterSite& site = *found;
    auto cores = (*topology)->cores(site.numa_node);
    for (const int named : std::exchange(options_.poller_cores, {})) {
      std::stable_partition(cores.begin(), cores.end(),
                            [&](const threads::PollerSeat& seat) { return seat.core == named; });
      if (cores.front().core == named) continue;
      return fail(Code::invalid,
                  "core " + std::to_string(named) +
                      " is not available on the first host: name another one, or leave it out");
    }
    if (host_.numa == "far") {
      std::stable_partition(cores.begin(), cores.end(), [&](const threads::PollerSeat& seat) {
        return seat.numa_node != site.numa_node;
      });
      if (site.numa_node < 0 || cores.front().numa_node == site.numa_node) {
        return fail(
            Code::unsupported,
            site.numa_node < 0
                ? "the adapter's NUMA node is not known: use --numa any"
                : "there is no core on another NUMA node than the adapter's: use --numa any");
      }
    }
    if (host_.numa == "near" && (site.numa_node < 0 || cores.front().numa_node != site.numa_node)) {
      return fail(Code::unsupported, "no core on the adapter's NUMA node is known: use --numa any");
    }
    seat_ = cores.front();
    std::vector<int> others;
    for (size_t i = 1; i < cores.size(); ++i) others.push_back(cores[i].core);
    // DPDK's own thread needs a core on a NUMA node with huge pages, which may be only this one.
    if (options_.fabric == FabricKind::dpdk &&
        std::ranges::count(cores, cores.front().numa_node, &threads::PollerSeat::numa_node) == 1)
      others.push_back(cores.front().core);
    if (!others.empty() && options_.inline_poller) pin_this_thread(others);
    seats_ = cores;
    tools::print_json({{"cores", cores.size()},
                       {"core", seat_.core},
                       {"core_numa_node", seat_.numa_node},
                       {"adapter", site.name},
                       {"adapter_numa_node", site.numa_node},
                       {"cpu", processor_name()}});
    return {};
  }

  void leave_core_to_poller() {
    const int taken = engine_->status().value().pollers.at(0).core;
    if (taken == seat_.core && seats_.size() > 1) seat_ = seats_[1];
    tools::print_json(
        {{"poller_core", taken}, {"core", seat_.core}, {"core_numa_node", seat_.numa_node}});
  }

  Engine* inline_engine() const { return options_.inline_poller ? engine_.get() : nullptr; }

  Result<void> open() {
    auto options = make_replica(host_.configuration);
    if (!options) return tl::unexpected(options.error());
    options_ = std::move(*options);
    made_ = true;
    options_.inline_poller = host_.poller == "inline";
    if (options_.inline_poller) options_.idle = Idle::busy;
    if (const auto seated = take_seat(); !seated) return seated;
    if (options_.fabric == FabricKind::dpdk && !followers_.empty()) frames_ = &FrameLoop::install();
    auto engine = Engine::open(options_);
    if (!engine) return tl::unexpected(engine.error());
    engine_ = std::move(*engine);
    if (!options_.inline_poller) leave_core_to_poller();
    pin_this_thread({seat_.core});
    const auto log = engine_->open_log(options_.logs.front().name);
    if (!log) return tl::unexpected(log.error());
    log_ = *log;
    return {};
  }

  Result<void> connect_bare() {
#ifndef CAISSON_WITHOUT_RDMA
    if (options_.fabric != FabricKind::verbs || followers_.empty()) return {};
    auto device = verbs::Device::open(engine::device_options(options_.verbs));
    if (!device) return tl::unexpected(device.error());
    auto loop = verbs::BareLoop::open(std::move(*device),
                                      verbs::patience_of(options_.round_trip_us * 1000));
    if (!loop) return tl::unexpected(loop.error());
    bare_ = std::move(*loop);
    for (const RemoteFollower& follower : followers_) {
      const auto offer = bare_->offer();
      if (!offer) return tl::unexpected(offer.error());
      const auto answer =
          ask(follower.host, follower.port,
              {{"ask", "connect"}, {"half", tools::to_base64(encode(*offer))}}, host_.secret);
      if (!answer) return tl::unexpected(answer.error());
      const auto told = answer->find("half");
      const auto bytes = tools::from_base64(
          told != answer->end() && told->is_string() ? told->get<std::string>() : "");
      if (!bytes) return tl::unexpected(bytes.error());
      const auto half = verbs::decode_bare_half(*bytes);
      if (!half) return tl::unexpected(half.error());
      if (const auto connected = bare_->connect(*half); !connected) return connected;
    }
    verbs::BareStyle style{.post_singly = options_.verbs.post_singly};
    for (const auto method : {verbs::Method::flush, verbs::Method::target_flush}) {
      if (log_->status().value().persists_by == verbs::name(method)) style.method = method;
    }
    if (options_.persistence == PersistenceMode::disk) style.batch_bytes = uint64_t{1} << 20;
    bare_method_ = bare_->set_style(style);
#endif
    return {};
  }

  Result<std::unique_ptr<Appender>> appender() {
    auto made = log_->appender();
    if (!made) return tl::unexpected(made.error());
    return std::move(*made);
  }

  Result<void> lead() {
    const uint64_t until = monotonic_ns() + kLeadPatienceNs;
    uint64_t since = 0;
    while (monotonic_ns() < until) {
      engine_->poll();
      const Leadership now = log_->leadership();
      if (!now.is_self) since = 0;
      if (now.is_self && since == 0) since = monotonic_ns();
      if (since == 0 || monotonic_ns() - since < kLeadSettleNs) continue;
      return first_append();
    }
    return fail(Code::no_quorum, "this host was not elected within 120 s: see the followers' logs");
  }

  // Every replica has to persist this append, so all of them take part.
  Result<void> first_append() {
    auto made = appender();
    if (!made) return tl::unexpected(made.error());
    AppendOptions all;
    all.durability = Durability::all;
    all.timeout_ns = kFirstAppendNs;
    const Completion first = (*made)->append(std::as_bytes(std::span("first", 5)), all);
    if (first.code == Code::ok) return {};
    return fail(first.code, "the first append was not persisted by every replica");
  }

  // Each slice ends when all its appends are acknowledged, so it must be longer on a slow machine.
  Result<uint64_t> slice_for(Load& load, const LeadPoint& point) {
    uint64_t full_ns = kSliceMaxNs;
    for (int i = 0; i < kSliceTrials; ++i) {
      const uint64_t began = monotonic_ns();
      if (const auto ran = load.run_count(point.inflight, nullptr); !ran) {
        return tl::unexpected(ran.error());
      }
      full_ns = std::min(full_ns, monotonic_ns() - began);
    }
    return std::clamp(kSliceRounds * full_ns, kLeadSliceNs, kSliceMaxNs);
  }

  uint64_t frames() const { return frames_ != nullptr ? frames_->frames() : 0; }

  Result<void> run_engine(Load& load, uint64_t run_ns, Slices& sum) const {
    const uint64_t sent = frames();
    return load.run_verified(run_ns, &sum.samples).map([&](const VerifiedRate& rate) {
      sum.entries += rate.entries;
      sum.ns += rate.seconds * 1e9;
      sum.frames += frames() - sent;
    });
  }

  template <class Loop>
  Result<void> run_bare(Loop& loop, const LeadPoint& point, uint64_t slice_ns, Slices& sum) {
    // As many followers as the engine's quorum needs, without the leader itself.
    const auto needed = static_cast<uint32_t>(
        point.durability == "all" ? followers_.size() : (followers_.size() + 1) / 2);
    const uint64_t began = monotonic_ns(), sent = frames();
    const auto ran = loop.run(
        entry_bytes(point.bytes) * point.batch, std::max(1u, point.inflight / point.batch), needed,
        std::min(slice_ns / 2, kBareSliceMaxNs), [&](uint64_t taken) { sum.samples.add(taken); });
    if (!ran) return tl::unexpected(ran.error());
    sum.entries += *ran * point.batch;
    sum.ns += static_cast<double>(monotonic_ns() - began);
    sum.frames += frames() - sent;
    engine_->poll();
    return {};
  }

  // Runs the fabric's bare loop, if it has one, for about `run_ns`.
  Result<void> run_floor(const LeadPoint& point, uint64_t slice_ns, uint64_t run_ns, Slices& sum) {
    if (bare_ == nullptr && frames_ == nullptr) return {};
    const uint64_t until = monotonic_ns() + run_ns;
    Result<void> ran;
    do {
      ran = bare_ != nullptr ? run_bare(*bare_, point, slice_ns, sum)
                             : run_bare(*frames_, point, slice_ns, sum);
    } while (ran && monotonic_ns() < until);
    return ran;
  }

  // Times flushes of one operation's bytes on this host's disk, for about `run_ns`.
  Result<void> run_flushes(const LeadPoint& point, uint64_t run_ns, Samples& samples) {
    if (options_.persistence != PersistenceMode::disk) return {};
    if (bare_file_ == nullptr) {
      auto made = BareFile::create(std::filesystem::path(options_.directory) / "floor", 0);
      if (!made) return tl::unexpected(made.error());
      bare_file_ = std::move(*made);
    }
    const uint64_t bytes =
        std::min(entry_bytes(point.bytes) * point.batch, BareFile::kFlushBytesMax);
    const uint64_t until = monotonic_ns() + run_ns;
    do {
      const uint64_t before = ticks();
      if (const auto flushed = bare_file_->flush(bytes); !flushed) return flushed;
      samples.add(ticks() - before);
      engine_->poll();
    } while (monotonic_ns() < until);
    return {};
  }

  static Result<nlohmann::json> run_offered(Load& load, const LeadPoint& point, double full_per_s,
                                            uint64_t run_ns) {
    nlohmann::json curve = nlohmann::json::array();
    for (const double percent : point.offered) {
      Samples samples(kLeadSamplesMax);
      const double per_s = full_per_s * percent / 100;
      const auto rate = load.run_offered(
          per_s, static_cast<uint64_t>(static_cast<double>(run_ns) * kOfferedShareOfTime), samples);
      if (!rate) return tl::unexpected(rate.error());
      curve.emplace_back(latency_json(samples.percentiles()));
      curve.back().update(
          {{"percent", percent}, {"offered_per_s", per_s}, {"per_s", rate->per_s()}});
    }
    return curve;
  }

  Result<void> measure(size_t index) {
    const LeadPoint& point = points_[index];
    const auto durability = tools::parse_durability(point.durability);
    if (!durability) return tl::unexpected(durability.error());
    auto made = appender();
    if (!made) return tl::unexpected(made.error());
    Load load(
        {point.bytes, point.inflight, point.batch, *durability, options_.logs.front().ring_bytes},
        inline_engine(), *log_, std::move(*made));
    if (const auto warm = load.run_for(kLeadWarmUpNs, nullptr); !warm) return warm;
    const auto slice = slice_for(load, point);
    if (!slice) return tl::unexpected(slice.error());
    Slices engine, lossy, bare;
    const bool loses = frames_ != nullptr && point.lose_percent > 0;
    const uint64_t run_ns = std::max(*slice, static_cast<uint64_t>(point.seconds * 1e9));
    Result<void> ran = run_floor(point, *slice, run_ns / 4, bare);
    Samples flushes(kLeadSamplesMax);
    if (ran) ran = run_flushes(point, run_ns / 8, flushes);
    if (ran) ran = run_engine(load, run_ns, engine);
    if (ran) ran = run_flushes(point, run_ns / 8, flushes);
    if (ran && loses) {
      frames_->lose(point.lose_percent / 100);
      ran = run_engine(load, run_ns, lossy);
      frames_->lose(0);
    }
    if (ran) ran = run_floor(point, *slice, run_ns / 4, bare);
    if (!ran) return ran;
    const nlohmann::json full = engine.to_json();
    const auto curve = run_offered(load, point, full.at("per_s"), run_ns);
    if (!curve) return tl::unexpected(curve.error());
    if (const auto room = load.make_room(); !room) return room;
    nlohmann::json line{{"point", index}, {"term", load.term().value}, {"stalls", load.stalls()}};
    line["caisson"] = full;
    if (!curve->empty()) line["offered"] = *curve;
    if (bare.ns > 0) line["bare"] = bare.to_json();
    if (bare_ != nullptr)
      line["bare"]["persists_by"] =
          bare_method_ == verbs::Method::read_after_write ? "read" : verbs::name(bare_method_);
    if (bare_file_ != nullptr) line["bare_flush"] = summary(flushes);
    if (loses) {
      line["lossy"] = lossy.to_json();
      line["lossy"]["percent"] = point.lose_percent;
    }
    const std::string file = host_.samples + "/point-" + std::to_string(index) + ".u32";
    if (const auto saved = engine.samples.save(file); !saved) return saved;
    line["ticks_per_ns"] = ticks_per_ns();
    tools::print_json(line);
    return tools::finish_output();
  }

  // Counts appends that are acknowledged while every follower's process is stopped. They needed
  // only this processor and the adapters.
  Result<void> pause_followers() {
    if (frames_ != nullptr) {  // frames always need the followers' processors
      const auto status = log_->status().value();
      tools::print_json({{"persists_by", status.persists_by},
                         {"persistence", status.persistence},
                         {"fabric", status.fabric}});
      return tools::finish_output();
    }
    if (options_.fabric != FabricKind::verbs || followers_.empty()) return {};
    auto made = appender();
    if (!made) return tl::unexpected(made.error());
    Load load({64, 1, 1, Durability::persisted, options_.logs.front().ring_bytes}, inline_engine(),
              *log_, std::move(*made));
    for (const RemoteFollower& follower : followers_) {
      const auto paused =
          ask(follower.host, follower.port, {{"ask", "pause"}, {"ms", kPauseMs}}, host_.secret);
      if (!paused) return tl::unexpected(paused.error());
    }
    const uint64_t stopped = monotonic_ns() + kPauseLeadNs;
    while (monotonic_ns() < stopped) engine_->poll();
    // If the followers' pollers have to flush, no append is acknowledged while they are stopped.
    const auto status = log_->status().value();
    uint64_t appends = 0;
    if (status.persists_by != "target_flush") {
      const uint64_t began = monotonic_ns();
      const auto ran = load.run_for(kPauseMs * 1'000'000 / 3, nullptr);
      if (!ran) return ran;
      appends = load.appended();
      // The last append may have waited until the followers continued. It is not counted then.
      if (monotonic_ns() - began > kPauseMs * 1'000'000 / 2 && appends > 0) --appends;
    }
    tools::print_json({{"acknowledged_while_stopped", appends},
                       {"persists_by", status.persists_by},
                       {"persistence", status.persistence}});
    // Waits until the followers run again. If the run ended while they are stopped, it would leave
    // them behind.
    const uint64_t awake = monotonic_ns() + 2 * kPauseMs * 1'000'000;
    while (monotonic_ns() < awake) engine_->poll();
    return tools::finish_output();
  }

  const HostOptions& host_;
  std::vector<LeadPoint> points_;
  std::vector<RemoteFollower> followers_;
  EngineOptions options_;
  bool made_ = false;
  std::vector<threads::PollerSeat> seats_;  // the best one for this thread first
  threads::PollerSeat seat_;
  std::unique_ptr<Engine> engine_;
  Log* log_ = nullptr;
  std::unique_ptr<verbs::BareLoop> bare_;
  verbs::Method bare_method_ = verbs::Method::none;
  std::unique_ptr<BareFile> bare_file_;
  FrameLoop* frames_ = nullptr;
};

}  // namespace

int run_cluster_leader(const HostOptions& options) {
  const auto done = Lead(options)();
  return done ? 0 : static_cast<int>(tools::report(done.error(), true));
}

}  // namespace caisson::bench
