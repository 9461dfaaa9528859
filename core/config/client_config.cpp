// SPDX-License-Identifier: BSD-3-Clause
#include "core/config/client_config.hpp"

#include <charconv>

#include "base/text.hpp"
#include "core/config/address.hpp"
#include "core/config/mirror_config.hpp"
#include "core/config/toml_reader.hpp"

namespace caisson::config {

namespace {

constexpr uint64_t kClientTimeoutMsMax = 86'400'000;

void read_client(Table& table, ClientOptions& options) {
  table.words("addresses", options.addresses, R"(["10.0.0.1:7711"])");
  if (options.addresses.empty())
    table.missing("addresses", R"(list some nodes, as ["10.0.0.1:7711"])");
  table.text("name", options.name);
  table.flag("mirrors", options.mirrors);
  uint64_t timeout_ms = options.timeout_ns / 1'000'000;
  table.number_within("timeout_ms", timeout_ms, 1, kClientTimeoutMsMax);
  options.timeout_ns = timeout_ms * 1'000'000;
}

void read_cluster_of_client(Table& table, ClientOptions& options) {
  std::string text;
  if (!table.text("uuid", text)) return;
  const auto uuid = parse_cluster_uuid(text);
  if (!uuid) return table.findings().refuse(table.key("uuid"), uuid.error().message);
  options.cluster = *uuid;
}

}  // namespace

std::optional<NodeAddress> parse_address(std::string_view text) {
  const size_t colon = text.rfind(':');
  if (colon == std::string_view::npos || colon == 0) return std::nullopt;
  NodeAddress address{plain_host(std::string(text.substr(0, colon))), 0};
  const char* const end = text.data() + text.size();
  const auto [stop, error] = std::from_chars(text.data() + colon + 1, end, address.port);
  const bool plain =
      std::ranges::none_of(address.host, [](char c) { return c <= ' ' || c == '/' || c == '['; });
  const bool bare_ipv6 = address.host.contains(':') && text.front() != '[';
  if (error != std::errc() || stop != end || address.port == 0 || !plain || bare_ipv6)
    return std::nullopt;
  return address;
}

std::optional<Violation> find_violation(const ClientOptions& options) {
  if (options.addresses.empty() || options.addresses.size() > kAddressesMax) {
    return Violation{"client.addresses", formatted("has {} addresses: list 1 to {} nodes",
                                                   options.addresses.size(), kAddressesMax)};
  }
  for (const std::string& address : options.addresses) {
    if (parse_address(address)) continue;
    return Violation{
        "client.addresses",
        found_text(toml::value(address)) + R"( is no address: write "host:port", or "[::1]:port")"};
  }
  if (!client_name_allowed(options.name))
    return Violation{"client.name", "is no client name: use 1 to 64 of A-Z a-z 0-9 - _ . @"};
  if (!options.tls.enabled && options.cluster == ClusterUuid{}) {
    return Violation{"cluster.uuid",
                     "is missing: without a certificate, copy it from the file of a node"};
  }
  return find_tls_violation(options.tls);
}

ClientOptions client_beside(const EngineOptions& node) {
  ClientOptions options;
  for (const PeerOptions& peer : node.peers)
    options.addresses.push_back(address_text(peer.host, peer.port));
  options.tls = node.tls;
  options.cluster = node.cluster;
  options.name = formatted("node-{}", node.replica);
  return options;
}

bool is_client_config(std::string_view text) {
  bool found = false;
  // The caller reports the errors of the text when it parses it.
  (void)read_toml(text, "", {}, "", [&](Table& root) { found = root.has("client"); });
  return found;
}

Result<ClientOptions> parse_client_config(std::string_view text, std::string_view source,
                                          const std::filesystem::path& base) {
  if (is_mirror_config(text)) {
    const auto mirror = parse_mirror_config(text, source, base);
    if (mirror && mirror->listen_port == 0) {
      return fail(Code::invalid,
                  std::string(source) + ": this mirror serves no clients: set mirror.listen_port");
    }
    return mirror.map([](const MirrorOptions& of) { return client_beside(of); });
  }
  ClientOptions options;
  bool of_node = false;
  const auto read =
      read_toml(text, source, base, "docs/reference/configuration.md", [&](Table& root) {
        of_node = root.has("node");
        if (of_node) return;
        with_table(root, "client", [&](Table& table) { read_client(table, options); });
        with_table(root, "cluster", [&](Table& table) { read_cluster_of_client(table, options); });
        with_table(root, "tls", [&](Table& table) { read_tls(table, options.tls); });
        root.finish();
        if (root.findings().failed()) return;
        if (const auto found = find_violation(options))
          root.findings().refuse(found->key, found->sentence);
      });
  if (!read) return tl::unexpected(read.error());
  if (!of_node) return options;
  return parse_config(text, source, base).map([](const auto& of) { return client_beside(of); });
}

Result<ClientOptions> load_client_config(const std::filesystem::path& path) {
  return read_config_file(path).and_then([&](const std::string& text) {
    return parse_client_config(text, path.string(), base_of(path));
  });
}

}  // namespace caisson::config
