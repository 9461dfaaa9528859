// SPDX-License-Identifier: BSD-3-Clause
#include "bench/append/tcp_run.hpp"

#include <malloc.h>
#include <unistd.h>

#include <algorithm>
#include <cmath>
#include <memory>
#include <thread>

#include "bench/append/append_run.hpp"
#include "bench/baselines/tcp_floor.hpp"
#include "bench/harness/append_load.hpp"
#include "bench/harness/bench_cluster.hpp"
#include "bench/harness/resident_memory.hpp"
#include "bench/harness/scratch_directory.hpp"
#include "core/config/config.hpp"
#include "pmem/region_place.hpp"

namespace caisson::bench {

namespace {

// The speed of a disk changes within seconds, so the log and its floor take turns of this length.
constexpr double kTurnSeconds = 1;
constexpr uint64_t kTcpWarmUpNs = 200'000'000;
constexpr size_t kTcpSamplesMax = size_t{1} << 22;
constexpr uint64_t kTcpDeliveryMs = 10'000;
constexpr double kLoneTurnSeconds = 5;  // archives catch up between two turns
constexpr uint64_t kTcpTrimsPerLap = 4;

Result<uint64_t> resident_bytes_of(pid_t process) {
  return tools::read_text("/proc/" + std::to_string(process) + "/smaps")
      .map([](const std::string& smaps) { return resident_beyond_rings(smaps); });
}

TcpRowFloor best_of(const std::vector<BareTurns>& ways, const TcpLoad& load, uint64_t entry_bytes) {
  const BareTurns& fastest = *std::ranges::max_element(ways, {}, &BareTurns::bytes_per_s);
  TcpRowFloor floor{std::string(describe(fastest.way)), std::nullopt,
                    fastest.bytes_per_s() / static_cast<double>(entry_bytes)};
  if (load.inflight > 1) return floor;
  for (const BareTurns& turns : ways) {
    const Percentiles latency = turns.latency.percentiles();
    if (floor.latency && floor.latency->p50_ns <= latency.p50_ns) continue;
    floor.latency = latency;
    floor.what = describe(turns.way);
  }
  return floor;
}

class TcpMeasurement {
 public:
  TcpMeasurement(const TcpRunOptions& options,
                 const std::function<void(const std::string&)>& progress)
      : options_(options), progress_(progress), directory_(options.directory, "caisson-tcp") {
    result_.options = options;
  }

  Result<TcpRunResult> operator()() {
    Result<void> done = open();
    for (const TcpLoad& load : options_.loads) {
      if (done) done = measure(load);
    }
    if (done) done = note_memory();
    return done.map([&] { return result_; });
  }

 private:
  Result<void> open() {
    const Media media{true, options_.persistence};
    Result<void> done = directory_.make();
    if (done && media.on_disks()) done = pmem::expect_local_disk(options_.directory);
    if (done && media.on_disks() && options_.floor) {
      progress_("writing the files of the floor");
      done = floor_->use_disk(directory_.path(), options_.ring_bytes);
    }
    if (!done) return done;
    progress_("starting 3 replicas");
    auto cluster =
        BenchCluster::open({.directory = directory_.path() / "cluster",
                            .ring_bytes = options_.ring_bytes,
                            .pollers = Pollers::defaults,
                            .media = media,
                            .tls = !options_.plain,
                            .archives = options_.archives() ? directory_.path() / "archives" : "",
                            .logs = options_.logs});
    if (!cluster) return tl::unexpected(cluster.error());
    cluster_ = std::move(*cluster);
    done = engine::load_config(cluster_->layout().configuration(ReplicaId{1}))
               .and_then([&](const EngineOptions& node) { return floor_->use_tls(node.tls); });
    if (!done) return done;
    return cluster_->log().status().map([&](const monitoring::LogStatus& status) {
      term_ = status.term;
      view_ = status.view;
    });
  }

  Result<void> measure(const TcpLoad& wanted) {
    auto appender = cluster_->log().appender();
    if (!appender) return judged(tl::unexpected(appender.error()));
    Load load({.payload_bytes = wanted.payload_bytes,
               .inflight = wanted.inflight,
               .batch = wanted.batch,
               .ring_bytes = options_.ring_bytes,
               .trims = false},
              nullptr, cluster_->log(), std::move(*appender));
    std::jthread trimmer;
    if (!options_.archives())
      trimmer = std::jthread(
          [&](const std::stop_token& stop) { keep_trimming(stop, load.entry_bytes()); });
    std::vector<BareTurns> ways;
    if (options_.floor) ways = floor_->ways_for(load.entry_bytes(), wanted.inflight);
    Samples samples(kTcpSamplesMax);
    TcpRow row{wanted, {}, {}, 0, {}};
    const double turn_s = options_.floor ? kTurnSeconds : kLoneTurnSeconds;
    const auto turns = static_cast<uint64_t>(std::ceil(options_.seconds / turn_s));
    const uint64_t turn_ns = static_cast<uint64_t>(options_.seconds * 1e9) / turns;
    Result<void> done =
        load.run_verified(std::min(turn_ns, kTcpWarmUpNs), nullptr).map([](const auto&) {});
    for (uint64_t turn = 1; done && turn <= turns; ++turn) {
      progress_(std::to_string(wanted.payload_bytes) + " B, " + std::to_string(wanted.inflight) +
                " outstanding: turn " + std::to_string(turn) + " of " + std::to_string(turns));
      for (BareTurns& way : ways) {
        if (done) done = floor_->run(way, turn_ns / ways.size());
      }
      if (done) done = append(load, turn_ns, samples, row.rate);
      if (done && options_.archives()) done = empty_ring(load.last());  // or the disk would fill
    }
    trimmer = {};
    if (done) done = await_followers(load.last());
    if (done) done = empty_ring(load.last());
    if (const auto sound = judged(done); !sound) return sound;
    row.latency = samples.percentiles();
    row.stalls = load.stalls();
    if (!ways.empty()) row.floor = best_of(ways, wanted, load.entry_bytes());
    result_.rows.push_back(std::move(row));
    return {};
  }

  // On a thread of its own, because a trim waits for flushes, and the floor's load makes no pause.
  void keep_trimming(const std::stop_token& stop, uint64_t entry_bytes) {
    Log& log = cluster_->log();
    while (!stop.stop_requested()) {
      const uint64_t used_bytes = (log.tail() - log.marks().trimmed) * entry_bytes;
      const bool due = used_bytes >= options_.ring_bytes / kTcpTrimsPerLap;
      if (due) (void)log.trim(log.trimmable());  // else the next one covers it
      std::this_thread::sleep_for(std::chrono::milliseconds(due ? 1 : 10));
    }
  }

  static Result<void> append(Load& load, uint64_t run_ns, Samples& samples, VerifiedRate& sum) {
    return load.run_verified(run_ns, &samples).map([&](const VerifiedRate& rate) {
      sum.entries += rate.entries;
      sum.seconds += rate.seconds;
    });
  }

  Result<void> await_followers(Position last) {
    return cluster_->await_delivery(last, kTcpDeliveryMs)
        .and_then([&](Position delivered) -> Result<void> {
          if (delivered >= last) return {};
          return fail(Code::no_quorum, "a follower has not delivered all entries within 10 s");
        });
  }

  // The next load takes all entries to be as long as its own.
  Result<void> empty_ring(Position last) {
    await_trimmable(cluster_->log(), last);
    const Code code = cluster_->log().trim(cluster_->log().trimmable());
    if (code == Code::ok) return {};
    return fail(code, "the trim after a load ended with '" + std::string(name(code)) + "'");
  }

  // Figures count only for one term with three voters. The loss of either explains other errors.
  Result<void> judged(const Result<void>& done) {
    const auto status = cluster_->log().status();
    if (!status) return tl::unexpected(status.error());
    const std::string cure =
        " during the run: stop other programs that use the processors or the "
        "disk, and run it again";
    if (!status->leads || status->term != term_)
      return fail(Code::not_leader, "the leader lost its term" + cure);
    if (status->view != view_) return fail(Code::no_quorum, "a follower lost its vote" + cure);
    return done;
  }

  Result<void> note_memory() {
    floor_.reset();
    malloc_trim(0);  // the samples and buffers of the benchmark have been freed
    for (const tools::ProcessId& follower : cluster_->followers()) {
      const auto bytes = resident_bytes_of(follower.pid);
      if (!bytes) return tl::unexpected(bytes.error());
      result_.follower_resident_bytes.push_back(*bytes);
    }
    return resident_bytes_of(getpid()).map(
        [&](uint64_t bytes) { result_.leader_resident_bytes = bytes; });
  }

  const TcpRunOptions& options_;
  const std::function<void(const std::string&)>& progress_;
  ScratchDirectory directory_;  // outlives the processes that use it
  std::optional<TcpFloor> floor_{std::in_place};
  std::unique_ptr<BenchCluster> cluster_;
  Term term_;
  View view_;
  TcpRunResult result_;
};

nlohmann::ordered_json row_json(const TcpRow& row) {
  const auto payload_bytes = static_cast<double>(row.load.payload_bytes);
  nlohmann::ordered_json all{{"size_bytes", row.load.payload_bytes},
                             {"inflight", row.load.inflight},
                             {"batch", row.load.batch}};
  all.update(latency_json(row.latency));
  all.update({{"samples", row.latency.count},
              {"appends", row.rate.entries},
              {"measured_s", row.rate.seconds},
              {"appends_per_s", row.rate.per_s()},
              {"goodput_bytes_per_s", row.rate.per_s() * payload_bytes},
              {"stalls", row.stalls}});
  if (!row.floor) return all;
  all["floor"] = {{"what", row.floor->what}, {"appends_per_s", row.floor->appends_per_s}};
  all["ratio_rate"] = row.rate.per_s() / row.floor->appends_per_s;
  if (!row.floor->latency) return all;
  all["floor"].update(latency_json(*row.floor->latency));
  all["ratio_p50"] = row.latency.p50_ns / row.floor->latency->p50_ns;
  all["ratio_p99"] = row.latency.p99_ns / row.floor->latency->p99_ns;
  return all;
}

}  // namespace

Result<TcpRunResult> run_tcp(const TcpRunOptions& options,
                             const std::function<void(const std::string&)>& progress) {
  return TcpMeasurement(options, progress)();
}

nlohmann::ordered_json to_json(const TcpRunResult& result) {
  nlohmann::ordered_json rows = nlohmann::ordered_json::array();
  for (const TcpRow& row : result.rows) rows.push_back(row_json(row));
  return {{"ok", true},
          {"benchmark", "tcp"},
          {"persistence", engine::name(result.options.persistence)},
          {"tls", !result.options.plain},
          {"archive", result.options.archives()},
          {"logs", result.options.logs},
          {"ring_bytes", result.options.ring_bytes},
          {"seconds", result.options.seconds},
          {"cpu", processor_name()},
          {"rows", rows},
          {"leader_resident_bytes", result.leader_resident_bytes},
          {"follower_resident_bytes", result.follower_resident_bytes}};
}

}  // namespace caisson::bench
