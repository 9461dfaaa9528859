// SPDX-License-Identifier: BSD-3-Clause
// The configuration file of a client, as commands read and write it.
#include <nlohmann/json.hpp>

#include "base/text.hpp"
#include "core/client/catalogue_calls.hpp"
#include "core/client/remote_log.hpp"
#include "core/config/address.hpp"
#include "core/engine/catalogue/node_options.hpp"
#include "tools/shared/cluster.hpp"
#include "tools/shared/files.hpp"
#include "tools/shared/mirror_file.hpp"

namespace caisson::tools {

namespace {

// The answers of the cluster take the place of a node's file.
Result<void> take_shape(engine::RemoteLog& nodes, Cluster& cluster) {
  const auto status = nodes.node_status();
  if (!status) return tl::unexpected(status.error());
  cluster.fabric = config::fabric_named(status->fabric).value_or(cluster.fabric);
  cluster.persistence =
      config::persistence_named(status->persistence).value_or(cluster.persistence);
  if (status->catalogue) {
    return client::ask_catalogue(nodes).map([&](const catalogue::Catalogue& known) {
      for (const PeerOptions& peer : engine::peers_of({}, known))
        cluster.replicas.push_back({peer.id, peer.host, peer.port, peer.spare});
      take_logs(known, cluster);
    });
  }
  for (const auto& peer : status->peers)
    cluster.replicas.push_back({peer.id, peer.host, peer.port, peer.spare});
  std::ranges::sort(cluster.replicas, {}, &ClusterReplica::id);
  for (const auto& log : status->logs)
    cluster.logs.push_back({log.name, log.id, log.ring_bytes, log.entry_bytes_max});
  if (cluster.logs.empty()) return fail(Code::invalid, "a node names no log: is it caisson?");
  return {};
}

}  // namespace

Result<Cluster> load_cluster_of_file(const std::filesystem::path& file) {
  if (names_mirrors(file)) {
    return fail(Code::unsupported,
                formatted("'{}' names mirrors, which serve only read, tail and mirror status: use "
                          "the file of a node, or of a client of the nodes",
                          file.string()));
  }
  const auto text = config::read_config_file(file);
  if (!text || !config::is_client_config(*text)) return load_cluster_of_node(file);
  const auto options = config::parse_client_config(*text, file.string(), config::base_of(file));
  if (!options) return tl::unexpected(options.error());
  client::ClientContext context(*options);
  context.stay_briefly();
  const auto credentials = context.credentials();
  if (!credentials) return tl::unexpected(credentials.error());
  Cluster cluster;
  cluster.directory = config::base_of(file).lexically_normal();
  cluster.node_file = cluster.directory / file.filename();
  cluster.node.emplace().tls = options->tls;
  cluster.node->cluster = cluster.uuid = credentials->self.cluster;
  cluster.client_name = options->name;
  engine::RemoteLog nodes(context, {});
  return take_shape(nodes, cluster).map([&] { return cluster; });
}

Result<void> write_client_file(const Cluster& cluster) {
  std::string addresses;
  for (const ClusterReplica& replica : cluster.replicas) {
    addresses += (addresses.empty() ? "" : ", ") +
                 nlohmann::json(config::address_text(replica.host, replica.port)).dump();
  }
  return write_text(cluster.client_file(),
                    "# A client of this cluster. Every key is explained in "
                    "docs/reference/configuration.md.\n\n[client]\naddresses = [" +
                        addresses + "]\n" + (cluster.of_mirrors ? "mirrors = true\n" : "") +
                        "\n[tls]\nca = \"authority.crt\"\ncertificate = \"client.crt\"\nkey = "
                        "\"client.key\"\n");
}

}  // namespace caisson::tools
