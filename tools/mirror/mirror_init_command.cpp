// SPDX-License-Identifier: BSD-3-Clause
// `caisson mirror init`: writes the files of a chain or a tree of mirrors, and starts nothing.
//
//   mirror-NAME/   mirror.toml, mirror.crt, mirror.key, authority.crt: for one host
//   client/        client.toml, client.crt, client.key, authority.crt: reads from the mirrors
#include <algorithm>
#include <span>

#include "base/shell_word.hpp"
#include "base/text.hpp"
#include "core/config/address.hpp"
#include "core/config/mirror_config.hpp"
#include "core/feed/feed_format.hpp"
#include "core/feed/tree.hpp"
#include "tools/cluster/init_files.hpp"
#include "tools/commands.hpp"
#include "tools/shared/files.hpp"
#include "tools/shared/options.hpp"

namespace caisson::tools {

namespace {

struct MirrorInitOptions {
  std::vector<std::string> hosts;
  LogChoice choice;
  std::string authority;
  std::string out;
  size_t fan_out = 1;
  uint16_t port = 7712;
  std::vector<std::string> logs;
  uint64_t ring_bytes = 0;  // 0: that of the members
  std::string archive;
  std::vector<std::string> fabric_addresses;
  MetricsOptions metrics;
};

using MirrorHosts = std::vector<config::NodeAddress>;

Result<MirrorHosts> mirror_hosts(const MirrorInitOptions& options, const Cluster& cluster) {
  MirrorHosts hosts;
  for (const std::string& text : options.hosts) {
    const auto host = host_named(text, options.port);
    if (!host) return tl::unexpected(host.error());
    const bool of_member = std::ranges::any_of(cluster.replicas, [&](const ClusterReplica& one) {
      return one.host == host->host && one.port == host->port;
    });
    if (of_member || std::ranges::count(hosts, *host) != 0) {
      return fail(Code::invalid, formatted("'{}' is the address of {}: give each its own port",
                                           text, of_member ? "a member" : "two mirrors"));
    }
    hosts.push_back(*host);
  }
  return hosts;
}

// A mirror is named after its host, and after its port, too, unless that is the usual one.
std::string mirror_name_of(const config::NodeAddress& address) {
  const std::string port =
      address.port == MirrorInitOptions().port ? "" : formatted("-{}", address.port);
  std::string name = address.host.substr(0, config::kMirrorNameBytesMax - port.size());
  std::ranges::replace_if(
      name, [](char c) { return c == ':' || c == '%'; }, '-');
  return name + port;
}

// The members come last. Each mirror begins with another one, so that they share the load.
std::vector<std::string> sources_of(size_t index, size_t fan_out, const MirrorHosts& hosts,
                                    std::vector<ClusterReplica> members) {
  std::vector<std::string> sources;
  for (const size_t above : feed::ancestors_of(index, fan_out))
    sources.push_back(config::address_text(hosts[above].host, hosts[above].port));
  const auto spares = std::stable_partition(members.begin(), members.end(),
                                            [](const ClusterReplica& one) { return !one.spare; });
  if (const ptrdiff_t voters = spares - members.begin(); voters != 0)
    std::rotate(members.begin(), members.begin() + static_cast<ptrdiff_t>(index) % voters, spares);
  for (const ClusterReplica& member : members)
    sources.push_back(config::address_text(member.host, member.port));
  return sources;
}

Result<std::vector<MirrorOptions>> mirrors_for(const MirrorInitOptions& options,
                                               const Cluster& cluster, const MirrorHosts& hosts) {
  for (const std::string& name : options.logs) {
    if (const auto log = cluster.log(name); !log) return tl::unexpected(log.error());
  }
  std::vector<MirrorOptions> mirrors;
  for (size_t i = 0; i < hosts.size(); ++i) {
    MirrorOptions& mirror = mirrors.emplace_back();
    mirror.cluster = cluster.uuid;
    mirror.name = mirror_name_of(hosts[i]);
    mirror.sources = sources_of(i, options.fan_out, hosts, cluster.replicas);
    mirror.tls = {true, "authority.crt", "mirror.crt", "mirror.key"};
    mirror.listen_host = "::";
    mirror.listen_port = hosts[i].port;
    if (!options.fabric_addresses.empty()) mirror.verbs.address = options.fabric_addresses[i];
    if (options.metrics.port != 0)
      mirror.metrics = {config::plain_host(options.metrics.listen_host), options.metrics.port};
    avoid_collisions(hosts, i, mirror.listen_host, mirror.metrics);
    for (const ClusterLog& log : cluster.logs) {
      if (!options.logs.empty() && std::ranges::count(options.logs, log.name) == 0) continue;
      mirror.logs.push_back(
          {log.name, log.id, options.ring_bytes != 0 ? options.ring_bytes : log.ring_bytes});
      if (!options.archive.empty())
        mirror.logs.back().archive =
            std::filesystem::path(options.archive) / mirror.name / log.name;
    }
    if (const auto found = config::find_violation(mirror))
      return fail(found->code, "configuration: " + found->key + ": " + found->sentence);
  }
  return mirrors;
}

// `cluster start` keeps the authority in the cluster's directory, and `cluster init` beside the
// directories of the nodes.
Result<links::KeyPairFiles> authority_for(const MirrorInitOptions& options,
                                          const Cluster& cluster) {
  std::vector<std::filesystem::path> places{cluster.directory, cluster.directory / "../authority"};
  if (!options.authority.empty()) places = {options.authority};
  for (const std::filesystem::path& place : places) {
    std::error_code ignored;
    if (std::filesystem::exists(place / "authority.key", ignored))
      return links::KeyPairFiles{place / "authority.crt", place / "authority.key"};
  }
  return fail(Code::not_found, formatted("there is no authority.key in '{}': name the directory of "
                                         "the cluster's authority with --authority",
                                         places.front().string()));
}

std::filesystem::path mirror_home(const MirrorInitOptions& options, const MirrorOptions& mirror) {
  return std::filesystem::path(options.out) / ("mirror-" + mirror.name);
}

Result<void> write_mirror_homes(const MirrorInitOptions& options, const MirrorHosts& hosts,
                                const std::vector<MirrorOptions>& mirrors,
                                const links::KeyPairFiles& authority) {
  for (const MirrorOptions& mirror : mirrors) {
    const std::filesystem::path home = mirror_home(options, mirror);
    auto made =
        make_home(authority, home, "mirror",
                  links::Identity::of_mirror(mirror.cluster, mirror.name))
            .and_then([&] { return write_text(home / "mirror.toml", config::to_toml(mirror)); });
    if (!made) return made;
  }
  // The last mirrors feed no others, so their links are free for readers.
  Cluster clients;
  clients.of_mirrors = true;
  clients.directory = std::filesystem::path(options.out) / "client";
  for (const auto& host : std::span(hosts).last(std::min(hosts.size(), config::kAddressesMax)))
    clients.replicas.push_back({{}, host.host, host.port});
  return make_home(authority, clients.directory, "client",
                   links::Identity::of_client(mirrors.front().cluster, "reader"),
                   config::Scope::read)
      .and_then([&] { return write_client_file(clients); });
}

void print_mirror_homes(const MirrorInitOptions& options, const MirrorHosts& hosts,
                        const std::vector<MirrorOptions>& mirrors, bool json) {
  Json rows = Json::array();
  for (size_t i = 0; i < mirrors.size(); ++i) {
    const std::filesystem::path home = mirror_home(options, mirrors[i]);
    rows.push_back({{"name", mirrors[i].name},
                    {"address", config::address_text(hosts[i].host, hosts[i].port)},
                    {"directory", home.string()},
                    {"sources", mirrors[i].sources}});
    if (json) continue;
    print_text(
        formatted("copy {} to {}, and run there: caisson mirror run --config {}/mirror.toml\n",
                  shell_word(home.string()), hosts[i].host, home.filename().string()));
  }
  const std::string client = (std::filesystem::path(options.out) / "client").string();
  if (json) return print_json({{"ok", true}, {"mirrors", rows}, {"client", client}});
  print_text(formatted("readers use: --config {}\nkeep each mirror.key as secret as a backup\n",
                       shell_word(client + "/client.toml")));
}

Exit run_mirror_init(const MirrorInitOptions& options, bool json) {
  if (options.hosts.size() > feed::kMirrorsListedMax) {
    return report_usage(formatted("{} hosts are too many: name 1 to {}", options.hosts.size(),
                                  feed::kMirrorsListedMax),
                        json);
  }
  if (!options.fabric_addresses.empty() && options.fabric_addresses.size() != options.hosts.size())
    return report_usage("--fabric-addresses: name one for each host", json);
  const auto cluster = chosen_cluster(options.choice);
  if (!cluster) return report(cluster.error(), json);
  const auto authority = authority_for(options, *cluster);
  if (!authority) return report(authority.error(), json);
  const auto hosts = mirror_hosts(options, *cluster);
  if (!hosts) return report(hosts.error(), json);
  const auto mirrors = mirrors_for(options, *cluster, *hosts);
  if (!mirrors) return report(mirrors.error(), json);
  const auto written = fill_new_directory(
      options.out, [&] { return write_mirror_homes(options, *hosts, *mirrors, *authority); });
  if (!written) return report(written.error(), json);
  print_mirror_homes(options, *hosts, *mirrors, json);
  return Exit::ok;
}

}  // namespace

void add_mirror_init(Commands& commands, CLI::App& group) {
  auto options = std::make_shared<MirrorInitOptions>();
  CLI::App* command = commands.add(
      group, "init", "write a directory for each host of a chain or a tree of mirrors",
      "  caisson mirror init --config D/node-1/node.toml --out M east west north\n"
      "  caisson mirror init --config D/node-1/node.toml --out M --fan-out 2 $(cat hosts)\n"
      "  caisson mirror init --dir D --out M --archive archive localhost:7801 localhost:7802\n\n"
      "A chain carries the full rate of its links. A tree has fewer hops, but each link is\n"
      "shared by --fan-out mirrors.\n",
      options, run_mirror_init);
  command->add_option("hosts", options->hosts, "NAME or NAME:PORT, as the other mirrors reach it")
      ->required();
  add_cluster_choice(command, options->choice);
  command->add_option("--out", options->out, "a new directory for the files")
      ->check([](const std::string& text) { return text.empty() ? "the name is empty" : ""; })
      ->required();
  command->add_option("--authority", options->authority,
                      "the directory with authority.key, if it has been moved");
  command->add_option("--fan-out", options->fan_out, "mirrors that each one feeds; 1 makes a chain")
      ->check(CLI::Range(size_t{1}, feed::kMirrorsListedMax))
      ->capture_default_str();
  command->add_option("--port", options->port, "the port of hosts that name none")
      ->check(CLI::Range(1, 65535))
      ->capture_default_str();
  command->add_option("--logs", options->logs, "names, with commas; all if not given")
      ->delimiter(',')
      ->allow_extra_args(false);
  add_bytes(command, "--ring-bytes", options->ring_bytes,
            "memory for each log: a power of two; as at the members if not given");
  command->add_option("--archive", options->archive,
                      "keep all entries in this directory; a relative path starts at mirror.toml");
  command
      ->add_option("--fabric-addresses", options->fabric_addresses,
                   "verbs.address of each host, with commas: the mirrors read by RDMA")
      ->delimiter(',')
      ->allow_extra_args(false);
  add_metrics(command, options->metrics, feed::kMirrorsListedMax);
}

}  // namespace caisson::tools
