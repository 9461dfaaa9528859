// SPDX-License-Identifier: BSD-3-Clause
#include "bench/mirrors/voters_cost.hpp"

#include <algorithm>
#include <array>

#include "bench/harness/scratch_directory.hpp"
#include "bench/harness/timing.hpp"
#include "bench/mirrors/mirrored_cluster.hpp"

namespace caisson::bench {

namespace {

constexpr uint64_t kCostSliceNs = 400'000'000;
constexpr size_t kCostSamplesMax = size_t{1} << 16;
constexpr uint64_t kCostAppendWithinNs = 30'000'000'000;

// One of the two clusters.
class Contender {
 public:
  Result<void> start(const MadeNetwork& network, const MirroredClusterOptions& options) {
    return MirroredCluster::start(network, options)
        .and_then([&](auto started) { return (cluster_ = std::move(started))->log().appender(); })
        .map([&](auto opened) { appender_ = std::move(opened); });
  }

  // Notes the median of appends of 64 bytes, one at a time.
  Result<void> time_appends() {
    Samples samples(kCostSamplesMax);
    if (auto done = time_calls(kCostSliceNs, samples, [&] { return append(); }); !done) return done;
    p50s_ns.push_back(static_cast<uint64_t>(samples.percentiles().p50_ns));
    (void)cluster_->log().trim(cluster_->log().trimmable());  // or in the next round
    // The standby and the mirrors finish their work before the other cluster has its turn.
    std::this_thread::sleep_for(std::chrono::nanoseconds(kCostSliceNs));
    return {};
  }

  // Notes the time from the death of the leader to the next acknowledgement.
  Result<void> time_failover() {
    if (auto done = append(); !done) return done;
    const ReplicaId leader = cluster_->log().leadership().leader;
    return cluster_->kill_voter(leader)
        .and_then([&](uint64_t killed_ns) {
          return append().map([&] { failovers_ns.push_back(monotonic_ns() - killed_ns); });
        })
        .and_then([&] { return cluster_->start_node(leader); })
        .and_then([&] { return cluster_->await_health(); });
  }

  std::vector<uint64_t> p50s_ns;
  std::vector<uint64_t> failovers_ns;

 private:
  Result<void> append() {
    const std::array<std::byte, 64> payload{};
    return append_once(*appender_, payload, kCostAppendWithinNs);
  }

  std::unique_ptr<MirroredCluster> cluster_;
  std::unique_ptr<Appender> appender_;
};

}  // namespace

Result<VotersCost> measure_voters_cost(MadeNetwork& network, const MirrorsRunOptions& options,
                                       const std::filesystem::path& scratch) {
  ScratchDirectory disk("/var/tmp", "caisson-bench-standby");
  const auto far = disk.make().and_then([&] { return network.add_far_host({}); });
  if (!far) return tl::unexpected(far.error());
  Contender alone;
  Contender with;
  auto done =
      alone.start(network, {.directory = scratch / "alone", .persistence = options.persistence});
  if (done) {
    done = with.start(network, {.directory = scratch / "with",
                                .first_host = 1 + kMirroredVoters,
                                .mirrors = 2,
                                .last_is_embedded = false,
                                .standby_host = *far,
                                .standby_directory = disk.path() / "data",
                                .persistence = options.persistence});
  }
  for (const auto step : {&Contender::time_appends, &Contender::time_failover}) {
    for (uint32_t round = 0; done && round < options.rounds; ++round)
      done = (alone.*step)().and_then([&] { return (with.*step)(); });
  }
  if (!done) return tl::unexpected(done.error());
  std::vector<double> ratios(options.rounds);
  std::ranges::transform(with.p50s_ns, alone.p50s_ns, ratios.begin(), std::divides<double>());
  return VotersCost{percentiles_of(alone.p50s_ns).p50_ns, percentiles_of(with.p50s_ns).p50_ns,
                    median(ratios), percentiles_of(alone.failovers_ns).p50_ns,
                    percentiles_of(with.failovers_ns).p50_ns};
}

}  // namespace caisson::bench
