// SPDX-License-Identifier: BSD-3-Clause
#include "bench/harness/bench_cluster.hpp"

#include <sched.h>
#include <signal.h>

#include <algorithm>
#include <atomic>
#include <chrono>
#include <functional>
#include <optional>
#include <thread>

#include "bench/harness/product_node.hpp"
#include "bench/harness/ticks.hpp"
#include "caisson/client.hpp"
#include "core/config/config.hpp"
#include "core/engine/fault_hooks.hpp"
#include "core/threads/placement.hpp"
#include "tools/shared/files.hpp"
#include "tools/shared/status.hpp"

namespace caisson::bench {

namespace {

constexpr uint64_t kElectionTimeoutNs = 10'000'000'000;
constexpr uint64_t kStatusPeriodMs = 20;
constexpr uint64_t kHandOverNs = 200'000'000;
constexpr int kElectionsMax = 20;
constexpr uint64_t kSettleNs = 500'000'000;
constexpr std::chrono::milliseconds kClusterLook{1};

// While it exists, new engines pin their poller as the default does on a machine with many cores.
class SeatOfItsOwn final : public engine::FaultHooks {
 public:
  explicit SeatOfItsOwn(int core) : core_(core), before_(engine::fault_hooks()) {
    engine::set_fault_hooks(*this);
  }
  ~SeatOfItsOwn() override { engine::set_fault_hooks(before_); }
  void place(engine::Placement& chosen) override { chosen.seats = {{core_}}; }

 private:
  const int core_;
  FaultHooks& before_;
};

}  // namespace

std::vector<int> usable_cores() {
  cpu_set_t allowed;
  std::vector<int> cores;
  if (sched_getaffinity(0, sizeof allowed, &allowed) != 0) return cores;
  for (int core = 0; core < CPU_SETSIZE; ++core) {
    if (CPU_ISSET(static_cast<size_t>(core), &allowed)) cores.push_back(core);
  }
  return cores;
}

bool pin_this_thread(const std::vector<int>& cores) {
  cpu_set_t wanted;
  CPU_ZERO(&wanted);
  for (const int core : cores) CPU_SET(static_cast<size_t>(core), &wanted);
  return !cores.empty() && sched_setaffinity(0, sizeof wanted, &wanted) == 0;
}

Result<std::unique_ptr<BenchCluster>> BenchCluster::open(const BenchClusterOptions& options) {
  std::unique_ptr<BenchCluster> cluster(new BenchCluster(options));
  if (const auto built = cluster->build(); !built) return tl::unexpected(built.error());
  return cluster;
}

BenchCluster::~BenchCluster() {
  engine_.reset();
  for (const tools::ClusterReplica& replica : cluster_.replicas) {
    if (replica.id.value != 1) (void)tools::stop_replica(cluster_, replica.id);
  }
  std::error_code error;
  if (!cluster_.directory.empty()) std::filesystem::remove_all(cluster_.directory, error);
}

Result<void> BenchCluster::build() {
  const std::vector<int> cores = usable_cores();
  const bool seated = options_.pollers != Pollers::defaults;
  if (seated && cores.size() > 1) {
    leader_core_ = cores.front();
    // The last core is that of a pinned poller. Followers share it only if there is no other.
    follower_cores_.assign(cores.begin() + 1,
                           cores.end() - (!is_inline() && cores.size() > 2 ? 1 : 0));
  }
  tools::ClusterShape shape;
  shape.directory = options_.directory;
  shape.replicas = options_.replicas;
  shape.spares = options_.spares;
  shape.ring_bytes = options_.ring_bytes;
  shape.archive = !options_.archives.empty();
  shape.archives_in = options_.archives;
  shape.metrics_port = options_.metrics_port;
  while (shape.logs.size() < options_.logs)
    shape.logs.push_back("log-" + std::to_string(shape.logs.size() + 1));
  options_.media.choose_for(shape);
  if (seated) {
    shape.suspect_after_us = options_.suspect_after_us;
    shape.cores.assign(options_.replicas + options_.spares, {-1});
  }
  const auto cluster = tools::create_cluster(shape);
  if (!cluster) return tl::unexpected(cluster.error());
  cluster_ = asked_ = *cluster;
  if (!options_.tls) {
    if (const auto off = switch_tls_off(); !off) return off;
  }

  auto options = engine::load_config(cluster_.configuration(ReplicaId{1}));
  if (!options) return tl::unexpected(options.error());
  if (is_inline()) {
    options->inline_poller = true;
    options->idle = Idle::busy;
  }
  options->log_level = "error";
  std::optional<SeatOfItsOwn> seat;
  if (options_.pollers == Pollers::named_core) options->poller_cores = {cores.back()};
  if (options_.pollers == Pollers::own_core) {
    options->poller_cores.clear();
    seat.emplace(cores.back());
  }
  // The engine's own threads (links, housekeeping) inherit these cores, and stay off the leader's.
  if (!follower_cores_.empty()) pin_this_thread(follower_cores_);
  auto engine = Engine::open(*options);
  seat.reset();
  if (!engine) return tl::unexpected(engine.error());
  engine_ = std::move(*engine);
  if (leader_core_ >= 0) pin_this_thread({leader_core_});
  const auto log = engine_->open_log(cluster_.logs.front().name);
  if (!log) return tl::unexpected(log.error());
  log_ = *log;
  return lead();
}

// A client then uses the file of a node, because its own file names certificates.
Result<void> BenchCluster::switch_tls_off() {
  for (const tools::ClusterReplica& replica : cluster_.replicas) {
    const std::filesystem::path file = cluster_.configuration(replica.id);
    const auto written = engine::load_config(file).and_then([&](EngineOptions node) {
      node.tls = {.enabled = false, .ca_file = {}, .certificate_file = {}, .key_file = {}};
      return tools::write_text(file, engine::to_toml(node));
    });
    if (!written) return written;
  }
  return tools::load_cluster_of_node(cluster_.configuration(cluster_.replicas.back().id))
      .map([&](tools::Cluster seen) { asked_ = std::move(seen); });
}

void BenchCluster::turn() {
  if (is_inline()) {
    engine_->poll();
  } else {
    std::this_thread::sleep_for(kClusterLook);
  }
}

Result<void> BenchCluster::turn_while(const std::function<Result<void>()>& work) {
  Result<void> result;
  std::atomic<bool> done{false};
  std::thread worker([&] {
    result = work();
    done.store(true, std::memory_order_release);
  });
  while (!done.load(std::memory_order_acquire)) turn();
  worker.join();
  return result;
}

Result<void> BenchCluster::start_follower(ReplicaId id, bool empty) {
  return turn_while([&]() -> Result<void> {
    tools::StartWith with{
        follower_cores_,
        {"node", "--config", cluster_.configuration(id).string(), "--json", "--with-parent"}};
    if (empty) with.command.insert(with.command.end(), {"--create", "--join"});
    const auto process = start_product_node(cluster_, id, with);
    if (!process) return tl::unexpected(process.error());
    return {};
  });
}

Result<void> BenchCluster::renew(ReplicaId spare) {
  const auto stopped = turn_while([&]() -> Result<void> {
    if (const auto gone = tools::stop_replica(cluster_, spare); !gone) return gone;
    std::error_code error;
    std::filesystem::remove_all(cluster_.data(spare) / "logs", error);
    if (!error) return {};
    return fail(Code::io, "the region of replica " + std::to_string(spare.value) +
                              " cannot be destroyed: " + error.message());
  });
  return stopped ? start_follower(spare, true) : stopped;
}

// Asks the leader, a node, to hand over to this process. Only leadership() shows a success, because
// this process serves no client.
Result<void> BenchCluster::ask_for_lead() {
  return turn_while([&]() -> Result<void> {
    const auto client = Client::connect(options_.tls ? asked_.client_file() : asked_.node_file);
    const auto log =
        client.and_then([&](const auto& made) { return made->open_log(log_->name()); });
    if (!log) return tl::unexpected(log.error());
    // The leader refuses until this replica is up to date.
    if ((*log)->hand_over(ReplicaId{1}, kHandOverNs) != Code::timed_out)
      std::this_thread::sleep_for(std::chrono::nanoseconds(kHandOverNs));
    return {};
  });
}

// Waits, because a replica that has just started may still cause a new term. True if `term` has
// lasted.
bool BenchCluster::settles(Term term) {
  const uint64_t until = monotonic_ns() + kSettleNs;
  while (monotonic_ns() < until) {
    turn();
    const Leadership now = log_->leadership();
    if (!now.is_self || now.term != term) return false;
  }
  return true;
}

// Takes the lead from any other replica that is elected, until this process keeps it.
Result<void> BenchCluster::lead() {
  for (const tools::ClusterReplica& replica : cluster_.replicas) {
    if (replica.id.value == 1) continue;
    if (const auto started = start_follower(replica.id); !started) return started;
  }
  for (int election = 0; election < kElectionsMax; ++election) {
    const uint64_t until = monotonic_ns() + kElectionTimeoutNs;
    Leadership leadership;
    while (monotonic_ns() < until) {
      turn();
      leadership = log_->leadership();
      if (leadership.is_self || leadership.leader.value > 1) break;
    }
    if (leadership.is_self && !settles(leadership.term)) continue;
    if (leadership.is_self) {
      followers_.clear();
      for (const tools::ClusterReplica& replica : cluster_.replicas) {
        const auto process = tools::running(cluster_, replica.id);
        if (process) followers_.push_back(*process);
      }
      return {};
    }
    if (leadership.leader.value == 0)
      return fail(Code::no_quorum, "no replica was elected in 10 s");
    if (const auto asked = ask_for_lead(); !asked) return asked;
  }
  return fail(Code::timed_out, "this process was not elected in " + std::to_string(kElectionsMax) +
                                   " elections: if this machine is too busy for a leader to keep "
                                   "its term, stop other programs");
}

void BenchCluster::signal_followers(int signal) {
  for (const tools::ProcessId& follower : followers_) (void)tools::send_signal(follower, signal);
}

double BenchCluster::follower_cpu_seconds() const {
  double seconds = 0;
  for (const tools::ProcessId& follower : followers_) seconds += tools::cpu_seconds(follower);
  return seconds;
}

Result<Position> BenchCluster::delivered_by_all_followers() {
  Position lowest{UINT64_MAX};
  const auto asked = turn_while([&]() -> Result<void> {
    for (const tools::ClusterReplica& replica : cluster_.replicas) {
      if (replica.id.value == 1 || replica.spare) continue;
      const auto status = tools::log_status(asked_, replica.id, cluster_.logs.front().name);
      if (!status) return tl::unexpected(status.error());
      lowest = std::min(lowest, status->marks.delivered);
    }
    return {};
  });
  if (!asked) return tl::unexpected(asked.error());
  return lowest;
}

Result<Position> BenchCluster::await_delivery(Position position, uint64_t timeout_ms) {
  const uint64_t until = monotonic_ns() + timeout_ms * 1'000'000;
  for (;;) {
    const auto delivered = delivered_by_all_followers();
    if (!delivered || *delivered >= position || monotonic_ns() >= until) return delivered;
    const uint64_t next = monotonic_ns() + kStatusPeriodMs * 1'000'000;
    while (monotonic_ns() < next) turn();
  }
}

}  // namespace caisson::bench
