// SPDX-License-Identifier: BSD-3-Clause
#include "bench/costs/idle_run.hpp"

#include <time.h>

#include <algorithm>
#include <chrono>
#include <future>
#include <numeric>
#include <thread>

#include "base/clock.hpp"
#include "bench/harness/bench_cluster.hpp"
#include "bench/harness/machine.hpp"
#include "caisson/caisson.hpp"
#include "core/threads/idle_policy.hpp"
#include "core/threads/waiting.hpp"

namespace caisson::bench {

namespace {

// A node that has just started is not idle yet.
constexpr std::chrono::seconds kSettle{3};

constexpr double kFloorSecondsMax = 3;

// The share of a processor that `count` threads take if they only sleep as an idle leader's
// poller does.
double bare_wake_ups(uint32_t count, FabricKind fabric, double span_s) {
  EngineOptions node;
  node.choose_fabric(fabric);
  const uint64_t sleep_ns =
      fabric == FabricKind::tcp
          ? node.suspect_after_us * 1000 / 6  // its heartbeats
          : threads::pause_for({.suspect_after_ns = node.suspect_after_us * 1000},
                               {.idle_ns = UINT64_MAX, .asleep_ns = UINT64_MAX, .calm = true})
                .heartbeat_ns;
  const uint32_t unchanged = 0;
  const transport::WakeWord word{&unchanged, unchanged};
  const auto sleep = [&](uint32_t index) {
    threads::ParkingPlace place;
    place.announce_sleep(transport::WokenBy::any_news);
    std::this_thread::sleep_for(std::chrono::nanoseconds(sleep_ns * index / count));
    const uint64_t used = monotonic_ns(CLOCK_THREAD_CPUTIME_ID);
    const uint64_t begun = monotonic_ns();
    double elapsed = 0;
    while (elapsed < span_s * 1e9) {
      if (!place.sleep_on({&word, 1}, sleep_ns)) {
        std::this_thread::sleep_for(std::chrono::nanoseconds(sleep_ns));
      }
      elapsed = static_cast<double>(monotonic_ns() - begun);
    }
    return static_cast<double>(monotonic_ns(CLOCK_THREAD_CPUTIME_ID) - used) / elapsed;
  };
  std::vector<std::future<double>> shares;
  shares.reserve(count);
  for (uint32_t i = 0; i < count; ++i) shares.push_back(std::async(std::launch::async, sleep, i));
  double sum = 0;
  for (auto& share : shares) sum += share.get();
  return sum;
}

struct Watcher {
  Result<void> watch(const BenchCluster& cluster) {
    auto connected = cluster.connect();
    if (!connected) return tl::unexpected(connected.error());
    client = std::move(*connected);
    const auto log = client->open_log(cluster.first_log());
    if (!log) return tl::unexpected(log.error());
    return (*log)
        ->subscribe(Position{})
        .and_then([&](std::unique_ptr<Subscription> made) {
          subscription = std::move(made);
          return (*log)->events();
        })
        .map([&](std::unique_ptr<Events> made) { events = std::move(made); });
  }
  std::unique_ptr<Client> client;
  std::unique_ptr<Subscription> subscription;
  std::unique_ptr<Events> events;
};

// The share of a processor that each process takes in this time.
Result<std::vector<double>> shares_of(const std::vector<tools::ProcessId>& nodes, double seconds) {
  std::vector<clockid_t> clocks(nodes.size());
  std::vector<uint64_t> before_ns(nodes.size());
  for (size_t i = 0; i < nodes.size(); ++i) {
    if (clock_getcpuclockid(nodes[i].pid, &clocks[i]) != 0)
      return fail(Code::unsupported, "the processor time of a node cannot be read");
    before_ns[i] = monotonic_ns(clocks[i]);
  }
  const uint64_t begun_ns = monotonic_ns();
  std::this_thread::sleep_for(std::chrono::duration<double>(seconds));
  const auto elapsed_ns = static_cast<double>(monotonic_ns() - begun_ns);
  std::vector<double> shares(nodes.size());
  for (size_t i = 0; i < nodes.size(); ++i)
    shares[i] = static_cast<double>(monotonic_ns(clocks[i]) - before_ns[i]) / elapsed_ns;
  return shares;
}

}  // namespace

Result<Json> run_idle(const IdleRunOptions& options, const ShowProgress& progress) {
  const auto made = BenchCluster::make({.directory = options.directory,
                                        .name = "idle",
                                        .replicas = options.replicas,
                                        .media = options.media});
  if (!made) return tl::unexpected(made.error());
  const BenchCluster& cluster = **made;
  progress("waking threads that do nothing else");
  const double floor = bare_wake_ups(options.replicas, options.media.fabric(),
                                     std::min(options.seconds, kFloorSecondsMax));

  progress("starting " + std::to_string(options.replicas) + " replicas");
  Watcher watcher;
  Result<void> done = cluster.start_all().and_then([&] { return cluster.await_leader(); });
  if (done && options.watched) done = watcher.watch(cluster);
  if (!done) return tl::unexpected(done.error());
  std::this_thread::sleep_for(kSettle);

  progress("nothing happens");
  const auto shares = shares_of(cluster.processes(), options.seconds);
  if (!shares) return tl::unexpected(shares.error());
  if (shares->size() != options.replicas) return fail(Code::internal, "a node has ended");
  const double sum = std::accumulate(shares->begin(), shares->end(), 0.0);
  return Json{{"ok", true},
              {"benchmark", "idle"},
              {"replicas", options.replicas},
              {"seconds", options.seconds},
              {"watched", options.watched},
              {"fabric", config::name(options.media.fabric())},
              {"persistence", config::name(options.media.persistence)},
              {"cpu", processor_name()},
              {"processor_share", sum},
              {"processor_share_of_each", *shares},
              {"floor_share", floor},
              {"ratio", sum / floor}};
}

std::string idle_text(const Json& result) {
  return filled(result,
                "{replicas} idle nodes take {processor_share %} of one processor together; their "
                "wake-ups alone take {floor_share %}\n");
}

}  // namespace caisson::bench
