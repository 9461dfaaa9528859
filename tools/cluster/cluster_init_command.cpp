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
#include "tools/cluster/init_files.hpp"
#include "tools/commands.hpp"
#include "tools/shared/cluster_plan.hpp"
#include "tools/shared/files.hpp"
#include "tools/shared/options.hpp"

namespace caisson::tools {

namespace {

namespace fs = std::filesystem;

struct InitOptions {
  std::vector<std::string> hosts;
  std::vector<std::string> spares;
  std::string standby;
  uint64_t round_trip_ms = config::kFarRoundTripUsDefault / 1000;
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
  std::string quorum = "majority";
  const CLI::App* command = nullptr;
};

// The host that directly follows the value of this option; empty: there is none.
std::string host_after(const InitOptions& options, const std::string& option) {
  size_t index = 0;
  bool follows = false;
  for (const CLI::Option* const each : options.command->parse_order()) {
    if (each->get_positional() && index < options.hosts.size()) {
      if (follows) return options.hosts[index];
      ++index;
    }
    follows = each->check_name(option);
  }
  return "";
}

// `cluster start` takes "--logs a b" for two logs. Here, scripts rely on b being a host.
void warn_of_logs_as_hosts(const InitOptions& options) {
  const std::string host = host_after(options, "--logs");
  if (options.logs.size() != 1 || !config::log_name_allowed(host)) return;
  std::fprintf(stderr,
               "warning: '%s' is taken for a host. If it is a log, remove the new files, and write "
               "commas: --logs %s,%s\n",
               host.c_str(), options.logs.front().c_str(), host.c_str());
}

// The mistake in the arguments; empty: there is none.
std::string init_mistake(const InitOptions& options) {
  if (options.hosts.size() > config::kVotersMax)
    return formatted("{} hosts are too many: name 1 to {}", options.hosts.size(),
                     config::kVotersMax);
  const size_t near = options.hosts.size() + options.spares.size();
  if (near + (options.standby.empty() ? 0 : 1) > config::kPeersMax)
    return formatted("--spares: a cluster has at most {} nodes", config::kPeersMax);
  if (!host_after(options, "--spares").empty())
    return "--spares: write commas between the spares, and name the voters before this option";
  for (const std::string& spare : options.spares) {
    if (spare.find_first_not_of("0123456789") == std::string::npos)
      return formatted("--spares: '{}' is no host: name the host of each spare", spare);
  }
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
  if (!options.fabric_addresses.empty() && options.fabric_addresses.size() != near)
    return "--fabric-addresses: name one for each host, spares included";
  return quorum_mistake(options.quorum, options.hosts.size());
}

Result<Cluster> plan_of_machines(const InitOptions& options) {
  std::vector<std::string> names = options.hosts;
  names.insert(names.end(), options.spares.begin(), options.spares.end());
  if (!options.standby.empty()) names.push_back(options.standby);
  std::vector<config::NodeAddress> hosts;
  for (const std::string& name : names) {
    const auto address = host_named(name, options.port);
    if (!address) return tl::unexpected(address.error());
    hosts.push_back(*address);
  }
  ClusterShape shape;
  shape.replicas = static_cast<uint32_t>(options.hosts.size());
  shape.logs = options.logs;
  shape.ring_bytes = options.ring_bytes;
  shape.quorum = options.quorum;
  shape.persistence =
      config::persistence_named(options.persistence).value_or(PersistenceMode::disk);
  shape.fabric = config::fabric_named(options.fabric).value_or(FabricKind::tcp);
  return plan_cluster(shape, hosts);
}

EngineOptions node_of_machine(const InitOptions& options, const Cluster& cluster, size_t index) {
  const fs::path archives =
      options.archive.empty() ? fs::path(options.data) / "archive" : fs::path(options.archive);
  EngineOptions node = plan_node(cluster, index, options.no_archive ? fs::path() : archives);
  node.directory = options.data;
  node.listen_host = "::";  // a host's name may stand for loopback there, or for a forwarded port
  node.tls = {true, "authority.crt", "node.crt", "node.key"};
  node.server.enabled = true;  // commands also reach a replica that an application embeds
  node.dpdk.ports = options.dpdk_ports;
  node.metrics = {config::plain_host(options.metrics.listen_host), options.metrics.port};
  if (!options.standby.empty()) {
    node.peers.back().site = "far";
    node.peers.back().round_trip_us = options.round_trip_ms * 1000;
  }
  if (!node.peers[index].site.empty()) {
    node.persistence = PersistenceMode::disk;
    node.choose_fabric(FabricKind::tcp);
    node.dpdk = {};
  } else if (!options.fabric_addresses.empty()) {
    (options.fabric == "dpdk" ? node.dpdk.address : node.verbs.address) =
        options.fabric_addresses[index];
  }
  return node;
}

fs::path node_home(const fs::path& directory, ReplicaId id) {
  return directory / formatted("node-{}", id);
}

Result<void> write_homes(const InitOptions& options, const Cluster& cluster) {
  const fs::path directory = options.directory;
  const links::KeyPairFiles authority{directory / "authority/authority.crt",
                                      directory / "authority/authority.key"};
  auto made = make_directories(directory / "authority").and_then([&] {
    return links::make_authority(cluster.uuid, authority);
  });
  std::vector<config::NodeAddress> hosts;
  hosts.reserve(cluster.replicas.size());
  for (const ClusterReplica& peer : cluster.replicas) hosts.push_back({peer.host, peer.port});
  Cluster clients = cluster;
  clients.directory = directory / "client";
  for (size_t i = 0; made && i < cluster.replicas.size(); ++i) {
    EngineOptions node = node_of_machine(options, cluster, i);
    avoid_collisions(hosts, i, node.listen_host, node.metrics);
    if (node.metrics.port < options.metrics.port)
      return fail(Code::invalid, "--metrics-port leaves no port for each node: use a lower one");
    const fs::path home = node_home(directory, node.replica);
    made = config::check(node);
    if (made)
      made =
          make_home(authority, home, "node", links::Identity::of_node(node.cluster, node.replica));
    if (made) made = write_text(home / "node.toml", config::to_toml(node));
  }
  if (made) {
    made = make_home(authority, clients.directory, "client",
                     links::Identity::of_client(cluster.uuid, "cli"));
  }
  return made ? write_client_file(clients) : made;
}

void print_homes(const InitOptions& options, const Cluster& cluster, bool json) {
  const fs::path directory = options.directory;
  Json nodes = Json::array();
  for (const ClusterReplica& peer : cluster.replicas) {
    const std::string address = config::address_text(peer.host, peer.port);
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
                       {"cluster", config::to_hex(cluster.uuid)},
                       {"fabric", config::name(cluster.fabric)},
                       {"persistence", config::name(cluster.persistence)},
                       {"nodes", nodes},
                       {"client", client},
                       {"authority", authority}});
  }
  std::printf("later starts leave out --create\n");
  for (const ClusterLog& log : cluster.logs) {
    if (options.standby.empty()) break;
    std::printf(
        "admit the standby: caisson member add --config %s --log %s --replica %u --standby\n",
        shell_word(client + "/client.toml").c_str(), log.name.c_str(),
        unsigned{cluster.replicas.back().id.value});
  }
  std::printf("clients use: --config %s\nkeep %s secret: it admits nodes and clients\n",
              shell_word(client + "/client.toml").c_str(), shell_word(authority).c_str());
}

Exit run_init(const InitOptions& options, bool json) {
  if (const std::string bad = init_mistake(options); !bad.empty()) return report_usage(bad, json);
  const auto cluster = plan_of_machines(options);
  if (!cluster) return report(cluster.error(), json);
  const auto written =
      fill_new_directory(options.directory, [&] { return write_homes(options, *cluster); });
  if (!written) return report(written.error(), json);
  print_homes(options, *cluster, json);
  warn_of_logs_as_hosts(options);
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
  options->command = command;
  command
      ->add_option(
          "--spares", options->spares,
          "further hosts, with commas, which take part in nothing until caisson member add")
      ->delimiter(',')
      ->allow_extra_args(false);
  command->add_option("--quorum", options->quorum, kQuorumHelp)->capture_default_str();
  CLI::Option* const standby = command->add_option("--standby", options->standby,
                                                   "a host at another site, with TCP and a disk");
  command
      ->add_option("--round-trip-ms", options->round_trip_ms, "the longest round trip to that site")
      ->check(CLI::Range(config::kFarRoundTripUsMin / 1000, uint64_t{3000}))
      ->needs(standby)
      ->capture_default_str();
  command->add_option("--port", options->port, "the port of hosts that name none")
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
  command
      ->add_option("--logs", options->logs, "the names of the logs, with commas; main if not given")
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
  add_metrics(command, options->metrics, config::kVotersMax);
  command->add_option("--dpdk-ports", options->dpdk_ports, "dpdk.ports of all hosts")
      ->allow_extra_args(false);
}

}  // namespace caisson::tools
