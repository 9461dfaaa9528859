// SPDX-License-Identifier: BSD-3-Clause
#include "bench/append/append_run.hpp"

#include <signal.h>

#include <algorithm>
#include <optional>

#include "base/text.hpp"
#include "bench/baselines/floor.hpp"
#include "bench/costs/scan_run.hpp"
#include "bench/harness/allocations.hpp"
#include "bench/harness/own_leader.hpp"
#include "bench/harness/scratch_directory.hpp"
#include "bench/harness/system_calls.hpp"
#include "bench/harness/timing.hpp"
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

Json floor_json(const Floor& floor, const AppendRunOptions& options) {
  const auto goodput = [&](const FloorVariant& variant) {
    return variant.entries_per_s() * static_cast<double>(options.payload_bytes);
  };
  Json variants = Json::array();
  for (const FloorVariant& variant : floor.variants()) {
    Json& row = variants.emplace_back(Json{{"name", variant.name}});
    row.update(
        latency_json(variant.samples.percentiles(), {"min_ns", "p90_ns", "p999_ns", "samples"}));
    row.update({{"appends_per_s", variant.entries_per_s()}, {"bytes_per_s", goodput(variant)}});
  }
  const FloorVariant& quickest = floor.lowest_latency();
  const FloorVariant& fastest = floor.highest_rate();
  const Percentiles latency = quickest.samples.percentiles();
  return {{"p50_ns", latency.p50_ns},
          {"p99_ns", latency.p99_ns},
          {"bytes_per_s", goodput(fastest)},
          {"appends_per_s", fastest.entries_per_s()},
          {"what",
           formatted("payload and 64 bytes of header, rounded to 64, stored into {} mapped files "
                     "of {} bytes, {} entries and one store fence an operation; p50 and p99 of the "
                     "variant with the lowest median ({}), rates of the fastest ({})",
                     options.replicas, options.ring_bytes, options.inflight, quickest.name,
                     fastest.name)},
          {"latency_variant", quickest.name},
          {"rate_variant", fastest.name},
          {"variants", variants}};
}

class AppendMeasurement {
 public:
  AppendMeasurement(const AppendRunOptions& options, const ShowProgress& progress)
      : options_(options), progress_(progress), directory_(options.directory, "caisson-bench") {}

  Result<Json> operator()() {
    Result<void> done = make_floor();
    if (done && options_.default_poller) done = with_default_poller();
    if (done && options_.pinned_pollers)
      done = with_pinned_poller(Pollers::own_core, "engine-own-core.u32", "own_core_poller");
    if (done && options_.pinned_pollers)
      done = with_pinned_poller(Pollers::named_core, "engine-named-core.u32", "named_core_poller");
    if (done && options_.inline_poller) done = with_inline_poller();
    if (done) done = finish_floor();
    return done.map([&] { return result_; });
  }

 private:
  uint64_t budget_ns() const { return ns_of(options_.seconds); }

  Result<void> make_floor() {
    if (const auto made = directory_.make(); !made) return made;
    if (const auto made = tools::make_directories(options_.samples); !made) return made;
    FloorOptions floor_options;
    floor_options.directory = directory_.path();
    floor_options.regions = options_.replicas;
    floor_options.ring_bytes = options_.ring_bytes;
    floor_options.payload_bytes = options_.payload_bytes;
    floor_options.batch = options_.inflight;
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
    for (uint32_t leads_lost = 0;; ++leads_lost) {
      Samples samples(kSamplesMax);
      if (const auto opened = open(Pollers::defaults); !opened) return opened;
      const Term term = leader_->log().leadership().term;
      auto run = measure(samples);
      const Leadership now = leader_->log().leadership();
      close();
      if (now.is_self && now.term == term) {
        if (!run) return tl::unexpected(run.error());
        (*run)["leads_lost"] = leads_lost;
        return keep(*run, samples, "engine-default.u32", result_["default_poller"]);
      }
      if (leads_lost == kLeadsLostMax) {
        return fail(Code::not_leader,
                    "the leader with the default options lost its term in every run, because this "
                    "machine is too busy: stop other programs, or use --poller inline");
      }
    }
  }

  Result<void> with_pinned_poller(Pollers pollers, const char* file, const char* field) {
    Samples samples(kSamplesMax);
    const auto run = open(pollers).and_then([&] { return measure(samples); });
    close();
    return run.and_then([&](const Json& ran) { return keep(ran, samples, file, result_[field]); });
  }

  Result<void> with_inline_poller() {
    measure_floor();
    Samples samples(kSamplesMax);
    if (const auto opened = open(Pollers::inline_leader); !opened) return opened;
    result_["leader_core"] = leader_->leader_core();
    result_["follower_cores"] = leader_->follower_cores();
    const double cpu_before = leader_->follower_cpu_seconds();
    const auto run = measure(samples);
    if (!run) return tl::unexpected(run.error());
    const double follower_cpu_s = leader_->follower_cpu_seconds() - cpu_before;
    Result<void> done = count_calls();
    if (done) done = stop_followers(follower_cpu_s);
    if (done) done = time_verification();
    close();
    return done ? keep(*run, samples, "engine.u32", result_) : done;
  }

  Result<void> open(Pollers pollers) {
    progress_("starting " + std::to_string(options_.replicas) + " replicas");
    auto leader = OwnLeader::open({.directory = directory_.path(),
                                   .name = "cluster",
                                   .replicas = options_.replicas,
                                   .ring_bytes = options_.ring_bytes},
                                  pollers);
    if (!leader) return tl::unexpected(leader.error());
    leader_ = std::move(*leader);
    result_["persistence"] = config::name(leader_->layout().persistence);
    return {};
  }

  void close() {
    load_.reset();
    leader_.reset();
  }

  // The result lacks the latencies. Sorting them takes so long that a leader would lose its term.
  Result<Json> measure(Samples& samples) {
    auto load = leader_->load(
        {options_.payload_bytes, options_.inflight, options_.batch, options_.durability});
    if (!load) return tl::unexpected(load.error());
    load_.emplace(std::move(*load));
    progress_("warming up");
    Json run;
    Result<void> done = load_->run_for(kWarmUpNs, nullptr);
    if (done) done = append(samples, run);
    if (done) done = ask_followers(run);
    run["stalls"] = load_->stalls();
    run["term"] = load_->term().value;
    return done.map([&] { return run; });
  }

  Result<void> append(Samples& samples, Json& run) {
    const std::string title = leader_->inline_engine() != nullptr ? "inline"
                              : leader_->leader_core() >= 0       ? "pinned"
                                                                  : "default";
    const uint64_t before = load_->appended();
    const uint64_t start = monotonic_ns();
    double laps = 0;
    const auto more = [&] {
      laps = static_cast<double>((load_->appended() - before) * load_->entry_bytes()) /
             static_cast<double>(options_.ring_bytes);
      const uint64_t passed = monotonic_ns() - start;
      progress_("appending with the " + title +
                " poller: " + std::to_string(passed / 1'000'000'000) + " s, " +
                std::to_string(static_cast<uint64_t>(laps)) + " laps");
      if (passed >= budget_ns() && laps >= static_cast<double>(options_.laps_min)) return false;
      return static_cast<double>(passed) < kOverrunMax * static_cast<double>(budget_ns());
    };
    return load_->run_verified(kProgressNs, &samples, more).map([&](const VerifiedRate& rate) {
      run = {{"appends", rate.entries},
             {"measured_s", rate.seconds},
             {"appends_per_s", rate.per_s()},
             {"goodput_bytes_per_s", rate.per_s() * static_cast<double>(options_.payload_bytes)},
             {"laps", laps}};
    });
  }

  // Compares the entries that followers have validated and delivered with the acknowledged ones.
  Result<void> ask_followers(Json& run) {
    progress_("asking the followers");
    const auto delivered = leader_->await_delivery(load_->last(), kDeliveryTimeoutMs);
    if (!delivered) return tl::unexpected(delivered.error());
    const uint64_t missing = load_->last() - std::min(*delivered, load_->last());
    run["verified_entries"] = load_->appended() - std::min(load_->appended(), missing);
    run["all_verified"] = missing == 0;
    return {};
  }

  Result<void> keep(const Json& run, const Samples& samples, const char* file, Json& kept) const {
    kept.update(latency_json(samples.percentiles(), {"p90_ns", "p999_ns", "min_ns", "samples"}));
    kept.update(run);
    return samples.save(options_.samples / file);
  }

  Result<void> count_calls() {
    progress_("counting system calls and allocations");
    const auto counter = SystemCallCounter::start();
    result_["syscalls_how"] =
        counter ? "ptrace of every thread over a phase of its own, as strace -f does"
                : "not measured: " + counter.error().message;
    // Wakes the followers, which are asleep by now, before the count begins. Each wake-up takes a
    // system call.
    if (const auto warm = load_->run_for(kWarmUpNs, nullptr); !warm) return warm;
    const uint64_t appended = load_->appended();
    const uint64_t allocations = allocations_of_this_thread();
    if (counter) (*counter)->begin();
    const auto done = load_->run_count(options_.counted_appends, nullptr);
    const uint64_t allocated = allocations_of_this_thread() - allocations;
    Result<SystemCallCounts> counts = fail(Code::unsupported, "");
    if (counter) counts = (*counter)->end();
    if (!done) return done;
    const uint64_t counted = load_->appended() - appended;
    const auto per_append = [&](uint64_t n) {
      return Json(static_cast<double>(n) / static_cast<double>(counted));
    };
    result_["counted_appends"] = counted;
    result_["syscalls_per_append"] = counts ? per_append(counts->calling_thread) : Json();
    result_["syscalls_by_thread"] = counts ? counts->by_thread : Json();
    result_["allocations_per_append"] = allocations_counted() ? per_append(allocated) : Json();
    return {};
  }

  // Appends are still acknowledged while every follower is stopped, because the followers'
  // processors have no part in them.
  Result<void> stop_followers(double cpu_in_timed_run_s) {
    progress_("appending with the followers stopped");
    const auto settled = leader_->await_delivery(load_->last(), kDeliveryTimeoutMs);
    if (!settled) return tl::unexpected(settled.error());
    const uint64_t room = options_.ring_bytes / 8 / load_->entry_bytes();
    const uint64_t appends = std::clamp<uint64_t>(room, 1, kStoppedAppendsMax);
    leader_->signal_followers(SIGSTOP);
    const double cpu_before = leader_->follower_cpu_seconds();
    const uint64_t appended = load_->appended();
    const auto done = load_->run_count(appends, nullptr);
    const uint64_t acknowledged = load_->appended() - appended;
    const double cpu_s = leader_->follower_cpu_seconds() - cpu_before;
    leader_->signal_followers(SIGCONT);
    result_["follower_cpu"] = cpu_s;
    result_["follower_cpu_detail"] = {
        {"acknowledged_while_stopped", acknowledged},
        {"cpu_seconds_while_stopped", cpu_s},
        {"cpu_ns_per_append_on_acknowledgement_path",
         ratio_of(cpu_s * 1e9, static_cast<double>(acknowledged))},
        {"cpu_seconds_validating_and_delivering", cpu_in_timed_run_s},
        {"how",
         "every follower stopped by SIGSTOP, appends acknowledged all the same; processor time "
         "from /proc/PID/stat"}};
    return done;
  }

  Result<void> time_verification() {
    result_.update({{"verified_per_s", nullptr}, {"ratio_attainable", nullptr}});
    if (options_.batch == 1) return {};
    ScanRunOptions scan;
    scan.directory = directory_.path();
    scan.ring_bytes = std::min(options_.ring_bytes, scan.ring_bytes);
    scan.payload_bytes = options_.payload_bytes;
    return run_scan(scan, progress_).map([&](const Json& scanned) {
      result_["verified_per_s"] = scanned.at("scan_entries_per_s");
    });
  }

  Result<void> finish_floor() {
    measure_floor();
    for (const FloorVariant& variant : floor_->variants()) {
      const auto saved =
          variant.samples.save(options_.samples / ("floor-" + variant.name + ".u32"));
      if (!saved) return saved;
    }
    const Json floor = floor_json(*floor_, options_);
    const auto compare = [&](Json& run) {
      run["ratio_p50"] = ratio_of(run.at("p50_ns"), floor.at("p50_ns"));
      run["ratio_p99"] = ratio_of(run.at("p99_ns"), floor.at("p99_ns"));
      run["ratio_bytes"] = ratio_of(run.at("appends_per_s"), floor.at("appends_per_s"));
    };
    for (const char* field : {"default_poller", "own_core_poller", "named_core_poller"}) {
      if (result_.contains(field)) compare(result_[field]);
    }
    if (options_.inline_poller) compare(result_);
    // The lower of two limits: the floor, and two followers that verify on one core.
    if (const Json verified = result_.value("verified_per_s", Json()); verified.is_number()) {
      const double limit =
          std::min(floor.at("appends_per_s").get<double>(), verified.get<double>() / 2);
      result_["ratio_attainable"] = ratio_of(result_.at("appends_per_s"), limit);
    }
    result_["floor"] = floor;
    result_["samples_path"] = options_.samples.string();
    return {};
  }

  const AppendRunOptions& options_;
  const ShowProgress& progress_;
  const std::vector<int> cores_ = usable_cores();
  ScratchDirectory directory_;  // outlives the processes that use it
  // The figures of the inline poller go to its top level.
  Json result_{{"ok", true},
               {"benchmark", "append"},
               {"size_bytes", options_.payload_bytes},
               {"replicas", options_.replicas},
               {"quorum", options_.replicas / 2 + 1},
               {"inflight", options_.inflight},
               {"batch", options_.batch},
               {"durability", name(options_.durability)},
               {"fabric", "shm"},
               {"ring_bytes", options_.ring_bytes},
               {"cpu", processor_name()}};
  std::unique_ptr<OwnLeader> leader_;
  std::unique_ptr<Floor> floor_;
  std::optional<Load> load_;
};

}  // namespace

Result<Json> run_append(const AppendRunOptions& options, const ShowProgress& progress) {
  return AppendMeasurement(options, progress)();
}

}  // namespace caisson::bench
