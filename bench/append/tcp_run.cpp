// SPDX-License-Identifier: BSD-3-Clause
#include "bench/append/tcp_run.hpp"

#include <malloc.h>
#include <unistd.h>

#include <algorithm>
#include <cmath>
#include <memory>
#include <thread>

#include "bench/baselines/tcp_floor.hpp"
#include "bench/harness/own_leader.hpp"
#include "bench/harness/resident_memory.hpp"
#include "bench/harness/scratch_directory.hpp"
#include "bench/harness/timing.hpp"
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

// The best figures of all ways that bound a load. It has latencies only with one append
// outstanding.
Json best_of(const std::vector<BareTurns>& ways, const TcpLoad& load, uint64_t entry_bytes) {
  const BareTurns& fastest = *std::ranges::max_element(ways, {}, &BareTurns::bytes_per_s);
  Json floor{{"what", describe(fastest.way)},
             {"appends_per_s", fastest.bytes_per_s() / static_cast<double>(entry_bytes)}};
  if (load.inflight > 1) return floor;
  const BareTurns& quickest = *std::ranges::min_element(
      ways, {}, [](const BareTurns& way) { return way.latency.percentiles().p50_ns; });
  floor["what"] = describe(quickest.way);
  floor.update(latency_json(quickest.latency.percentiles()));
  return floor;
}

Json tcp_row(const TcpLoad& load, const Percentiles& latency, const VerifiedRate& rate,
             uint64_t stalls, const Json& floor) {
  Json row{{"size_bytes", load.payload_bytes}, {"inflight", load.inflight}, {"batch", load.batch}};
  row.update(latency_json(latency, {"samples"}));
  row.update({{"appends", rate.entries},
              {"measured_s", rate.seconds},
              {"appends_per_s", rate.per_s()},
              {"goodput_bytes_per_s", rate.per_s() * static_cast<double>(load.payload_bytes)},
              {"stalls", stalls}});
  if (floor.is_null()) return row;
  row["floor"] = floor;
  row["ratio_rate"] = ratio_of(rate.per_s(), floor.at("appends_per_s"));
  if (!floor.contains("p50_ns")) return row;
  row["ratio_p50"] = ratio_of(latency.p50_ns, floor.at("p50_ns"));
  row["ratio_p99"] = ratio_of(latency.p99_ns, floor.at("p99_ns"));
  return row;
}

class TcpMeasurement {
 public:
  TcpMeasurement(const TcpRunOptions& options, const ShowProgress& progress)
      : options_(options), progress_(progress), directory_(options.directory, "caisson-tcp") {}

  Result<Json> operator()() {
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
    auto leader = OwnLeader::open({.directory = directory_.path(),
                                   .name = "cluster",
                                   .logs = numbered_logs(options_.logs),
                                   .ring_bytes = options_.ring_bytes,
                                   .media = media,
                                   .tls = !options_.plain,
                                   .archive = options_.archives()},
                                  Pollers::defaults);
    if (!leader) return tl::unexpected(leader.error());
    leader_ = std::move(*leader);
    done = config::load_config(leader_->layout().configuration(ReplicaId{1}))
               .and_then([&](const EngineOptions& node) { return floor_->use_tls(node.tls); });
    if (!done) return done;
    return leader_->log().status().map([&](const monitoring::LogStatus& status) {
      term_ = status.term;
      view_ = status.view;
    });
  }

  Result<void> measure(const TcpLoad& wanted) {
    auto opened = leader_->load({.payload_bytes = wanted.payload_bytes,
                                 .inflight = wanted.inflight,
                                 .batch = wanted.batch,
                                 .trims = false});
    if (!opened) return judged(tl::unexpected(opened.error()));
    Load& load = *opened;
    std::jthread trimmer;
    if (!options_.archives())
      trimmer = std::jthread(
          [&](const std::stop_token& stop) { keep_trimming(stop, load.entry_bytes()); });
    std::vector<BareTurns> ways;
    if (options_.floor) ways = floor_->ways_for(load.entry_bytes(), wanted.inflight);
    Samples samples(kTcpSamplesMax);
    VerifiedRate rate;
    const double turn_s = options_.floor ? kTurnSeconds : kLoneTurnSeconds;
    const auto turns = static_cast<uint64_t>(std::ceil(options_.seconds / turn_s));
    const uint64_t turn_ns = ns_of(options_.seconds) / turns;
    Result<void> done =
        load.run_verified(std::min(turn_ns, kTcpWarmUpNs), nullptr).map([](const auto&) {});
    for (uint64_t turn = 1; done && turn <= turns; ++turn) {
      progress_(std::to_string(wanted.payload_bytes) + " B, " + std::to_string(wanted.inflight) +
                " outstanding: turn " + std::to_string(turn) + " of " + std::to_string(turns));
      for (BareTurns& way : ways) {
        if (done) done = floor_->run(way, turn_ns / ways.size());
      }
      if (done) done = append(load, turn_ns, samples, rate);
      if (done && options_.archives()) done = empty_ring(load.last());  // or the disk would fill
    }
    trimmer = {};
    if (done) done = await_followers(load.last());
    if (done) done = empty_ring(load.last());
    if (const auto sound = judged(done); !sound) return sound;
    const Json floor = ways.empty() ? Json() : best_of(ways, wanted, load.entry_bytes());
    result_["rows"].push_back(tcp_row(wanted, samples.percentiles(), rate, load.stalls(), floor));
    return {};
  }

  // On a thread of its own, because a trim waits for flushes, and the floor's load makes no pause.
  void keep_trimming(const std::stop_token& stop, uint64_t entry_bytes) {
    Log& log = leader_->log();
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
    return leader_->await_delivery(last, kTcpDeliveryMs)
        .and_then([&](Position delivered) -> Result<void> {
          if (delivered >= last) return {};
          return fail(Code::no_quorum, "a follower has not delivered all entries within 10 s");
        });
  }

  // The next load takes all entries to be as long as its own.
  Result<void> empty_ring(Position last) {
    await_trimmable(leader_->log(), last);
    const Code code = leader_->log().trim(leader_->log().trimmable());
    if (code == Code::ok) return {};
    return fail(code, "the trim after a load ended with '" + std::string(name(code)) + "'");
  }

  // Figures count only for one term with three voters. The loss of either explains other errors.
  Result<void> judged(const Result<void>& done) {
    const auto status = leader_->log().status();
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
    for (const tools::ProcessId& follower : leader_->followers()) {
      const auto bytes = resident_bytes_of(follower.pid);
      if (!bytes) return tl::unexpected(bytes.error());
      result_["follower_resident_bytes"].push_back(*bytes);
    }
    return resident_bytes_of(getpid()).map(
        [&](uint64_t bytes) { result_["leader_resident_bytes"] = bytes; });
  }

  const TcpRunOptions& options_;
  const ShowProgress& progress_;
  ScratchDirectory directory_;  // outlives the processes that use it
  std::optional<TcpFloor> floor_{std::in_place};
  std::unique_ptr<OwnLeader> leader_;
  Term term_;
  View view_;
  Json result_{{"ok", true},
               {"benchmark", "tcp"},
               {"persistence", config::name(options_.persistence)},
               {"tls", !options_.plain},
               {"archive", options_.archives()},
               {"logs", options_.logs},
               {"ring_bytes", options_.ring_bytes},
               {"seconds", options_.seconds},
               {"cpu", processor_name()}};
};

}  // namespace

Result<Json> run_tcp(const TcpRunOptions& options, const ShowProgress& progress) {
  return TcpMeasurement(options, progress)();
}

std::string tcp_text(const Json& result) {
  const Json& rows = result.at("rows");
  std::string text =
      result.at("tls") ? "3 replicas over TCP with TLS" : "3 replicas over TCP without TLS";
  text += filled(result, ", persistence {persistence}, ring {ring_bytes}");
  text += result.at("archive") ? ", archives\n" : "\n";
  text += text_table(rows, {{"entry", "{size_bytes}"},
                            {"outstanding", "{inflight}"},
                            {"batch", "{batch}"},
                            {"p50", "{p50_ns}"},
                            {"p99", "{p99_ns}"},
                            {"appends/s", "{appends_per_s}"},
                            {"goodput", "{goodput_bytes_per_s}"}});
  if (rows.front().contains("floor")) {
    text += "the floor of each load, and caisson's figures divided by it\n";
    text += text_table(rows, {{"p50", "{floor.p50_ns}"},
                              {"ratio", "{ratio_p50}"},
                              {"p99", "{floor.p99_ns}"},
                              {"ratio", "{ratio_p99}"},
                              {"appends/s", "{floor.appends_per_s}"},
                              {"ratio", "{ratio_rate %}"},
                              {"", "{floor.what}", true}});
  }
  return text + filled(result,
                       "resident beyond the ring: the leader with this benchmark "
                       "{leader_resident_bytes}; the followers {follower_resident_bytes}\n");
}

}  // namespace caisson::bench
