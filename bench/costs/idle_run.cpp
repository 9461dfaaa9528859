// SPDX-License-Identifier: BSD-3-Clause
#include "bench/costs/idle_run.hpp"

#include <time.h>
#include <unistd.h>

#include <algorithm>
#include <chrono>
#include <future>
#include <numeric>
#include <thread>

#include "bench/append/append_run.hpp"
#include "bench/harness/loaded_cluster.hpp"
#include "bench/harness/product_node.hpp"
#include "bench/harness/ticks.hpp"
#include "caisson/caisson.hpp"
#include "core/threads/idle_policy.hpp"
#include "core/threads/waiting.hpp"

namespace caisson::bench {

namespace {

constexpr std::chrono::seconds kLeaderTimeout{30};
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
          : engine::pause_for({.suspect_after_ns = node.suspect_after_us * 1000},
                              {.idle_ns = UINT64_MAX, .asleep_ns = UINT64_MAX, .calm = true})
                .heartbeat_ns;
  const uint32_t unchanged = 0;
  const transport::WakeWord word{&unchanged, unchanged};
  const auto sleep = [&](uint32_t index) {
    engine::ParkingPlace place;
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
  Result<void> watch(const tools::Cluster& cluster) {
    auto connected = Client::connect(cluster.client_file());
    if (!connected) return tl::unexpected(connected.error());
    client = std::move(*connected);
    const auto log = client->open_log(cluster.logs.front().name);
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

class IdleCluster {
 public:
  explicit IdleCluster(tools::Cluster cluster) : cluster_(std::move(cluster)) {}
  ~IdleCluster() { remove_cluster(cluster_); }
  IdleCluster(const IdleCluster&) = delete;
  IdleCluster& operator=(const IdleCluster&) = delete;

  Result<void> start() {
    for (const auto& replica : cluster_.replicas) {
      const auto process = start_product_node(cluster_, replica.id);
      if (!process) return tl::unexpected(process.error());
      if (clock_getcpuclockid(process->pid, &clocks_.emplace_back()) != 0) {
        return fail(Code::unsupported, "the processor time of a node cannot be read");
      }
    }
    const auto until = std::chrono::steady_clock::now() + kLeaderTimeout;
    while (tools::leader_of(tools::ask_cluster_once(cluster_), cluster_.logs.front().name).value ==
           0) {
      if (std::chrono::steady_clock::now() > until) {
        return fail(Code::no_quorum, "no replica leads after 30 s");
      }
      std::this_thread::sleep_for(std::chrono::milliseconds(50));
    }
    return {};
  }

  std::vector<uint64_t> processor_ns() const {
    std::vector<uint64_t> used;
    used.reserve(clocks_.size());
    for (const clockid_t clock : clocks_) used.push_back(monotonic_ns(clock));
    return used;
  }

 private:
  const tools::Cluster cluster_;
  std::vector<clockid_t> clocks_;
};

}  // namespace

double IdleRunResult::sum() const { return std::accumulate(shares.begin(), shares.end(), 0.0); }

Result<IdleRunResult> run_idle(const IdleRunOptions& options,
                               const std::function<void(const std::string&)>& progress) {
  tools::ClusterShape shape;
  shape.directory = options.directory / ("caisson-idle-" + std::to_string(getpid()));
  shape.replicas = options.replicas;
  options.media.choose_for(shape);
  const auto made = tools::create_cluster(shape);
  if (!made) return tl::unexpected(made.error());
  IdleCluster cluster(*made);
  progress("waking threads that do nothing else");
  const double floor =
      bare_wake_ups(options.replicas, made->fabric, std::min(options.seconds, kFloorSecondsMax));
  progress("starting " + std::to_string(options.replicas) + " replicas");
  if (const auto started = cluster.start(); !started) return tl::unexpected(started.error());
  Watcher watcher;
  if (options.watched) {
    if (const auto watching = watcher.watch(*made); !watching)
      return tl::unexpected(watching.error());
  }
  std::this_thread::sleep_for(kSettle);
  progress("nothing happens");
  const std::vector<uint64_t> before = cluster.processor_ns();
  const uint64_t begun = monotonic_ns();
  std::this_thread::sleep_for(std::chrono::duration<double>(options.seconds));
  const std::vector<uint64_t> after = cluster.processor_ns();
  const auto elapsed = static_cast<double>(monotonic_ns() - begun);
  IdleRunResult result{options, {}, floor};
  for (size_t i = 0; i < after.size(); ++i) {
    result.shares.push_back(static_cast<double>(after[i] - before[i]) / elapsed);
  }
  return result;
}

nlohmann::ordered_json to_json(const IdleRunResult& result) {
  return {{"ok", true},
          {"benchmark", "idle"},
          {"replicas", result.options.replicas},
          {"seconds", result.options.seconds},
          {"watched", result.options.watched},
          {"fabric", engine::name(result.options.media.fabric())},
          {"persistence", engine::name(result.options.media.persistence)},
          {"cpu", processor_name()},
          {"processor_share", result.sum()},
          {"processor_share_of_each", result.shares},
          {"floor_share", result.floor},
          {"ratio", result.sum() / result.floor}};
}

}  // namespace caisson::bench
