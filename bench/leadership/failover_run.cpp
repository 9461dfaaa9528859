// SPDX-License-Identifier: BSD-3-Clause
#include "bench/leadership/failover_run.hpp"

#include <signal.h>
#include <unistd.h>

#include <chrono>
#include <memory>
#include <random>
#include <thread>

#include "bench/harness/loaded_cluster.hpp"
#include "bench/harness/ticks.hpp"
#include "bench/leadership/succession_json.hpp"
#include "tools/shared/status.hpp"

namespace caisson::bench {

namespace {

using std::chrono::milliseconds;

constexpr uint64_t kTriesPerRound = 4;
constexpr uint64_t kGoneTimeoutMs = 60'000;
constexpr uint64_t kLoadTimeoutNs = 10'000'000'000;

// Waits for the load to change `cell`. False: it has not in time.
bool changes(const std::atomic<uint64_t>& cell, uint64_t from) {
  const uint64_t until = monotonic_ns() + kLoadTimeoutNs;
  while (cell.load() == from) {
    if (monotonic_ns() > until) return false;
    std::this_thread::sleep_for(milliseconds(1));
  }
  return true;
}

class FailoverRounds {
 public:
  FailoverRounds(const FailoverRunOptions& options,
                 const std::function<void(const std::string&)>& progress)
      : options_(options), progress_(progress) {
    result_.options = options;
    result_.options.poller_priority = priority_;
  }

  Result<FailoverRunResult> operator()() {
    Result<void> done = open();
    for (uint64_t tries = 0; done && result_.rounds < options_.rounds; ++tries) {
      if (tries == uint64_t{options_.rounds} * kTriesPerRound) {
        return fail(Code::timed_out, "the lead keeps moving by itself: raise --suspect-after-us");
      }
      progress_("round " + std::to_string(result_.rounds + 1) + " of " +
                std::to_string(options_.rounds));
      done = play();
    }
    if (!done) return tl::unexpected(done.error());
    finish();
    return std::move(result_);
  }

 private:
  Result<void> open() {
    progress_("starting " + std::to_string(options_.replicas) + " replicas");
    tools::ClusterShape shape;
    shape.directory = options_.directory / ("caisson-failover-" + std::to_string(getpid()));
    shape.replicas = options_.replicas;
    shape.ring_bytes = options_.ring_bytes;
    shape.suspect_after_us = options_.suspect_after_us;
    shape.poller_priority = priority_;
    options_.media.choose_for(shape);
    auto loaded = LoadedCluster::open(shape);
    if (!loaded) return tl::unexpected(loaded.error());
    loaded_ = std::move(*loaded);
    return {};
  }

  Result<void> play() {
    const auto leader = loaded_->settled();
    if (!leader) return tl::unexpected(leader.error());
    std::this_thread::sleep_for(milliseconds(std::uniform_int_distribution<int>(0, 50)(random_)));
    if (options_.idle_ms != 0) {
      if (const auto idle = be_idle(loaded_->cells(*leader)); !idle) return idle;
    }
    const auto process = tools::running(loaded_->cluster(), *leader);
    if (!process) return fail(Code::internal, "the leader's process is gone");
    const uint64_t term = loaded_->highest_term();
    // The round does not count if the lead has moved meanwhile.
    if (loaded_->cells(*leader).term.load() != term) {
      loaded_->cells(*leader).paused.store(0);
      return {};
    }
    uint64_t killed_ns = 0;
    if (const auto sent = tools::send_signal(*process, SIGKILL, &killed_ns); !sent) return sent;
    loaded_->cells(*leader).paused.store(0);
    const auto acknowledged_ns = loaded_->await_term_above(term);
    if (!acknowledged_ns) return tl::unexpected(acknowledged_ns.error());
    result_.latencies_ns.push_back(*acknowledged_ns - killed_ns);
    ++result_.rounds;
    tools::wait_gone(*process, kGoneTimeoutMs);
    note_evidence();
    return loaded_->start(*leader);
  }

  // Makes two pauses without appends. The first one ends with a timed append, the second one with
  // the leader's death.
  Result<void> be_idle(LoadCells& cells) {
    cells.next_append_ns.store(0);
    if (const auto paused = pause(cells); !paused) return paused;
    cells.paused.store(0);
    if (!changes(cells.next_append_ns, 0))
      return fail(Code::timed_out, "no append ended the pause");
    result_.woken_append_ns.push_back(cells.woken_append_ns.load());
    result_.next_append_ns.push_back(cells.next_append_ns.load());
    return pause(cells);
  }

  // The pause counts from when the load has stopped, which may first have to finish a trim.
  Result<void> pause(LoadCells& cells) const {
    const uint64_t before = cells.pauses.load();
    cells.paused.store(1);
    if (!changes(cells.pauses, before)) return fail(Code::timed_out, "the load does not pause");
    std::this_thread::sleep_for(milliseconds(options_.idle_ms));
    return {};
  }

  void note_evidence() {
    const auto reports = tools::ask_cluster_once(loaded_->cluster());
    const ReplicaId leader = tools::leader_of(reports, loaded_->log_name());
    for (const auto& report : reports) {
      if (report.id != leader) continue;
      ++result_.detected_by[report.log(loaded_->log_name())->detected_by];
    }
  }

  void finish() {
    result_.acknowledged = loaded_->acknowledged();
    result_.latency = percentiles_of(result_.latencies_ns);
  }

  const FailoverRunOptions options_;
  const uint32_t priority_ = options_.poller_priority.value_or(0);
  const std::function<void(const std::string&)>& progress_;
  FailoverRunResult result_;
  std::unique_ptr<LoadedCluster> loaded_;
  std::mt19937 random_{std::random_device{}()};
};

}  // namespace

Result<FailoverRunResult> run_failover(const FailoverRunOptions& options,
                                       const std::function<void(const std::string&)>& progress) {
  return FailoverRounds(options, progress)();
}

nlohmann::ordered_json to_json(const FailoverRunResult& result) {
  const bool idle = result.options.idle_ms != 0;
  nlohmann::ordered_json json = succession_json(
      "failover", result,
      idle
          ? "from kill -9 of the leader's process, after a pause without appends, to the first "
            "append "
            "acknowledged by its successor; the load runs in the replicas' own processes"
          : "from kill -9 of the leader's process, under load, to the first append acknowledged by "
            "its successor; the load runs in the replicas' own processes");
  json["detected_by"] = result.detected_by;
  if (!idle) return json;
  json["idle_ms"] = result.options.idle_ms;
  json["first_append_after_pause"] = latency_json(percentiles_of(result.woken_append_ns));
  json["append_behind_it"] = latency_json(percentiles_of(result.next_append_ns));
  return json;
}

}  // namespace caisson::bench
