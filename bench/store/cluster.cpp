// SPDX-License-Identifier: BSD-3-Clause
#include <thread>

#include "base/deadline.hpp"
#include "bench/store/run.hpp"

namespace caisson::bench {

Result<tools::Spawned> StoreCluster::start(ReplicaId id, PeerProcesses& among) const {
  auto node = tools::own_program().and_then([&](const std::string& program) {
    return among.start({program, std::string(kStoreNodeCommand), layout().configuration(id),
                        options.unlimited ? "unlimited" : "limited"});
  });
  const auto complaint =
      node ? tools::read_line(node->output_fd, kPeerPatienceMs) : tl::unexpected(node.error());
  if (!complaint) return tl::unexpected(complaint.error());
  if (!complaint->empty()) return fail(Code::io, *complaint);
  return node;
}

Result<void> StoreCluster::open() {
  progress("starting 3 replicas");
  auto made = BenchCluster::make({.directory = options.directory,
                                  .name = "store",
                                  .spares = options.joins,
                                  .logs = {"main", kBareLog},
                                  .media = {true, PersistenceMode::disk},
                                  .archive = true});
  if (!made) return tl::unexpected(made.error());
  cluster = std::move(*made);
  auto opened = open_sized_store(layout().configuration(ReplicaId{1}), options.unlimited, machine);
  const auto log = opened ? (*opened)->engine().open_log(kBareLog) : tl::unexpected(opened.error());
  if (!log) return tl::unexpected(log.error());
  store = std::move(*opened);
  bare = *log;
  for (uint8_t id = 2; id <= kVoters; ++id) {
    const auto node = start(ReplicaId{id}, followers);
    if (!node) return tl::unexpected(node.error());
    voters.push_back(node->process.pid);
  }
  for (const uint64_t deadline_ns = deadline_in(60'000'000'000); !has_passed(deadline_ns);) {
    std::this_thread::sleep_for(std::chrono::milliseconds(100));
    const auto status = store->engine().status();
    const bool green = status && status->health && status->health->level == "green";
    if (green && bare->leadership().is_self && store->log().leadership().is_self) return {};
  }
  return fail(Code::timed_out, "replica 1 has not got the lead: run this on a quieter machine");
}

}  // namespace caisson::bench
