// SPDX-License-Identifier: BSD-3-Clause
// The identity of one end of a link, as a URI. Only a certificate proves it (R41).
//   caisson://<cluster uuid, 32 hex digits>/node/<1 … 63>
//   caisson://<cluster uuid, 32 hex digits>/client/<name>
//   caisson://<cluster uuid, 32 hex digits>/mirror/<name>
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "caisson/types.hpp"
#include "core/config/bans.hpp"
#include "core/config/config.hpp"

namespace caisson::links {

// A mirror gets the bytes of rings, with the secret that no client may know (P14).
enum class PeerRole : uint8_t { node = 1, client = 2, mirror = 3 };

struct Identity {
  config::ClusterUuid cluster{};
  PeerRole role = PeerRole::client;
  ReplicaId node;      // role node
  std::string client;  // the name of a client or a mirror
  bool operator==(const Identity&) const = default;

  static Identity of_node(const config::ClusterUuid& cluster, ReplicaId id);
  static Identity of_client(const config::ClusterUuid& cluster, std::string name);
  static Identity of_mirror(const config::ClusterUuid& cluster, std::string name);
  // The identity of a command that runs beside a node or a mirror, and shows its certificate: the
  // client "node-2", or "mirror-NAME".
  static Identity of_command_at(const Identity& node);
};

std::string to_uri(const Identity& identity);
std::optional<Identity> parse_identity(std::string_view uri);

// "node 2", "client ops" or "mirror west", for people.
std::string describe(const Identity& identity);

config::Holder holder_of(const Identity& identity, std::string key = {});

}  // namespace caisson::links
