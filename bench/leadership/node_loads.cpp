// SPDX-License-Identifier: BSD-3-Clause
#include "bench/leadership/node_loads.hpp"

#include <algorithm>
#include <chrono>
#include <thread>

namespace caisson::bench {

namespace {

using std::chrono::milliseconds;

constexpr milliseconds kSettleTimeout{60'000};
constexpr milliseconds kSuccessionTimeout{30'000};
constexpr milliseconds kLoadLook{5};
constexpr uint64_t kCaughtUpLag =
    100'000;  // positions: a follower under load is always a little behind

std::string described(const tools::LogStatus& log) {
  return log.role + " in term " + std::to_string(log.term.value) + ", with " +
         std::to_string(log.used_bytes) + " of " + std::to_string(log.ring_bytes) +
         " bytes of its ring in use";
}

}  // namespace

Result<NodeLoads> NodeLoads::open(const BenchClusterOptions& options) {
  auto cluster = BenchCluster::make(options);
  if (!cluster) return tl::unexpected(cluster.error());
  NodeLoads loads(std::move(*cluster));
  for (const tools::ClusterReplica& replica : loads.layout().replicas) {
    auto cells = MappedCells::open(loads.cells_path(replica.id));
    if (!cells) return tl::unexpected(cells.error());
    loads.cells_.push_back(std::move(*cells));
    if (const auto started = loads.start(replica.id); !started)
      return tl::unexpected(started.error());
  }
  return loads;
}

Result<void> NodeLoads::start(ReplicaId id) {
  tools::StartWith with;
  with.command = {std::string(kLoadCommand), layout().configuration(id).string(),
                  cells_path(id).string()};
  const auto process = tools::start_replica(layout(), id, with);
  if (!process) return tl::unexpected(process.error());
  return {};
}

uint64_t NodeLoads::highest_term() {
  uint64_t highest = 0;
  for (const auto& cells : cells_) {
    highest = std::max(highest, (*cells)->term.load(std::memory_order_acquire));
  }
  return highest;
}

uint64_t NodeLoads::acknowledged() {
  uint64_t sum = 0;
  for (const auto& cells : cells_) sum += (*cells)->acknowledged.load(std::memory_order_relaxed);
  return sum;
}

Result<ReplicaId> NodeLoads::settled() {
  const auto until = std::chrono::steady_clock::now() + kSettleTimeout;
  std::string why;
  while (std::chrono::steady_clock::now() < until) {
    const auto reports = tools::ask_cluster_once(layout());
    const ReplicaId leader = tools::leader_of(reports, log_name());
    why = leader.value == 0 ? "no leader" : "";
    if (leader.value != 0 && follow_closely(reports, leader, why) && fresh(leader, why))
      return leader;
    std::this_thread::sleep_for(kLoadLook);
  }
  return fail(Code::timed_out, "the replicas did not settle in 60 s: " + why);
}

bool NodeLoads::follow_closely(const std::vector<tools::ReplicaReport>& reports, ReplicaId leader,
                               std::string& why) const {
  Position lead;
  for (const auto& report : reports) {
    if (report.id == leader) lead = report.log(log_name())->marks.committed;
  }
  for (const auto& report : reports) {
    const tools::LogStatus* const log = report.log(log_name());
    const bool follows = log != nullptr && log->leader == leader &&
                         log->marks.delivered.value + kCaughtUpLag >= lead.value;
    // A dead voter holds the trim, so the successor needs the room that is there.
    if (follows && log->used_bytes <= log->ring_bytes / 4 * 3) continue;
    why = "replica " + std::to_string(report.id.value) +
          (follows ? " has no room" : " lags, or follows another leader");
    return false;
  }
  return true;
}

// True if the leader acknowledges appends right now.
bool NodeLoads::fresh(ReplicaId leader, std::string& why) {
  const uint64_t before = cells(leader).acknowledged.load(std::memory_order_relaxed);
  std::this_thread::sleep_for(kLoadLook);
  if (cells(leader).acknowledged.load(std::memory_order_relaxed) > before) return true;
  why = "the leader acknowledges nothing";
  return false;
}

Result<uint64_t> NodeLoads::await_term_above(uint64_t term) {
  const auto until = std::chrono::steady_clock::now() + kSuccessionTimeout;
  while (std::chrono::steady_clock::now() < until) {
    for (const auto& cells : cells_) {
      if ((*cells)->term.load(std::memory_order_acquire) > term) {
        return (*cells)->first_ack_ns.load(std::memory_order_relaxed);
      }
    }
    std::this_thread::sleep_for(milliseconds(1));
  }
  std::string text =
      "no append of a term above " + std::to_string(term) + " was acknowledged within 30 s";
  for (const auto& report : tools::ask_cluster(layout())) {
    const tools::LogStatus* const log = report.log(log_name());
    text += "; replica " + std::to_string(report.id.value) + ": " +
            (log == nullptr ? report.state : described(*log));
  }
  return fail(Code::no_quorum, text);
}

}  // namespace caisson::bench
