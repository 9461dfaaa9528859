// SPDX-License-Identifier: BSD-3-Clause
#include "bench/hosts/cluster_follower.hpp"

#include <pthread.h>
#include <signal.h>
#include <sys/prctl.h>
#include <unistd.h>

#include <atomic>
#include <chrono>
#include <memory>
#include <thread>

#include "base/parts.hpp"
#include "bench/baselines/frame_loop.hpp"
#include "bench/hosts/bench_link.hpp"
#include "caisson/caisson.hpp"
#include "core/config/config.hpp"
#include "core/log/superblock_format.hpp"
#include "pmem/file_region.hpp"
#include "tools/shared/command.hpp"
#include "tools/shared/encoding.hpp"
#include "tools/shared/process.hpp"

#ifndef CAISSON_WITHOUT_RDMA
#include "bench/baselines/bare_follower.hpp"
#endif

namespace caisson::bench {

namespace {

constexpr std::chrono::milliseconds kFollowerLook{50};
constexpr uint64_t kFollowerHandOverNs = 2'000'000'000;
constexpr ReplicaId kLeader{1};

// Stops this process for `ms`. Another process stops and continues it.
Result<void> pause_for(uint64_t ms) {
  const std::string pid = std::to_string(getpid());
  tools::SpawnOptions options;
  options.arguments = {"/bin/sh", "-c",
                       "sleep 0.2; kill -STOP " + pid + "; sleep " +
                           std::to_string(static_cast<double>(ms) / 1000) + "; kill -CONT " + pid};
  auto spawned = tools::spawn(options);
  if (!spawned) return tl::unexpected(spawned.error());
  close(spawned->output_fd);
  return {};
}

class HostFollower {
 public:
  HostFollower(const HostOptions& host, const EngineOptions& options, int core)
      : host_(host), options_(options), core_(core) {}

  nlohmann::json answer(const nlohmann::json& question) {
    const std::string what = question.value("ask", "");
    if (what == "connect") return connect(question);
    if (what == "pause") {
      const auto paused = pause_for(question.value("ms", uint64_t{0}));
      return paused ? nlohmann::json{{"ok", true}}
                    : nlohmann::json{{"error", paused.error().message}};
    }
    return {{"error", "unknown question '" + what + "'"}};
  }

 private:
#ifdef CAISSON_WITHOUT_RDMA
  static nlohmann::json connect(const nlohmann::json& /*question*/) {
    return {{"error", lacks_rdma().message}};
  }
#else
  nlohmann::json connect(const nlohmann::json& question) {
    const auto half = connected(question.value("half", ""));
    if (!half) return {{"error", half.error().message}};
    return {{"half", tools::to_base64(encode(*half))}};
  }

  Result<transport::verbs::BareHalf> connected(const std::string& text) {
    using namespace transport::verbs;
    const auto bytes = tools::from_base64(text);
    if (!bytes) return tl::unexpected(bytes.error());
    const auto theirs = decode_bare_half(*bytes);
    if (!theirs) return theirs;
    return bare_.connect(options_, host_.scratch, host_.scratch_device, core_, *theirs);
  }

#endif

  // A build without RDMA uses none of these.
  [[maybe_unused]] const HostOptions& host_;
  [[maybe_unused]] const EngineOptions& options_;
  [[maybe_unused]] const int core_;  // of the poller
#ifndef CAISSON_WITHOUT_RDMA
  BareFollower bare_;
#endif
};

// Hands the lead over to replica 1 whenever this replica has it, because only the first host
// appends.
void give_away(Log& log, const std::atomic<bool>& stop) {
  while (!stop.load()) {
    if (log.leadership().is_self) (void)log.hand_over(kLeader, kFollowerHandOverNs);
    std::this_thread::sleep_for(kFollowerLook);
  }
}

}  // namespace

Result<EngineOptions> make_replica(const std::string& configuration) {
  auto options = config::load_config(configuration);
  if (!options) return options;
  if (const auto made = Engine::create(*options); !made) return tl::unexpected(made.error());
  return options;
}

Result<void> unmake_replica(const EngineOptions& options) {
  for (const LogOptions& log : options.logs) {
    if (log.device.empty()) continue;  // removed with its directory
    const auto gone = pmem::FileRegion::erase(log.device, [&](std::span<const std::byte> bytes) {
      const auto superblock = log::decode_superblock(bytes);
      return superblock && superblock->identity.cluster == options.cluster;
    });
    if (!gone) return gone;
  }
  return {};
}

namespace {

// Runs the replica until a signal ends it.
Result<void> follow(const HostOptions& host, const EngineOptions& options,
                    const sigset_t& signals) {
  if (options.fabric == FabricKind::dpdk) FrameLoop::install();
  auto engine = Engine::open(options);
  if (!engine) return tl::unexpected(engine.error());
  const auto log = (*engine)->open_log(options.logs.front().name);
  if (!log) return tl::unexpected(log.error());
  HostFollower follower(host, options, (*engine)->status().value().pollers.at(0).core);
  auto listener = BenchListener::start(host.port, host.secret, [&](const nlohmann::json& question) {
    return follower.answer(question);
  });
  if (!listener) return tl::unexpected(listener.error());
  std::atomic<bool> stop{false};
  std::thread giver([&] { give_away(**log, stop); });
  tools::print_json({{"ready", true}, {"replica", options.replica.value}});
  (void)tools::finish_output();
  tools::await_end(signals, false);
  stop.store(true);
  giver.join();
  listener->reset();
  (*engine)->close();
  return {};
}

}  // namespace

int run_cluster_follower(const HostOptions& host) {
  sigset_t signals;
  sigemptyset(&signals);
  sigaddset(&signals, SIGTERM);
  sigaddset(&signals, SIGINT);
  pthread_sigmask(SIG_BLOCK, &signals, nullptr);
  const auto options = make_replica(host.configuration);
  if (!options) return tools::report_json(options.error());
  const auto followed = follow(host, *options, signals);
  const auto gone = unmake_replica(*options);
  if (!followed) return tools::report_json(followed.error());
  return gone ? 0 : tools::report_json(gone.error());
}

}  // namespace caisson::bench
