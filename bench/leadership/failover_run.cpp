// SPDX-License-Identifier: BSD-3-Clause
// The rounds of `caisson bench failover`.
#include <signal.h>

#include <chrono>
#include <map>
#include <random>
#include <thread>

#include "base/clock.hpp"
#include "base/text.hpp"
#include "bench/leadership/succession.hpp"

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
  FailoverRounds(const SuccessionOptions& options, NodeLoads& nodes)
      : options_(options), nodes_(nodes) {}

  Result<Json> operator()(const ShowProgress& progress) {
    for (uint64_t tries = 0; latencies_ns_.size() < options_.rounds; ++tries) {
      if (tries == uint64_t{options_.rounds} * kTriesPerRound) {
        return fail(Code::timed_out, "the lead keeps moving by itself: raise --suspect-after-us");
      }
      progress(formatted("round {} of {}", latencies_ns_.size() + 1, options_.rounds));
      if (const auto played = play(); !played) return tl::unexpected(played.error());
    }
    const bool idle = options_.idle_ms != 0;
    Json fields{
        {"what",
         formatted("from kill -9 of the leader's process, {}, to the first append acknowledged by "
                   "its successor; the load runs in the replicas' own processes",
                   idle ? "after a pause without appends" : "under load")},
        {"latencies_ns", latencies_ns_},
        {"detected_by", detected_by_}};
    if (!idle) return fields;
    fields["idle_ms"] = options_.idle_ms;
    fields["first_append_after_pause"] = latency_json(percentiles_of(woken_append_ns_));
    fields["append_behind_it"] = latency_json(percentiles_of(next_append_ns_));
    return fields;
  }

 private:
  Result<void> play() {
    const auto leader = nodes_.settled();
    if (!leader) return tl::unexpected(leader.error());
    std::this_thread::sleep_for(milliseconds(std::uniform_int_distribution<int>(0, 50)(random_)));
    if (options_.idle_ms != 0) {
      if (const auto idle = be_idle(nodes_.cells(*leader)); !idle) return idle;
    }
    const auto process = tools::running(nodes_.layout(), *leader);
    if (!process) return fail(Code::internal, "the leader's process is gone");
    const uint64_t term = nodes_.highest_term();
    // The round does not count if the lead has moved meanwhile.
    if (nodes_.cells(*leader).term.load() != term) {
      nodes_.cells(*leader).paused.store(0);
      return {};
    }
    uint64_t killed_ns = 0;
    if (const auto sent = tools::send_signal(*process, SIGKILL, &killed_ns); !sent) return sent;
    nodes_.cells(*leader).paused.store(0);
    const auto acknowledged_ns = nodes_.await_term_above(term);
    if (!acknowledged_ns) return tl::unexpected(acknowledged_ns.error());
    latencies_ns_.push_back(*acknowledged_ns - killed_ns);
    tools::wait_gone(*process, kGoneTimeoutMs);
    note_evidence();
    return nodes_.start(*leader);
  }

  // Makes two pauses without appends. The first one ends with a timed append, the second one with
  // the leader's death.
  Result<void> be_idle(LoadCells& cells) {
    cells.next_append_ns.store(0);
    if (const auto paused = pause(cells); !paused) return paused;
    cells.paused.store(0);
    if (!changes(cells.next_append_ns, 0))
      return fail(Code::timed_out, "no append ended the pause");
    woken_append_ns_.push_back(cells.woken_append_ns.load());
    next_append_ns_.push_back(cells.next_append_ns.load());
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
    const auto reports = tools::ask_cluster_once(nodes_.layout());
    const ReplicaId leader = tools::leader_of(reports, nodes_.log_name());
    for (const auto& report : reports) {
      if (report.id != leader) continue;
      ++detected_by_[report.log(nodes_.log_name())->detected_by];
    }
  }

  const SuccessionOptions& options_;
  NodeLoads& nodes_;
  std::vector<uint64_t> latencies_ns_;
  // The first append after a pause, and the next one.
  std::vector<uint64_t> woken_append_ns_;
  std::vector<uint64_t> next_append_ns_;
  std::map<std::string, uint64_t> detected_by_;
  std::mt19937 random_{std::random_device{}()};
};

}  // namespace

Result<Json> run_failover(const SuccessionOptions& options, const ShowProgress& progress) {
  return run_succession("failover", options, progress,
                        [&](NodeLoads& nodes) { return FailoverRounds(options, nodes)(progress); });
}

}  // namespace caisson::bench
