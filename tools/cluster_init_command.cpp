// SPDX-License-Identifier: BSD-3-Clause
// `caisson cluster init`: writes the files of a cluster of several machines, and starts nothing.
//
//   authority/     the certificate authority. Only new certificates need it.
//   node-N/        node.toml, node.crt, node.key, authority.crt: for the Nth host
//   client/        client.toml, client.crt, client.key, authority.crt
#include <algorithm>
#include <cstdio>
#include <span>

#include "base/shell_word.hpp"
#include "base/text.hpp"
#include "core/config/address.hpp"
#include "core/config/client_config.hpp"
#include "core/config/sites.hpp"
#include "core/links/certs.hpp"
#include "tools/commands.hpp"
#include "tools/init_files.hpp"
#include "tools/shared/cluster.hpp"
#include "tools/shared/files.hpp"
#include "tools/shared/options.hpp"

namespace caisson::tools {

namespace {

namespace fs = std::filesystem;

struct InitOptions {
  std::vector<std::string> hosts;
  std::string standby;
  uint64_t round_trip_ms = engine::kFarRoundTripUsDefault / 1000;
  std::string directory;
  uint16_t port = 7711;
  std::string data = "data";
  std::string archive;  // empty: in `data`
  bool no_archive = false;
  std::vector<std::string> logs{"main"};
  uint64_t ring_bytes = uint64_t{256} << 20;
  std::string fabric = "tcp";
  std::string persistence;
  std::vector<std::string> fabric_addresses;
  std::vector<std::string> dpdk_ports;
  MetricsOptions metrics;
};

// The mistake in the arguments; empty: there is none.
std::string init_mistake(const InitOptions& options) {
  if (options.hosts.size() > engine::kVotersMax)
    return formatted("{} hosts are too many: name 1 to {}", options.hosts.size(),
                     engine::kVotersMax);
  if (options.fabric != "tcp" && options.persistence.empty()) {
    return formatted(
        "--fabric {} needs --persistence: {}real, on persistent memory, or emulated, "
        "which survives no loss of power",
        options.fabric, options.fabric == "verbs" ? "disk, " : "");
  }
  if (options.fabric != "tcp" && options.fabric_addresses.empty())
    return formatted("--fabric {} needs --fabric-addresses: one for each host", options.fabric);
  if (options.fabric == "dpdk" && options.dpdk_ports.empty())
    return "--fabric dpdk needs --dpdk-ports";
  if (options.fabric == "tcp" && !options.fabric_addresses.empty())
    return "--fabric-addresses is for --fabric verbs or dpdk: leave it out";
  if (!options.fabric_addresses.empty() && options.fabric_addresses.size() != options.hosts.size())
    return "--fabric-addresses: name one for each host";
  return "";
}

// The settings that all nodes have in common.
Result<EngineOptions> common_options(const InitOptions& options) {
  const auto uuid = random_uuid();
  if (!uuid) return tl::unexpected(uuid.error());
  EngineOptions node;
  node.cluster = *uuid;
  node.directory = options.data;
  node.listen_host = "::";  // a host's name may stand for loopback there, or for a forwarded port
  node.persistence = engine::persistence_named(options.persistence).value_or(PersistenceMode::disk);
  node.choose_fabric(engine::fabric_named(options.fabric).value_or(FabricKind::tcp));
  node.tls = {true, "authority.crt", "node.crt", "node.key"};
  node.dpdk.ports = options.dpdk_ports;
  node.metrics = {engine::plain_host(options.metrics.listen_host), options.metrics.port};
  std::vector<std::string> hosts = options.hosts;
  if (!options.standby.empty()) hosts.push_back(options.standby);
  for (const std::string& host : hosts) {
    const auto address = host_named(host, options.port);
    if (!address) return tl::unexpected(address.error());
    node.peers.push_back(
        {id_of(static_cast<unsigned>(node.peers.size()) + 1), address->host, address->port, ""});
  }
  if (!options.standby.empty()) {
    node.peers.back().spare = true;
    node.peers.back().site = "far";
    node.peers.back().round_trip_us = options.round_trip_ms * 1000;
  }
  for (const std::string& name : options.logs) {
    LogOptions& log = node.logs.emplace_back();
    log.name = name;
    log.id = node.logs.size();
    log.ring_bytes = options.ring_bytes;
    log.absent = AbsentPolicy::demote;
    const fs::path archives =
        options.archive.empty() ? fs::path(options.data) / "archive" : fs::path(options.archive);
    if (!options.no_archive) log.archive = archives / name;
  }
  return node;
}

fs::path node_home(const fs::path& directory, ReplicaId id) {
  return directory / formatted("node-{}", id);
}

Result<void> write_homes(const InitOptions& options, const EngineOptions& common) {
  const fs::path directory = options.directory;
  const engine::KeyPairFiles authority{directory / "authority/authority.crt",
                                       directory / "authority/authority.key"};
  auto made = make_directories(directory / "authority").and_then([&] {
    return engine::make_authority(common.cluster, authority);
  });
  std::vector<engine::NodeAddress> hosts;
  hosts.reserve(common.peers.size());
  for (const PeerOptions& peer : common.peers) hosts.push_back({peer.host, peer.port});
  Cluster clients;
  clients.directory = directory / "client";
  for (size_t i = 0; made && i < common.peers.size(); ++i) {
    const PeerOptions& peer = common.peers[i];
    clients.replicas.push_back({peer.id, peer.host, peer.port});
    EngineOptions node = common;
    node.replica = peer.id;
    node.listen_port = peer.port;
    avoid_collisions(hosts, i, node.listen_host, node.metrics);
    if (peer.spare) {
      node.persistence = PersistenceMode::disk;
      node.choose_fabric(FabricKind::tcp);
      node.dpdk = {};
    } else if (!options.fabric_addresses.empty()) {
      (options.fabric == "dpdk" ? node.dpdk.address : node.verbs.address) =
          options.fabric_addresses[i];
    }
    const fs::path home = node_home(directory, peer.id);
    made = engine::check(node);
    if (made)
      made = make_home(authority, home, "node", engine::Identity::of_node(node.cluster, peer.id));
    if (made) made = write_text(home / "node.toml", engine::to_toml(node));
  }
  if (made) {
    made = make_home(authority, clients.directory, "client",
                     engine::Identity::of_client(common.cluster, "cli"));
  }
  return made ? write_client_file(clients) : made;
}

void print_homes(const fs::path& directory, const EngineOptions& common, bool json) {
  Json nodes = Json::array();
  for (const PeerOptions& peer : common.peers) {
    const std::string address = engine::address_text(peer.host, peer.port);
    const std::string home = node_home(directory, peer.id).string();
    nodes.push_back({{"id", peer.id.value}, {"address", address}, {"directory", home}});
    if (json) continue;
    std::printf("copy %s to %s, and run there: caisson node --config node-%u/node.toml --create\n",
                shell_word(home).c_str(), peer.host.c_str(), unsigned{peer.id.value});
  }
  const std::string client = (directory / "client").string();
  const std::string authority = (directory / "authority").string();
  if (json) {
    return print_json({{"ok", true},
                       {"cluster", engine::to_hex(common.cluster)},
                       {"fabric", engine::name(common.fabric)},
                       {"persistence", engine::name(common.persistence)},
                       {"nodes", nodes},
                       {"client", client},
                       {"authority", authority}});
  }
  std::printf("later starts leave out --create\n");
  for (const LogOptions& log : common.logs) {
    if (!common.peers.back().spare) break;
    std::printf(
        "admit the standby: caisson member add --config %s --log %s --replica %u --standby\n",
        shell_word(client + "/client.toml").c_str(), log.name.c_str(),
        unsigned{common.peers.back().id.value});
  }
  std::printf("clients use: --config %s\nkeep %s secret: it admits nodes and clients\n",
              shell_word(client + "/client.toml").c_str(), shell_word(authority).c_str());
}

Exit run_init(const InitOptions& options, bool json) {
  if (const std::string bad = init_mistake(options); !bad.empty()) return report_usage(bad, json);
  const auto common = common_options(options);
  if (!common) return report(common.error(), json);
  const auto written =
      fill_new_directory(options.directory, [&] { return write_homes(options, *common); });
  if (!written) return report(written.error(), json);
  print_homes(options.directory, *common, json);
  return Exit::ok;
}

}  // namespace

void add_cluster_init(Commands& commands, CLI::App& group) {
  auto options = std::make_shared<InitOptions>();
  CLI::App* command = commands.add(
      group, "init", "write a directory for each machine of a new cluster, and one for clients",
      "  caisson cluster init --dir D alpha beta gamma\n"
      "  caisson cluster init --dir D alpha beta gamma --standby far.example\n"
      "  caisson cluster init --dir D 10.0.0.1:7001 10.0.0.2:7002 [fd00::3]:7003\n"
      "  caisson cluster init --dir D --fabric verbs --persistence real --data /mnt/pmem0/caisson "
      "--archive /var/lib/caisson "
      "--fabric-addresses 10.1.0.1,10.1.0.2,10.1.0.3 a b c\n",
      options, run_init);
  command->add_option("hosts", options->hosts, "NAME or NAME:PORT, as all machines reach it")
      ->required();
  add_directory(command, options->directory, "a new directory for the files");
  CLI::Option* const standby = command->add_option("--standby", options->standby,
                                                   "a host at another site, with TCP and a disk");
  command->add_option("--round-trip-ms", options->round_trip_ms, "to that site, at most")
      ->check(CLI::Range(engine::kFarRoundTripUsMin / 1000, uint64_t{3000}))
      ->needs(standby)
      ->capture_default_str();
  command->add_option("--port", options->port, "of hosts that name none")
      ->check(CLI::Range(1, 65535))
      ->capture_default_str();
  command
      ->add_option("--data", options->data,
                   "the directory of the regions; a relative path starts at node.toml")
      ->capture_default_str();
  CLI::Option* const archive =
      command->add_option("--archive", options->archive,
                          "the directory for the entries that do not fit into the rings; "
                          "DATA/archive unless it is given");
  command->add_flag("--no-archive", options->no_archive, "the rings hold all entries")
      ->excludes(archive);
  command->add_option("--logs", options->logs, "names, with commas")
      ->delimiter(',')
      ->allow_extra_args(false);
  add_bytes(command, "--ring-bytes", options->ring_bytes, "of each log: a power of two (256MiB)");
  command->add_option("--fabric", options->fabric, "how entries travel")
      ->check(CLI::IsMember({"tcp", "verbs", "dpdk"}))
      ->capture_default_str();
  command->add_option("--persistence", options->persistence, "with tcp: disk, unless it is given")
      ->check(CLI::IsMember({"disk", "real", "emulated"}));
  command
      ->add_option("--fabric-addresses", options->fabric_addresses,
                   "verbs.address or dpdk.address of each host, with commas")
      ->delimiter(',')
      ->allow_extra_args(false);
  add_metrics(command, options->metrics, engine::kVotersMax);
  command->add_option("--dpdk-ports", options->dpdk_ports, "dpdk.ports of all hosts")
      ->allow_extra_args(false);
}

}  // namespace caisson::tools
