// SPDX-License-Identifier: BSD-3-Clause
// A client's configuration: one TOML file, explained in docs/reference/configuration.md, that fills
// ClientOptions.
#pragma once

#include "caisson/client.hpp"
#include "core/config/config.hpp"

namespace caisson::config {

inline constexpr size_t kAddressesMax = 64;

struct NodeAddress {
  std::string host;
  uint16_t port = 0;
  bool operator==(const NodeAddress&) const = default;
};
// "host:port" or "[IPv6 address]:port".
std::optional<NodeAddress> parse_address(std::string_view text);

std::optional<Violation> find_violation(const ClientOptions& options);

// A client that runs beside this node, and shows the node's certificate.
ClientOptions client_beside(const EngineOptions& node);

// True if the text has a table [client].
bool is_client_config(std::string_view text);
// As parse_config() and load_config(). They take a node's file, too.
Result<ClientOptions> parse_client_config(std::string_view text, std::string_view source,
                                          const std::filesystem::path& base = {});
Result<ClientOptions> load_client_config(const std::filesystem::path& path);

}  // namespace caisson::config
