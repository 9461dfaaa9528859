// SPDX-License-Identifier: BSD-3-Clause
#include "tools/shared/cluster_plan.hpp"

namespace caisson::tools {

std::string quorum_mistake(const std::string& quorum, size_t voters) {
  if (quorum == "majority" || quorum == "all") return "";
  for (size_t copies = 2; copies <= voters; ++copies) {
    if (quorum == std::to_string(copies)) return "";
  }
  return "--quorum: '" + quorum +
         "' is no quorum system: use majority, all, or how many copies commit, 2 to the number "
         "of replicas";
}

Result<Cluster> plan_cluster(const ClusterShape& shape,
                             std::span<const config::NodeAddress> hosts) {
  const auto uuid = random_uuid();
  if (!uuid) return tl::unexpected(uuid.error());
  Cluster cluster;
  cluster.uuid = *uuid;
  cluster.persistence = shape.persistence;
  cluster.fabric = shape.fabric;
  for (size_t i = 0; i < hosts.size(); ++i) {
    cluster.replicas.push_back({ReplicaId{static_cast<uint8_t>(i + 1)}, hosts[i].host,
                                hosts[i].port, i >= shape.replicas});
  }
  for (size_t i = 0; i < shape.logs.size(); ++i) {
    LogOptions log;
    log.ring_bytes = shape.ring_bytes;
    const auto own = shape.quorum_of.find(shape.logs[i]);
    cluster.logs.push_back({shape.logs[i], i + 1, shape.ring_bytes, config::entry_bytes_max_of(log),
                            own != shape.quorum_of.end() ? own->second : shape.quorum});
  }
  return cluster;
}

EngineOptions plan_node(const Cluster& cluster, size_t index,
                        const std::filesystem::path& archives) {
  const ClusterReplica& self = cluster.replicas[index];
  EngineOptions node;
  node.cluster = cluster.uuid;
  node.replica = self.id;
  node.listen_host = self.host;
  node.listen_port = self.port;
  node.persistence = cluster.persistence;
  node.choose_fabric(cluster.fabric);
  for (const ClusterReplica& peer : cluster.replicas)
    node.peers.push_back({peer.id, peer.host, peer.port, "", peer.spare});
  for (const ClusterLog& planned : cluster.logs) {
    LogOptions& log = node.logs.emplace_back();
    log.name = planned.name;
    log.id = planned.id;
    log.ring_bytes = planned.ring_bytes;
    log.absent = AbsentPolicy::demote;
    if (!archives.empty()) log.archive = archives / log.name;
    if (planned.quorum == "all") {
      log.quorum = Quorums::all;
    } else if (planned.quorum != "majority") {
      log.quorum = Quorums::flexible;
      log.commit_quorum = static_cast<uint32_t>(std::stoul(planned.quorum));
    }
  }
  return node;
}

}  // namespace caisson::tools
