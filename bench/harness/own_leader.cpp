// SPDX-License-Identifier: BSD-3-Clause
#include "bench/harness/own_leader.hpp"

#include <algorithm>
#include <atomic>
#include <chrono>
#include <optional>
#include <thread>

#include "base/clock.hpp"
#include "core/config/config.hpp"
#include "core/engine/fault_hooks.hpp"
#include "core/threads/placement.hpp"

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
  void place(threads::Placement& chosen) override { chosen.seats = {{core_}}; }

 private:
  const int core_;
  FaultHooks& before_;
};

}  // namespace

Result<std::unique_ptr<OwnLeader>> OwnLeader::open(BenchClusterOptions options, Pollers pollers) {
  if (pollers != Pollers::defaults) {
    options.suspect_after_us = std::max(options.suspect_after_us, kPatientSuspectAfterUs);
    options.pins_pollers = false;
  }
  auto cluster = BenchCluster::make(options);
  if (!cluster) return tl::unexpected(cluster.error());
  std::unique_ptr<OwnLeader> leader(new OwnLeader(std::move(*cluster), pollers));
  return leader->open_engine().and_then([&] { return leader->lead(); }).map([&] {
    return std::move(leader);
  });
}

OwnLeader::~OwnLeader() { pin_this_thread(cores_); }

Result<Load> OwnLeader::load(LoadOptions options) {
  options.ring_bytes = layout().logs.front().ring_bytes;
  return Load::open(options, inline_engine(), *log_);
}

Result<void> OwnLeader::open_engine() {
  if (pollers_ != Pollers::defaults && cores_.size() > 1) {
    leader_core_ = cores_.front();
    // The last core is that of a pinned poller. Followers share it only if there is no other.
    follower_cores_.assign(cores_.begin() + 1,
                           cores_.end() - (!is_inline() && cores_.size() > 2 ? 1 : 0));
  }
  auto options = config::load_config(layout().configuration(ReplicaId{1}));
  if (!options) return tl::unexpected(options.error());
  if (is_inline()) {
    options->inline_poller = true;
    options->idle = Idle::busy;
  }
  options->log_level = "error";
  std::optional<SeatOfItsOwn> seat;
  if (pollers_ == Pollers::named_core) options->poller_cores = {cores_.back()};
  if (pollers_ == Pollers::own_core) {
    options->poller_cores.clear();
    seat.emplace(cores_.back());
  }
  // The engine's own threads (links, housekeeping) inherit these cores, and stay off the leader's.
  if (!follower_cores_.empty()) pin_this_thread(follower_cores_);
  auto engine = Engine::open(*options);
  seat.reset();
  if (!engine) return tl::unexpected(engine.error());
  engine_ = std::move(*engine);
  if (leader_core_ >= 0) pin_this_thread({leader_core_});
  return engine_->open_log(cluster_->first_log()).map([&](Log* log) { log_ = log; });
}

void OwnLeader::turn() {
  if (is_inline()) {
    engine_->poll();
  } else {
    std::this_thread::sleep_for(kClusterLook);
  }
}

Result<void> OwnLeader::turn_while(const std::function<Result<void>()>& work) {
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

Result<void> OwnLeader::start_follower(ReplicaId id, const std::vector<std::string>& more_words) {
  return turn_while(
      [&] { return cluster_->start(id, follower_cores_, more_words).map([](const auto&) {}); });
}

Result<void> OwnLeader::renew(ReplicaId spare) {
  return turn_while([&] { return cluster_->wipe(spare); }).and_then([&] {
    return start_follower(spare, {"--create", "--join"});
  });
}

// Asks the leader, a node, to hand over to this process. Only leadership() shows a success, because
// this process serves no client.
Result<void> OwnLeader::ask_for_lead() {
  return turn_while([&]() -> Result<void> {
    const auto client = cluster_->connect();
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
bool OwnLeader::settles(Term term) {
  const uint64_t until = monotonic_ns() + kSettleNs;
  while (monotonic_ns() < until) {
    turn();
    const Leadership now = log_->leadership();
    if (!now.is_self || now.term != term) return false;
  }
  return true;
}

// Takes the lead from any other replica that is elected, until this process keeps it.
Result<void> OwnLeader::lead() {
  for (const tools::ClusterReplica& replica : layout().replicas) {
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
      followers_ = cluster_->processes();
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

void OwnLeader::signal_followers(int signal) {
  for (const tools::ProcessId& follower : followers_) (void)tools::send_signal(follower, signal);
}

double OwnLeader::follower_cpu_seconds() const {
  double seconds = 0;
  for (const tools::ProcessId& follower : followers_) seconds += tools::cpu_seconds(follower);
  return seconds;
}

Result<Position> OwnLeader::delivered_by_all_followers() {
  Position lowest{UINT64_MAX};
  const auto asked = turn_while([&]() -> Result<void> {
    for (const tools::ClusterReplica& replica : layout().replicas) {
      if (replica.id.value == 1 || replica.spare) continue;
      const auto delivered = cluster_->delivered_by(replica.id);
      if (!delivered) return tl::unexpected(delivered.error());
      lowest = std::min(lowest, *delivered);
    }
    return {};
  });
  if (!asked) return tl::unexpected(asked.error());
  return lowest;
}

Result<Position> OwnLeader::await_delivery(Position position, uint64_t timeout_ms) {
  const uint64_t until = monotonic_ns() + timeout_ms * 1'000'000;
  for (;;) {
    const auto delivered = delivered_by_all_followers();
    if (!delivered || *delivered >= position || monotonic_ns() >= until) return delivered;
    const uint64_t next = monotonic_ns() + kStatusPeriodMs * 1'000'000;
    while (monotonic_ns() < next) turn();
  }
}

}  // namespace caisson::bench
