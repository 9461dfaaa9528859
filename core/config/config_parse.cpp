// SPDX-License-Identifier: BSD-3-Clause
// From TOML to EngineOptions, by the rows of keys.cpp.
#include <algorithm>
#include <string>

#include "core/config/keys.hpp"

namespace caisson::config {
namespace {

// For a field in which 0 means that the key is left out.
void refuse_zero(Table& table, std::string_view key, uint64_t value, const std::string& cure) {
  if (value == 0 && table.has(key))
    table.findings().refuse(table.key(key), "0 is not allowed: " + cure);
}

void read_node(Table& table, EngineOptions& options) {
  keys::read(table, keys::of_node(options));
  refuse_zero(
      table, "listen_port", options.listen_port,
      "use a whole number from 1 to 65535, or leave it out for the port of this node's [[peer]]");
  options.choose_fabric(options.fabric);
}

void read_peer(Table& table, EngineOptions& options) {
  PeerOptions& peer = options.peers.emplace_back();
  keys::read(table, keys::of_peer(peer));
  refuse_zero(table, "round_trip_us", peer.round_trip_us, "leave it out for the default");
}

void read_failure_detection(Table& table, EngineOptions& options) {
  keys::read(table, keys::of_failure_detection(options));
  if (!table.has("link_hint_us"))
    options.link_hint_us = std::min(options.link_hint_us, options.suspect_after_us);
}

void read_all(Table& root, EngineOptions& options) {
  if (root.has("client") && !root.has("node")) {
    root.find("client");
    return root.findings().refuse("client",
                                  "this is the file of a client, but the files of a replica are "
                                  "needed: name the file of a node, on its machine");
  }
  if (root.has("mirror") && !root.has("node")) {
    root.find("mirror");
    return root.findings().refuse("mirror",
                                  "this is the file of a mirror, which only caisson mirror, read "
                                  "and tail take: name the file of a node");
  }
  with_table(root, "cluster", [&](Table& table) { read_cluster(table, options); });
  with_table(root, "node", [&](Table& table) { read_node(table, options); });
  with_table(root, "verbs", [&](Table& table) { read_verbs(table, options.verbs); });
  with_table(root, "dpdk", [&](Table& table) { read_dpdk(table, options.dpdk); });
  for_each_table(root, "peer", kPeersMax, [&](Table& table) { read_peer(table, options); });
  with_table(root, "tls", [&](Table& table) { read_tls(table, options.tls); });
  for_each_table(root, "log", kLogsMax, [&](Table& table) {
    keys::read(table, keys::of_log(options.logs.emplace_back()));
  });
  with_table(root, "server",
             [&](Table& table) { keys::read(table, keys::of_server(options.server)); });
  if (root.has("metrics"))
    with_table(root, "metrics", [&](Table& table) { read_metrics(table, options.metrics); });
  with_table(root, "poller", [&](Table& table) { keys::read(table, keys::of_poller(options)); });
  with_table(root, "failure_detection",
             [&](Table& table) { read_failure_detection(table, options); });
  with_table(root, "logging", [&](Table& table) { read_logging(table, options); });
  root.finish();
}

// Most nodes listen where their own [[peer]] says, so a configuration need not repeat it.
void fill_listen(EngineOptions& options) {
  for (const PeerOptions& peer : options.peers) {
    if (peer.id != options.replica) continue;
    if (options.listen_host.empty()) options.listen_host = peer.host;
    if (options.listen_port == 0) options.listen_port = peer.port;
  }
}

}  // namespace

void read_cluster(Table& table, EngineOptions& options) {
  keys::read(table, keys::of_cluster(options));
}
void read_logging(Table& table, EngineOptions& options) {
  keys::read(table, keys::of_logging(options));
}
void read_verbs(Table& table, VerbsOptions& verbs) { keys::read(table, keys::of_verbs(verbs)); }
void read_dpdk(Table& table, DpdkOptions& dpdk) { keys::read(table, keys::of_dpdk(dpdk)); }
void read_tls(Table& table, TlsOptions& tls) { keys::read(table, keys::of_tls(tls)); }

void read_metrics(Table& table, MetricsOptions& metrics) {
  keys::read(table, keys::of_metrics(metrics));
  refuse_zero(table, "port", metrics.port,
              "use a whole number from 1 to 65535, or leave [metrics] out to serve none");
}

Result<EngineOptions> parse_config(std::string_view text, std::string_view source,
                                   const std::filesystem::path& base) {
  EngineOptions options;
  options.listen_host.clear();
  const auto read =
      read_toml(text, source, base, "docs/reference/configuration.md", [&](Table& root) {
        read_all(root, options);
        if (root.findings().failed()) return;
        fill_listen(options);
        if (const auto found = find_violation(options)) {
          root.findings().refuse(found->key, found->sentence, found->code);
        }
      });
  if (!read) return tl::unexpected(read.error());
  std::sort(options.peers.begin(), options.peers.end(),
            [](const PeerOptions& a, const PeerOptions& b) { return a.id < b.id; });
  return options;
}

}  // namespace caisson::config
