// SPDX-License-Identifier: BSD-3-Clause
// The status of a node.
#include "core/config/config.hpp"
#include "core/engine/catalogue/steward.hpp"
#include "core/engine/engine_impl.hpp"
#include "core/engine/logs/hosted_log.hpp"
#include "core/engine/messages/router.hpp"
#include "core/engine/reports/health_keeper.hpp"

namespace caisson::engine {

namespace {

monitoring::PollerStatus poller_status(const Poller& poller, const threads::PollerSeat& seat) {
  const BatcherCounts sent = poller.outgoing().counts();
  return {.index = poller.options().index,
          .runs_inline = poller.runs_inline(),
          .core = seat.core,
          .pinned = seat.core >= 0,
          .running_on = poller.running_on(),
          .numa_node = seat.numa_node,
          .idle = std::string(config::name(poller.options().idle)),
          .priority = poller.options().priority,
          .turns = poller.turns(),
          .borrowed_turns = poller.borrowed_turns(),
          .naps = poller.naps(),
          .control_messages = sent.messages,
          .control_frames = sent.frames,
          .seals = sent.seals,
          .seal_frames = sent.seal_frames};
}

void describe_links(const links::Links& links, monitoring::NodeStatus& status) {
  status.clients = links.clients();
  for (const links::Difference& each : links.differences()) {
    status.problems.push_back(links::describe(each, status.replica));
    status.differences.push_back({each.peer, each.key, each.ours, each.theirs});
  }
}

// A status has to fit into one reply. The mirrors that were heard of longest ago, and then those
// that are farthest behind, stay.
void limit_mirrors(std::vector<monitoring::LogStatus>& logs) {
  constexpr size_t kMirrorsOfNodeMax = 2048;
  size_t all = 0;
  for (const monitoring::LogStatus& log : logs) all += log.mirrors.size();
  if (all <= kMirrorsOfNodeMax) return;
  for (monitoring::LogStatus& log : logs) {
    std::ranges::sort(log.mirrors, std::greater(), [](const monitoring::MirrorLag& mirror) {
      return std::pair(mirror.unheard_ms / 10'000, mirror.behind_bytes);
    });
    log.mirrors.resize(log.mirrors.size() * kMirrorsOfNodeMax / all);
  }
}

void describe_way(const links::Links& links, const Fabric& fabric, const Poller& poller,
                  monitoring::PeerStatus& peer) {
  const uint64_t since_ns = poller.suspects_since_ns(peer.id);
  const uint64_t now_ns = std::max(poller.clock().now_ns(), since_ns);
  peer.suspected_ms = since_ns == 0 ? 0 : (now_ns - since_ns) / 1'000'000 + 1;
  peer.loses_full_frames = fabric.loses_full_frames().has(peer.id);
  peer.link_problem = links.problem(peer.id);
  peer.twin = links.twin(peer.id);
}

}  // namespace

monitoring::NodeStatus EngineImpl::status() const {
  std::vector<monitoring::LogStatus> logs;
  for (const auto& each : logs_.all()) {
    if (steward_->is_ready(each->log.options().id)) logs.push_back(*each->log.status());
  }
  return status_with(std::move(logs));
}

monitoring::NodeStatus EngineImpl::published_status() const {
  std::vector<monitoring::LogStatus> logs;
  for (const auto& each : logs_.all()) logs.push_back(each->log.published_status());
  return status_with(std::move(logs));
}

monitoring::NodeStatus EngineImpl::status_with(std::vector<monitoring::LogStatus> logs) const {
  monitoring::NodeStatus status;
  status.version = version();
  status.cluster = config::to_hex(options_.cluster);
  status.replica = options_.replica;
  status.closed = closed();
  status.directory = options_.directory;
  status.port = options_.listen_port;
  status.tls = options_.tls.enabled;
  status.fabric = fabric_->traits().name;
  status.adapter = adapter_site_.name;
  status.adapter_numa_node = adapter_site_.numa_node;
  status.adapter_fault = fabric_->fault();
  status.persistence = config::name(options_.persistence);
  status.clock = threads::FastClock::instance().invariant() ? "tsc" : "kernel";
  status.cores_allowed = placement_.cores_allowed;
  status.numa_nodes = placement_.numa_nodes;
  status.warning = placement_.warning;
  for (size_t i = 0; i < pollers_.size(); ++i)
    status.pollers.push_back(poller_status(*pollers_[i], placement_.seats[i]));
  for (const PeerOptions& peer : peers()) {
    status.peers.push_back({peer.id, peer.host, peer.port, peer.spare});
    status.peers.back().site = peer.site;
    if (peer.id == options_.replica) continue;
    status.links[std::to_string(peer.id.value)] = !closed() && links_->up(peer.id) ? "up" : "down";
    if (!closed()) describe_way(*links_, *fabric_, first_poller(), status.peers.back());
  }
  status.problems = fabric_->problems();
  if (!closed()) {
    describe_links(*links_, status);
    status.certificates = certificates_->status(*links_);
  }
  const DirectMessages& direct = router_->direct_messages();
  status.express = {direct.sent(), direct.received(), direct.refused()};
  // Scripts rely on the first log, which an enlargement has moved to the end of the table.
  const auto usual =
      std::ranges::find(logs, steward_->catalogue()->usual_log, &monitoring::LogStatus::name);
  if (usual != logs.end()) std::rotate(logs.begin(), usual, usual + 1);
  status.logs = std::move(logs);
  limit_mirrors(status.logs);
  // Only frames that bypass the kernel need an address of their own.
  if (fabric_->traits().needs_peers_poller && !fabric_->traits().sockets)
    status.fabric_address = options_.dpdk.address.substr(0, options_.dpdk.address.find('/'));
  status.catalogue = steward_->status();
  health_->describe(status);
  return status;
}

}  // namespace caisson::engine
