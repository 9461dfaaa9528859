// SPDX-License-Identifier: BSD-3-Clause
#include "bench/append/append_run.hpp"

#include <signal.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <fstream>

#include "bench/costs/scan_run.hpp"
#include "bench/harness/allocations.hpp"
#include "bench/harness/append_load.hpp"
#include "bench/harness/scratch_directory.hpp"
#include "bench/harness/ticks.hpp"
#include "tools/shared/files.hpp"

namespace caisson::bench {

namespace {

constexpr uint64_t kProgressNs = 100'000'000;  // appends between two looks at the laps
constexpr uint64_t kFloorSliceNs = 4'000'000;
constexpr double kFloorShare = 0.2;  // of `seconds`, each time that the floor is measured
constexpr uint64_t kWarmUpNs = 100'000'000;
constexpr uint32_t kLeadsLostMax = 4;
constexpr double kOverrunMax = 10;  // the laps may take this many times `seconds`
constexpr size_t kSamplesMax = 1u << 25;
constexpr size_t kFloorSamplesMax = 1u << 23;
constexpr uint64_t kStoppedAppendsMax = 100'000;
constexpr uint64_t kDeliveryTimeoutMs = 10'000;

class AppendMeasurement {
 public:
  AppendMeasurement(const AppendRunOptions& options,
                    const std::function<void(const std::string&)>& progress)
      : progress_(progress), directory_(options.directory, "caisson-bench") {
    result_.options = options;
  }

  Result<AppendRunResult> operator()() {
    Result<void> done = make_floor();
    if (done && options().default_poller) done = with_default_poller();
    if (done && options().pinned_pollers) {
      done = with_pinned_poller(Pollers::own_core, "engine-own-core.u32", result_.own_core_poller);
      if (done)
        done = with_pinned_poller(Pollers::named_core, "engine-named-core.u32",
                                  result_.named_core_poller);
    }
    if (done && options().inline_poller) done = with_inline_poller();
    if (done) done = finish_floor();
    if (!done) return tl::unexpected(done.error());
    return std::move(result_);
  }

 private:
  const AppendRunOptions& options() const { return result_.options; }
  uint64_t budget_ns() const { return static_cast<uint64_t>(options().seconds * 1e9); }

  Result<void> make_floor() {
    if (const auto made = directory_.make(); !made) return made;
    if (const auto made = tools::make_directories(options().samples); !made) return made;
    FloorOptions floor_options;
    floor_options.directory = directory_.path();
    floor_options.regions = options().replicas;
    floor_options.ring_bytes = options().ring_bytes;
    floor_options.payload_bytes = options().payload_bytes;
    floor_options.batch = options().inflight;
    floor_options.samples_max = kFloorSamplesMax;
    return Floor::create(floor_options).map([&](std::unique_ptr<Floor> floor) {
      floor_ = std::move(floor);
    });
  }

  // Runs on the core of an inline leader, while no replica runs.
  void measure_floor() {
    progress_("measuring the floor");
    if (!cores_.empty()) pin_this_thread({cores_.front()});
    const uint64_t until =
        monotonic_ns() + static_cast<uint64_t>(kFloorShare * static_cast<double>(budget_ns()));
    do {
      for (size_t i = 0; i < floor_->variants().size(); ++i) floor_->run(i, kFloorSliceNs);
    } while (monotonic_ns() < until);
    pin_this_thread(cores_);
  }

  // The default failure detector deposes a leader that a busy machine lets wait for 50 ms. The run
  // is then repeated, because the load appends only while this process leads.
  Result<void> with_default_poller() {
    measure_floor();
    for (;; ++result_.leads_lost) {
      Samples samples(kSamplesMax);
      if (const auto opened = open(Pollers::defaults); !opened) return opened;
      const Term term = cluster_->log().leadership().term;
      const auto run = measure(samples);
      const Leadership now = cluster_->log().leadership();
      close();
      if (now.is_self && now.term == term) {
        if (!run) return tl::unexpected(run.error());
        return keep(*run, samples, "engine-default.u32", result_.default_poller);
      }
      if (result_.leads_lost == kLeadsLostMax) {
        return fail(Code::not_leader,
                    "the leader with the default options lost its term in every run, because this "
                    "machine is too busy: stop other programs, or use --poller inline");
      }
    }
  }

  Result<void> with_pinned_poller(Pollers pollers, const char* file,
                                  std::optional<PollerRun>& kept) {
    Samples samples(kSamplesMax);
    const auto run = open(pollers).and_then([&] { return measure(samples); });
    close();
    return run.and_then([&](const PollerRun& ran) { return keep(ran, samples, file, kept); });
  }

  Result<void> with_inline_poller() {
    measure_floor();
    Samples samples(kSamplesMax);
    if (const auto opened = open(Pollers::inline_leader); !opened) return opened;
    result_.leader_core = cluster_->leader_core();
    result_.follower_cores = cluster_->follower_cores();
    const double cpu_before = cluster_->follower_cpu_seconds();
    const auto run = measure(samples);
    if (!run) return tl::unexpected(run.error());
    result_.follower_cpu_s = cluster_->follower_cpu_seconds() - cpu_before;
    Result<void> done = count_calls();
    if (done) done = stop_followers();
    if (done) done = time_verification();
    close();
    return done ? keep(*run, samples, "engine.u32", result_.inline_poller) : done;
  }

  Result<void> open(Pollers pollers) {
    progress_("starting " + std::to_string(options().replicas) + " replicas");
    auto cluster = BenchCluster::open({.directory = directory_.path() / "cluster",
                                       .replicas = options().replicas,
                                       .ring_bytes = options().ring_bytes,
                                       .pollers = pollers});
    if (!cluster) return tl::unexpected(cluster.error());
    cluster_ = std::move(*cluster);
    result_.persistence = engine::name(cluster_->layout().persistence);
    return {};
  }

  void close() {
    load_.reset();
    cluster_.reset();
    pin_this_thread(cores_);
  }

  // The result lacks the latencies. Sorting them takes so long that a leader would lose its term.
  Result<PollerRun> measure(Samples& samples) {
    auto appender = cluster_->log().appender();
    if (!appender) return tl::unexpected(appender.error());
    const LoadOptions load_options{options().payload_bytes, options().inflight, options().batch,
                                   options().durability, options().ring_bytes};
    load_ = std::make_unique<Load>(load_options, cluster_->inline_engine(), cluster_->log(),
                                   std::move(*appender));
    progress_("warming up");
    PollerRun run;
    Result<void> done = load_->run_for(kWarmUpNs, nullptr);
    if (done) done = append(samples, run);
    if (done) done = ask_followers(run);
    run.stalls = load_->stalls();
    run.term = load_->term();
    return done.map([&] { return run; });
  }

  Result<void> append(Samples& samples, PollerRun& run) {
    const std::string title = cluster_->inline_engine() != nullptr ? "inline"
                              : cluster_->leader_core() >= 0       ? "pinned"
                                                                   : "default";
    const uint64_t before = load_->appended();
    const uint64_t start = monotonic_ns();
    const auto more = [&] {
      run.laps = static_cast<double>((load_->appended() - before) * load_->entry_bytes()) /
                 static_cast<double>(options().ring_bytes);
      const uint64_t passed = monotonic_ns() - start;
      progress_("appending with the " + title +
                " poller: " + std::to_string(passed / 1'000'000'000) + " s, " +
                std::to_string(static_cast<uint64_t>(run.laps)) + " laps");
      if (passed >= budget_ns() && run.laps >= static_cast<double>(options().laps_min))
        return false;
      return static_cast<double>(passed) < kOverrunMax * static_cast<double>(budget_ns());
    };
    return load_->run_verified(kProgressNs, &samples, more).map([&](const VerifiedRate& rate) {
      run.rate = rate;
    });
  }

  // Compares the entries that followers have validated and delivered with the acknowledged ones.
  Result<void> ask_followers(PollerRun& run) {
    progress_("asking the followers");
    const auto delivered = cluster_->await_delivery(load_->last(), kDeliveryTimeoutMs);
    if (!delivered) return tl::unexpected(delivered.error());
    run.all_verified = *delivered >= load_->last();
    const uint64_t missing = run.all_verified ? 0 : load_->last() - *delivered;
    run.verified_entries = load_->appended() - std::min(load_->appended(), missing);
    return {};
  }

  Result<void> keep(const PollerRun& run, const Samples& samples, const char* file,
                    std::optional<PollerRun>& kept) const {
    kept = run;
    kept->latency = samples.percentiles();
    return samples.save(options().samples / file);
  }

  Result<void> count_calls() {
    progress_("counting system calls and allocations");
    const auto counter = SystemCallCounter::start();
    result_.system_calls_how =
        counter ? "ptrace of every thread over a phase of its own, as strace -f does"
                : "not measured: " + counter.error().message;
    // Wakes the followers, which are asleep by now, before the count begins. Each wake-up takes a
    // system call.
    if (const auto warm = load_->run_for(kWarmUpNs, nullptr); !warm) return warm;
    const uint64_t appended = load_->appended();
    const uint64_t allocations = allocations_of_this_thread();
    if (counter) (*counter)->begin();
    const auto done = load_->run_count(options().counted_appends, nullptr);
    const uint64_t allocated = allocations_of_this_thread() - allocations;
    Result<SystemCallCounts> counts = fail(Code::unsupported, "");
    if (counter) counts = (*counter)->end();
    if (!done) return done;
    result_.counted = load_->appended() - appended;
    const auto per_append = [&](uint64_t n) {
      return static_cast<double>(n) / static_cast<double>(result_.counted);
    };
    if (counts) {
      result_.system_calls_per_append = per_append(counts->calling_thread);
      result_.system_calls_by_thread = counts->by_thread;
    }
    if (allocations_counted()) result_.allocations_per_append = per_append(allocated);
    return {};
  }

  // Appends are still acknowledged while every follower is stopped, because the followers'
  // processors have no part in them.
  Result<void> stop_followers() {
    progress_("appending with the followers stopped");
    const auto settled = cluster_->await_delivery(load_->last(), kDeliveryTimeoutMs);
    if (!settled) return tl::unexpected(settled.error());
    const uint64_t room = options().ring_bytes / 8 / load_->entry_bytes();
    const uint64_t appends = std::clamp<uint64_t>(room, 1, kStoppedAppendsMax);
    cluster_->signal_followers(SIGSTOP);
    const double cpu_before = cluster_->follower_cpu_seconds();
    const uint64_t appended = load_->appended();
    const auto done = load_->run_count(appends, nullptr);
    result_.acknowledged_while_stopped = load_->appended() - appended;
    result_.follower_cpu_while_stopped_s = cluster_->follower_cpu_seconds() - cpu_before;
    cluster_->signal_followers(SIGCONT);
    return done;
  }

  Result<void> time_verification() {
    if (options().batch == 1) return {};
    progress_("verifying entries on one core");
    ScanRunOptions scan;
    scan.directory = directory_.path();
    scan.ring_bytes = std::min(options().ring_bytes, scan.ring_bytes);
    scan.payload_bytes = options().payload_bytes;
    return run_scan(scan).map([&](const ScanRunResult& scanned) {
      result_.verified_per_s = scanned.scan_bytes_per_s / static_cast<double>(load_->entry_bytes());
    });
  }

  Result<void> finish_floor() {
    measure_floor();
    for (const FloorVariant& variant : floor_->variants()) {
      const auto saved =
          variant.samples.save(options().samples / ("floor-" + variant.name + ".u32"));
      if (!saved) return saved;
    }
    result_.floor_latency =
        static_cast<size_t>(&floor_->lowest_latency() - floor_->variants().data());
    result_.floor_rate = static_cast<size_t>(&floor_->highest_rate() - floor_->variants().data());
    result_.floor = floor_->variants();
    return {};
  }

  const std::function<void(const std::string&)>& progress_;
  const std::vector<int> cores_ = usable_cores();
  ScratchDirectory directory_;  // outlives the processes that use it
  AppendRunResult result_;
  std::unique_ptr<BenchCluster> cluster_;
  std::unique_ptr<Floor> floor_;
  std::unique_ptr<Load> load_;
};

}  // namespace

Result<AppendRunResult> run_append(const AppendRunOptions& options,
                                   const std::function<void(const std::string&)>& progress) {
  return AppendMeasurement(options, progress)();
}

}  // namespace caisson::bench
