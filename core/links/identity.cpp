// SPDX-License-Identifier: BSD-3-Clause
#include "core/links/identity.hpp"

#include <algorithm>
#include <charconv>
#include <utility>

#include "base/text.hpp"
#include "core/config/mirror_config.hpp"

namespace caisson::links {
namespace {
constexpr std::string_view kScheme = "caisson://";
constexpr size_t kUuidDigits = 32;
}  // namespace

Identity Identity::of_node(const config::ClusterUuid& cluster, ReplicaId id) {
  return Identity{cluster, PeerRole::node, id, {}};
}

Identity Identity::of_client(const config::ClusterUuid& cluster, std::string name) {
  return Identity{cluster, PeerRole::client, ReplicaId{}, std::move(name)};
}

Identity Identity::of_mirror(const config::ClusterUuid& cluster, std::string name) {
  return Identity{cluster, PeerRole::mirror, ReplicaId{}, std::move(name)};
}

Identity Identity::of_command_at(const Identity& node) {
  if (node.role == PeerRole::mirror) return of_client(node.cluster, "mirror-" + node.client);
  return of_client(node.cluster, formatted("node-{}", node.node));
}

std::string to_uri(const Identity& identity) {
  const std::string start = std::string(kScheme) + config::to_hex(identity.cluster);
  if (identity.role == PeerRole::node) return formatted("{}/node/{}", start, identity.node);
  return start + (identity.role == PeerRole::mirror ? "/mirror/" : "/client/") + identity.client;
}

std::optional<Identity> parse_identity(std::string_view uri) {
  if (!uri.starts_with(kScheme)) return std::nullopt;
  uri.remove_prefix(kScheme.size());
  const std::string_view digits = uri.substr(0, kUuidDigits);
  if (digits.contains('-')) return std::nullopt;
  const auto cluster = config::parse_cluster_uuid(digits);
  if (!cluster) return std::nullopt;
  uri.remove_prefix(digits.size());
  if (uri.starts_with("/client/")) {
    uri.remove_prefix(8);
    if (!config::client_name_allowed(uri)) return std::nullopt;
    return Identity::of_client(*cluster, std::string(uri));
  }
  if (uri.starts_with("/mirror/")) {
    uri.remove_prefix(8);
    if (!config::mirror_name_allowed(uri)) return std::nullopt;
    return Identity::of_mirror(*cluster, std::string(uri));
  }
  if (!uri.starts_with("/node/")) return std::nullopt;
  uri.remove_prefix(6);
  uint8_t id = 0;
  const auto [end, status] = std::from_chars(uri.data(), uri.data() + uri.size(), id);
  if (status != std::errc{} || end != uri.data() + uri.size() || uri.front() == '0' ||
      id > kReplicaIdMax) {
    return std::nullopt;
  }
  return Identity::of_node(*cluster, ReplicaId{id});
}

config::Holder holder_of(const Identity& identity, std::string key) {
  if (identity.role == PeerRole::node) return {formatted("node:{}", identity.node), std::move(key)};
  return {(identity.role == PeerRole::mirror ? "mirror:" : "client:") + identity.client,
          std::move(key)};
}

std::string describe(const Identity& identity) {
  if (identity.role == PeerRole::node) return formatted("node {}", identity.node);
  return (identity.role == PeerRole::mirror ? "mirror " : "client ") + identity.client;
}

}  // namespace caisson::links
