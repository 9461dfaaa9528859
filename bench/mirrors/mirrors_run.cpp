// SPDX-License-Identifier: BSD-3-Clause
#include "bench/mirrors/mirrors_run.hpp"

#include <algorithm>
#include <set>

#include "base/clock.hpp"
#include "base/text.hpp"
#include "bench/baselines/relay_floor.hpp"
#include "bench/harness/samples.hpp"
#include "bench/harness/scratch_directory.hpp"
#include "bench/mirrors/mirror_load.hpp"
#include "bench/mirrors/model_runs.hpp"
#include "bench/mirrors/voters_cost.hpp"
#include "core/links/open_files.hpp"

namespace caisson::bench {

namespace {

// Beyond this, a mirror of a star hears its source so seldom that it takes it for dead.
constexpr size_t kStarMirrorsMax = 32;
constexpr size_t kDeathMirrors = 8;
// A shaped link saves up for so long, so that a late wake-up costs no rate.
constexpr double kBurstSeconds = 0.01;
constexpr double kBurstBytesMin = 2.0 * kMirroredBytes;
// For delays it saves up one packet only, or an entry would cross an idle link in no time.
constexpr uint64_t kOnePacketBytes = 9100;
// The links of the runs that measure times: 40 and 200 Mbit/s. They leave the processors idle.
constexpr double kTreeLink = 5e6;
constexpr double kDeathLink = 25e6;

class MirrorsRun {
 public:
  MirrorsRun(MadeNetwork& network, std::filesystem::path scratch, MirrorsRunResult& result,
             const std::function<void(const std::string&)>& progress)
      : network_(network), scratch_(std::move(scratch)), result_(result), progress_(progress) {}

  Result<void> rates() {
    for (const size_t mirrors : sizes()) {
      if (auto done = rates_of(result_.rates.emplace_back(ChainRates{.mirrors = mirrors})); !done)
        return done;
    }
    const ChainRates longest = result_.rates.back();
    for (const size_t mirrors : options().simulated)
      result_.rates.push_back({mirrors, {}, longest.link, longest.voters_alone, {}, {}});
    for (ChainRates& row : result_.rates) {
      progress_(formatted("a chain of {}, simulated", row.mirrors));
      const auto rate = simulated_rate(row.mirrors, row.link, row.voters_alone);
      if (!rate) return tl::unexpected(rate.error());
      row.simulated = *rate;
    }
    return {};
  }

  // Measures trees whose levels are full, and the largest one.
  Result<void> delays() {
    result_.tree_link = kTreeLink;
    const size_t most = *sizes().rbegin();
    std::set<size_t> all(options().simulated.begin(), options().simulated.end());
    all.insert(most);
    for (size_t full = options().fan_out; full < most; full = (full + 1) * options().fan_out)
      all.insert(full);
    if (auto shaped = shape(most, kTreeLink, kOnePacketBytes); !shaped) return shaped;
    for (const size_t mirrors : all) {
      progress_(formatted("the delay in a tree of {}", mirrors));
      const auto simulated = simulated_delay(mirrors, options().fan_out, kTreeLink);
      if (!simulated) return tl::unexpected(simulated.error());
      result_.delays.push_back({mirrors, {}, *simulated});
      if (mirrors > most) continue;
      const auto measured = delay_of(mirrors);
      if (!measured) return tl::unexpected(measured.error());
      result_.delays.back().p50_ns = *measured;
    }
    return {};
  }

  Result<void> death() {
    progress_("a relay dies");
    const auto cluster =
        shape(kDeathMirrors, kDeathLink).and_then([&] { return start(kDeathMirrors, 1); });
    if (!cluster) return tl::unexpected(cluster.error());
    const auto load = flowing(**cluster, 0.8 * kDeathLink);
    if (!load) return tl::unexpected(load.error());
    RelayDeath& death = result_.death.emplace(RelayDeath{.mirrors = kDeathMirrors});
    for (const auto& [relay, signal, pause_ns] :
         {std::tuple(size_t{2}, SIGKILL, &death.killed_ns),
          std::tuple(size_t{5}, SIGSTOP, &death.frozen_ns)}) {
      const uint64_t since_ns = monotonic_ns();
      auto times =
          (*cluster)->signal_mirror(relay, signal).and_then([&] { return times_after(**load, 3); });
      if (!times) return tl::unexpected(times.error());
      std::erase_if(times->arrived_ns, [&](uint64_t ns) { return ns < since_ns; });
      times->arrived_ns.push_back(monotonic_ns());
      for (uint64_t before_ns = since_ns; const uint64_t ns : times->arrived_ns)
        *pause_ns = std::max(*pause_ns, static_cast<double>(ns - std::exchange(before_ns, ns)));
    }
    return {};
  }

  Result<void> cost() {
    progress_("voters with and without two mirrors and a far standby");
    return shape(kCostHosts - kMirroredVoters, 0)
        .and_then([&] { return measure_voters_cost(network_, options(), scratch_); })
        .map([&](const VotersCost& cost) { result_.cost = cost; });
  }

 private:
  const MirrorsRunOptions& options() const { return result_.options; }
  std::set<size_t> sizes() const { return {options().copies.begin(), options().copies.end()}; }

  Result<void> shape(size_t mirrors, double link, uint64_t burst_bytes = 0) {
    auto done = network_.add_hosts_through(kMirroredVoters + mirrors);
    for (size_t host = 1; done && host <= kMirroredVoters + mirrors; ++host) {
      const double rate = host <= kMirroredVoters ? 2 * link : link;
      const auto usual = static_cast<uint64_t>(std::max(kBurstBytesMin, rate * kBurstSeconds));
      done = network_.shape(host, rate, burst_bytes != 0 ? burst_bytes : usual);
    }
    return done;
  }

  Result<std::unique_ptr<MirroredCluster>> start(size_t mirrors, size_t fan_out) const {
    return MirroredCluster::start(network_, {.directory = scratch_ / "run",
                                             .mirrors = mirrors,
                                             .fan_out = fan_out,
                                             .persistence = options().persistence});
  }

  static Result<MirrorLoad::Times> times_after(const MirrorLoad& load, double wait_s) {
    std::this_thread::sleep_for(std::chrono::duration<double>(wait_s));
    return load.times();
  }

  Result<std::unique_ptr<MirrorLoad>> flowing(MirroredCluster& cluster, double bytes_per_s) const {
    auto load = MirrorLoad::start(cluster, bytes_per_s);
    if (!load) return load;
    return (*load)
        ->await_flow()
        .and_then([&] { return times_after(**load, options().seconds / 3); })
        .map([&](const auto& /*times*/) { return std::move(*load); });
  }

  // At the last mirror, or at the voters if there is none.
  Result<double> full_rate(size_t mirrors, size_t fan_out) const {
    const auto cluster = start(mirrors, fan_out);
    if (!cluster) return tl::unexpected(cluster.error());
    const auto load = flowing(**cluster, 0);
    if (!load) return tl::unexpected(load.error());
    const uint64_t since_ns = monotonic_ns();
    return times_after(**load, options().seconds).map([&](const MirrorLoad::Times& times) {
      return rate_since(mirrors != 0 ? times.arrived_ns : times.committed_ns, since_ns);
    });
  }

  Result<double> floor_of(size_t mirrors) {
    // The voters are idle, and lend their certificate.
    return shape(mirrors, 0).and_then([&] { return start(0, 1); }).and_then([&](const auto& idle) {
      return bare_relay_rate(network_, idle->tls(), kMirroredVoters, mirrors, options().seconds);
    });
  }

  Result<void> rates_of(ChainRates& row) {
    const auto step = [&](const char* what) {
      progress_(formatted("{} copies: {}", row.mirrors, what));
    };
    step("bare relays");
    return floor_of(row.mirrors)
        .and_then([&](double floor) {
          row.floor = floor;
          return shape(row.mirrors, row.link = floor * options().link_share);
        })
        .and_then([&] { return step("the voters alone"), full_rate(0, 1); })
        .and_then([&](double alone) {
          row.voters_alone = alone;
          step("a chain");
          return full_rate(row.mirrors, 1);
        })
        .and_then([&](double chain) -> Result<void> {
          row.chain = chain;
          if (row.mirrors > kStarMirrorsMax) return {};
          step("a star");
          return full_rate(row.mirrors, 0).map([&](double star) { row.star = star; });
        });
  }

  Result<double> delay_of(size_t mirrors) const {
    constexpr double kEntriesPerS = 5;
    const auto cluster = start(mirrors, options().fan_out);
    if (!cluster) return tl::unexpected(cluster.error());
    const auto load = flowing(**cluster, kEntriesPerS * kMirroredBytes);
    if (!load) return tl::unexpected(load.error());
    return times_after(**load, options().seconds / 2).map([](const MirrorLoad::Times& times) {
      std::vector<uint64_t> delays_ns(std::min(times.arrived_ns.size(), times.committed_ns.size()));
      for (size_t i = 0; i < delays_ns.size(); ++i)
        delays_ns[i] = times.arrived_ns[i] - std::min(times.arrived_ns[i], times.committed_ns[i]);
      return percentiles_of(delays_ns).p50_ns;
    });
  }

  MadeNetwork& network_;
  const std::filesystem::path scratch_;
  MirrorsRunResult& result_;
  const std::function<void(const std::string&)>& progress_;
};

}  // namespace

Result<MirrorsRunResult> run_mirrors(const MirrorsRunOptions& options,
                                     const std::function<void(const std::string&)>& progress) {
  links::raise_open_files();
  ScratchDirectory scratch(std::filesystem::absolute(options.directory), "caisson-bench-mirrors");
  const auto network = scratch.make().and_then([&] { return MadeNetwork::enter(scratch.path()); });
  if (!network) return tl::unexpected(network.error());
  MirrorsRunResult result{options};
  MirrorsRun run(**network, scratch.path(), result, progress);
  // The far host of the last part has to be the last host, too.
  for (const auto& [name, part] :
       {std::pair("rate", &MirrorsRun::rates), std::pair("delay", &MirrorsRun::delays),
        std::pair("death", &MirrorsRun::death), std::pair("cost", &MirrorsRun::cost)}) {
    if (!options.only.empty() && options.only != name) continue;
    if (const auto done = (run.*part)(); !done) return tl::unexpected(done.error());
  }
  return result;
}

}  // namespace caisson::bench
