// SPDX-License-Identifier: BSD-3-Clause
#include <algorithm>
#include <bit>
#include <set>
#include <utility>

#include "base/text.hpp"
#include "core/config/config.hpp"
#include "core/config/keys.hpp"
#include "core/config/sites.hpp"
#include "core/log/entry_format.hpp"
#include "transport/fabric_traits.hpp"
#include "transport/ipv4.hpp"

namespace caisson::config {
namespace {

using Found = std::optional<Violation>;

constexpr std::string_view kLogLevels[] = {"trace", "debug", "info", "warn", "error", "off"};

Found violation(std::string key, std::string sentence, Code code = Code::invalid) {
  return Violation{std::move(key), std::move(sentence), code};
}

std::string in_quotes(std::string_view text) { return '"' + std::string(text) + '"'; }

bool printable_word(std::string_view text) {
  return !text.empty() && text.size() <= 255 &&
         std::all_of(text.begin(), text.end(), [](char c) { return c > ' ' && c < 0x7f; });
}

Found check_host(const std::string& key, const std::string& host) {
  if (printable_word(host)) return std::nullopt;
  return violation(
      key, in_quotes(host) + " is no host: write a name or an address, for example \"127.0.0.1\"");
}

Found check_site(const EngineOptions& options, const PeerOptions& peer, const std::string& key) {
  if (!peer.site.empty() && !log_name_allowed(peer.site)) {
    return violation(key + "site",
                     in_quotes(peer.site) + " is no name of a site: use 1 to 64 of a-z 0-9 - _");
  }
  if (peer.round_trip_us == 0) return std::nullopt;
  if (std::ranges::all_of(options.peers, [&](const auto& it) { return it.site == peer.site; })) {
    return violation(key + "round_trip_us",
                     "is for the way to another site, and all peers are at one: give this one a "
                     "site, or set failure_detection.round_trip_us");
  }
  return std::nullopt;
}

Found check_peer(const EngineOptions& options, size_t index) {
  const PeerOptions& peer = options.peers[index];
  const std::string key = formatted("peer[{}].", index);
  if (auto found = check_host(key + "host", peer.host)) return found;
  if (auto found = check_site(options, peer, key)) return found;
  const bool near = !far_peers_of(options).has(peer.id);
  if (transport::traits_of(options.fabric).shared_memory && near && peer.directory.empty()) {
    return violation(key + "directory",
                     formatted("is missing: with fabric = \"shm\" every node must know its peers' "
                               "data directories; write peer {}'s node.directory here",
                               peer.id));
  }
  for (size_t other = 0; other < index; ++other) {
    const PeerOptions& earlier = options.peers[other];
    if (earlier.id == peer.id) {
      return violation(key + "id",
                       formatted("{} is also the id of an earlier peer: ids are unique", peer.id));
    }
    if (earlier.host == peer.host && earlier.port == peer.port) {
      return violation(key + "port",
                       formatted("{}:{} is also the address of peer {}: give each node its own",
                                 peer.host, peer.port, earlier.id));
    }
    if (!peer.directory.empty() && earlier.directory == peer.directory &&
        earlier.site == peer.site) {
      return violation(key + "directory",
                       formatted("{} is also the directory of peer {}: give each node its own",
                                 in_quotes(peer.directory), earlier.id));
    }
  }
  return std::nullopt;
}

Found check_peers(const EngineOptions& options) {
  const auto voters = std::count_if(options.peers.begin(), options.peers.end(),
                                    [](const PeerOptions& peer) { return !peer.spare; });
  if (voters == 0 && !options.peers.empty()) {
    return violation("peer",
                     "names only spares: keep the [[peer]] of at least one founding voter, also if "
                     "that node was removed");
  }
  if (voters == 0 || voters > static_cast<ptrdiff_t>(kVotersMax)) {
    return violation("peer",
                     formatted("names {} voters: list 1 to {} voters as [[peer]], this node "
                               "included and spares not; 3 is usual",
                               voters, kVotersMax));
  }
  if (options.peers.size() > kPeersMax) {
    return violation("peer", formatted("names {} nodes: list at most {}, spares included",
                                       options.peers.size(), kPeersMax));
  }
  for (size_t i = 0; i < options.peers.size(); ++i) {
    if (auto found = keys::check(formatted("peer[{}].", i), keys::of_peer, options.peers[i]))
      return found;
  }
  for (size_t i = 0; i < options.peers.size(); ++i) {
    if (auto found = check_peer(options, i)) return found;
  }
  const auto self =
      std::find_if(options.peers.begin(), options.peers.end(),
                   [&](const PeerOptions& peer) { return peer.id == options.replica; });
  if (self == options.peers.end()) {
    return violation(
        "node.replica",
        formatted("{} is not among the peers: add a [[peer]] with this id", options.replica));
  }
  if (!self->directory.empty() && self->directory != options.directory) {
    return violation(formatted("peer[{}].directory", self - options.peers.begin()),
                     in_quotes(self->directory) + " differs from node.directory = " +
                         in_quotes(options.directory) + ": this is the same node; make them equal");
  }
  return std::nullopt;
}

Found check_node(const EngineOptions& options) {
  if (options.cluster == ClusterUuid{}) {
    return violation("cluster.uuid",
                     "is missing or zero: write 32 hexadecimal digits, the same on every node");
  }
  if (auto found = keys::check("node.", keys::of_node, options)) return found;
  if (options.directory.empty()) {
    return violation("node.directory", "is missing: name the directory that holds the node's data");
  }
  if (options.persistence == PersistenceMode::unset) {
    return violation("node.persistence",
                     "is missing, and never guessed: write \"real\" where node.directory lies on "
                     "persistent memory, \"disk\" where it lies on a local disk, or \"emulated\" "
                     "(entries then survive the death of every process, but not a loss of power)");
  }
  if (options.persistence == PersistenceMode::disk && !transport::traits_of(options.fabric).disks) {
    return violation(
        "node.persistence",
        formatted(
            "\"disk\" does not work with node.fabric = \"{}\": use \"tcp\" or \"verbs\" there",
            name(options.fabric)));
  }
  return std::nullopt;
}

Found check_listen(const EngineOptions& options) {
  if (auto found = check_host("node.listen_host", options.listen_host)) return found;
  if (options.listen_port != 0) return std::nullopt;
  return violation("node.listen_port",
                   "0 is no port that others could reach: use 1 to 65535, for example 7711");
}

Found check_tls(const TlsOptions& tls) {
  if (!tls.enabled) return std::nullopt;
  const std::pair<const char*, const std::string*> files[] = {
      {"tls.ca", &tls.ca_file},
      {"tls.certificate", &tls.certificate_file},
      {"tls.key", &tls.key_file}};
  for (const auto& [key, file] : files) {
    if (file->empty()) {
      return violation(
          key,
          "is missing: name the PEM file made by `caisson cert make`, or write tls.enabled "
          "= false where every process of the network may be trusted");
    }
  }
  return std::nullopt;
}

Found check_power_of_two(const std::string& key, uint64_t bytes, uint64_t least, uint64_t most) {
  if (std::has_single_bit(bytes) && bytes >= least && bytes <= most) return std::nullopt;
  const uint64_t cure = std::clamp(std::bit_ceil(std::clamp(bytes, least, most)), least, most);
  return violation(key, bytes_text(bytes) + " is not allowed: use a power of two from " +
                            bytes_text(least) + " to " + bytes_text(most) + ", for example \"" +
                            bytes_text(cure) + '"');
}

Found check_verbs(const EngineOptions& options) {
  const VerbsOptions& verbs = options.verbs;
  const auto given = [](const std::string& text) { return !text.empty(); };
  if (options.fabric != FabricKind::verbs) {
    if (verbs.persists_by > RemotePersistence::target_flush)
      return violation("verbs.persists_by", "is no way to persist: leave it out");
    if (!given(verbs.address) && !given(verbs.device)) return std::nullopt;
    return violation("verbs",
                     "is for node.fabric = \"verbs\": leave it out, or choose that fabric");
  }
  if (given(verbs.address) == given(verbs.device)) {
    return violation(
        "verbs.address",
        "one of address and device is needed: write this node's IP address on the RDMA "
        "network, or the adapter's name as ibv_devices lists it");
  }
  const bool by_name = given(verbs.device);
  if (!printable_word(by_name ? verbs.device : verbs.address)) {
    return violation(by_name ? "verbs.device" : "verbs.address",
                     "is no name or address: write it without blanks");
  }
  return keys::check("verbs.", keys::of_verbs, verbs);
}

Found check_dpdk_ports(const std::vector<std::string>& ports) {
  if (ports.empty() || ports.size() > kPeersMax) {
    return violation(
        "dpdk.ports",
        "needs 1 to " + std::to_string(kPeersMax) +
            R"( ports: write ["0000:3b:00.0"] for an adapter, or ["net_af_packet0,iface=eth1"] for an interface of the kernel)");
  }
  for (const std::string& port : ports) {
    if (port.empty() || !std::ranges::all_of(port, [](char c) { return c > ' ' && c < 0x7f; })) {
      return violation(
          "dpdk.ports",
          "has an entry that is no port: write NAME or NAME,KEY=VALUE, without blanks");
    }
  }
  return std::nullopt;
}

Found check_dpdk_addresses(const DpdkOptions& dpdk) {
  const auto own = transport::parse_ipv4_interface(dpdk.address);
  if (!own) {
    return violation(
        "dpdk.address",
        R"(needs an IPv4 address that no other host and no kernel uses, such as "10.0.1.1/24")");
  }
  const auto gateway = transport::parse_ipv4(dpdk.gateway);
  // The gateway may lie outside of the subnet, as it does for the /32 of a machine in a cloud.
  if (dpdk.gateway.empty() || (gateway && own->mask != 0 && *gateway != own->address))
    return std::nullopt;
  return violation(
      "dpdk.gateway",
      R"(needs the address of a router, and a prefix length in dpdk.address: write for example address = "10.0.1.1/24" and gateway = "10.0.1.254")");
}

// A log's region may lie on a device of its own.
Found check_log_device(const EngineOptions& options, const LogOptions& log,
                       const std::string& key) {
  if (log.device.empty()) return std::nullopt;
  if (options.persistence == PersistenceMode::disk) {
    return violation(key + "device",
                     "is for persistent memory: with node.persistence = \"disk\" the region is a "
                     "file in node.directory; leave it out");
  }
  if (transport::traits_of(options.fabric).shared_memory) {
    return violation(
        key + "device",
        "is for node.fabric = \"verbs\" or \"dpdk\": with shm the peers map the region where "
        "their [[peer]] directory says; leave it out");
  }
  if (segment_bytes_of(log) < kDeviceSegmentBytesMin) {
    return violation(key + "segment_bytes", bytes_text(segment_bytes_of(log)) +
                                                " is too small for a device: use at least " +
                                                bytes_text(kDeviceSegmentBytesMin) +
                                                ", and a ring of four of them");
  }
  for (const LogOptions& earlier : options.logs) {
    if (&earlier == &log) break;
    if (earlier.device != log.device) continue;
    return violation(key + "device", in_quotes(log.device) +
                                         " is also an earlier log's: each needs one of its own");
  }
  return std::nullopt;
}

Found check_log_sizes(const LogOptions& log, const std::string& key) {
  if (auto found =
          check_power_of_two(key + "ring_bytes", log.ring_bytes, kRingBytesMin, kRingBytesMax)) {
    return found;
  }
  if (auto found = check_power_of_two(key + "segment_bytes", segment_bytes_of(log),
                                      kSegmentBytesMin, log.ring_bytes / 4)) {
    return found;
  }
  const uint64_t entry_bytes_max = entry_bytes_max_of(log);
  if (entry_bytes_max > kEntryBytesLimit ||
      log::entry_bytes(entry_bytes_max) > log.ring_bytes / 4) {
    const uint64_t most = std::min(kEntryBytesLimit, log.ring_bytes / 4 - log::kHeaderBytes);
    return violation(key + "entry_bytes_max", bytes_text(entry_bytes_max) +
                                                  " is too large: with this ring use at most " +
                                                  bytes_text(most) + ", or a larger ring_bytes");
  }
  const uint64_t salvage_bytes = salvage_bytes_of(log);
  const uint64_t salvage_least =
      (log::entry_bytes(entry_bytes_max) + 2 * 4096 - 1) & ~uint64_t{4095};
  if (salvage_bytes % 4096 != 0 || salvage_bytes < salvage_least || salvage_bytes > kRingBytesMax) {
    return violation(key + "salvage_bytes",
                     bytes_text(salvage_bytes) + " is not allowed: use a multiple of 4 KiB from " +
                         bytes_text(salvage_least) + " (room for one largest entry) to " +
                         bytes_text(kRingBytesMax));
  }
  if (!std::has_single_bit(log.outstanding_max)) {
    return violation(key + "outstanding_max",
                     formatted("{} is not allowed: use a power of two from {} to {}",
                               log.outstanding_max, kOutstandingMin, kOutstandingMax));
  }
  return std::nullopt;
}

Found check_standby_lag(const LogOptions& log, const std::string& key) {
  const uint64_t least = log::entry_bytes(entry_bytes_max_of(log));
  const uint64_t bytes = standby_lag_bytes_of(log);
  if (bytes < least || bytes > log.ring_bytes) {
    return violation(key + "standby_lag_bytes", bytes_text(bytes) + " is not allowed: use " +
                                                    bytes_text(least) +
                                                    ", which the largest entry takes, to " +
                                                    bytes_text(log.ring_bytes) + ", the ring");
  }
  return std::nullopt;
}

Found check_retention(const LogOptions& log, const std::string& key) {
  const uint64_t most = log.archive.empty() ? log.ring_bytes / 2 : kRetentionBytesMax;
  if (log.retention_bytes != 0 &&
      (log.retention_bytes < kRetentionBytesMin || log.retention_bytes > most)) {
    return violation(
        key + "retention_bytes",
        formatted("{} is not allowed: use {} to {}{}", bytes_text(log.retention_bytes),
                  bytes_text(kRetentionBytesMin), bytes_text(most),
                  log.archive.empty() ? ", half of the ring, or give the log an archive" : ""));
  }
  return std::nullopt;
}

Found check_archive(const EngineOptions& options, const LogOptions& log, const std::string& key) {
  const auto place = [](const LogOptions& of) {
    return (std::filesystem::path(of.archive) / "").lexically_normal();
  };
  for (const LogOptions& earlier : options.logs) {
    if (&earlier == &log || log.archive.empty()) break;
    if (place(earlier) != place(log)) continue;
    return violation(
        key + "archive",
        in_quotes(log.archive) + " is also an earlier log's: each needs a directory of its own");
  }
  return check_retention(log, key);
}

Found check_log_quorum(const EngineOptions& options, const LogOptions& log,
                       const std::string& key) {
  const auto founders =
      static_cast<uint32_t>(std::count_if(options.peers.begin(), options.peers.end(),
                                          [](const PeerOptions& peer) { return !peer.spare; }));
  if (log.quorum == Quorums::flexible) {
    if (log.commit_quorum >= 2 && log.commit_quorum <= founders) return std::nullopt;
    return violation(
        key + "commit_quorum",
        formatted("{} is not allowed with quorum = \"flexible\": use 2 to {}, the voters there are",
                  log.commit_quorum, founders));
  }
  if (log.commit_quorum == 0) return std::nullopt;
  return violation(key + "commit_quorum", "belongs to quorum = \"flexible\" only: leave it out");
}

Found check_logs(const EngineOptions& options) {
  if (options.logs.empty() || options.logs.size() > kLogsMax) {
    return violation(
        "log", formatted("names {} logs: list 1 to {} as [[log]]", options.logs.size(), kLogsMax));
  }
  std::set<std::string> names;
  std::set<uint64_t> ids;
  for (size_t i = 0; i < options.logs.size(); ++i) {
    const LogOptions& log = options.logs[i];
    const std::string key = formatted("log[{}].", i);
    if (!log_name_allowed(log.name)) {
      return violation(key + "name",
                       in_quotes(log.name) +
                           " is no log name: use 1 to 64 of a-z 0-9 - _ and begin with a letter or "
                           "digit (it names files)");
    }
    if (!names.insert(log.name).second) {
      return violation(key + "name", in_quotes(log.name) +
                                         " is also the name of an earlier log: names are unique");
    }
    if (auto found = keys::check(key, keys::of_log, log)) return found;
    if (!ids.insert(log.id).second) {
      return violation(key + "id",
                       formatted("{} is also the id of an earlier log: ids are unique", log.id));
    }
    if (auto found = check_log_sizes(log, key)) return found;
    if (auto found = check_log_device(options, log, key)) return found;
    if (log.state != nullptr && log.auto_apply) {
      return violation(key + "state",
                       "is for applications that say what they have applied: set auto_apply = "
                       "false, or leave the hook out");
    }
    if (auto found = check_log_quorum(options, log, key)) return found;
    if (auto found = check_standby_lag(log, key)) return found;
    if (auto found = check_archive(options, log, key)) return found;
  }
  return std::nullopt;
}

Found check_poller(const EngineOptions& options) {
  std::set<int> seen;
  for (const int core : options.poller_cores) {
    if (core < -1 || core > kCoreMax) {
      return violation("poller.cores", formatted("{} is no core: use 0 to {}, or -1 for no pinning",
                                                 core, kCoreMax));
    }
    if (core >= 0 && !seen.insert(core).second) {
      return violation("poller.cores",
                       formatted("names core {} twice: a poller has a core to itself", core));
    }
  }
  if (auto found = keys::check("poller.", keys::of_poller, options)) return found;
  if (options.poller_priority != 0 && options.inline_poller) {
    return violation("poller.priority",
                     "is for poller threads, and an inline poller is the application's own: give "
                     "that one the priority, and set this to 0");
  }
  return std::nullopt;
}

Found check_failure_detection(const EngineOptions& options) {
  if (auto found = keys::check("failure_detection.", keys::of_failure_detection, options))
    return found;
  if (options.link_hint_us > options.suspect_after_us) {
    return violation(
        "failure_detection.link_hint_us",
        formatted(
            "{} is longer than suspect_after_us = {}: a dropped link can only shorten the wait",
            options.link_hint_us, options.suspect_after_us));
  }
  return std::nullopt;
}

Found check_logging(const EngineOptions& options) {
  for (const std::string_view level : kLogLevels) {
    if (options.log_level == level) return std::nullopt;
  }
  return violation("logging.level", in_quotes(options.log_level) +
                                        " is no level: use trace, debug, info, warn, error or off");
}

Found check_state(const EngineOptions& options) {
  if (options.state_bytes_per_s >= kStateBytesPerSecondMin) return std::nullopt;
  return violation("state_bytes_per_s", bytes_text(options.state_bytes_per_s) +
                                            " is too little: use at least " +
                                            bytes_text(kStateBytesPerSecondMin));
}

Found check_metrics(const EngineOptions& options) {
  if (options.metrics.port == 0) return std::nullopt;
  if (options.metrics.port == options.listen_port) {
    return violation("metrics.port",
                     formatted("{} is also node.listen_port: give the metrics a port of their own",
                               options.metrics.port));
  }
  return check_host("metrics.listen_host", options.metrics.listen_host);
}

Found check_service(const EngineOptions& options) {
  if (auto found = keys::check("server.", keys::of_server, options.server)) return found;
  for (size_t i = 0; i < options.logs.size(); ++i) {
    const LogOptions& log = options.logs[i];
    const std::string table = formatted("log[{}].", i);
    for (const auto& [key, names] : {std::pair{"readers", &log.rights.readers},
                                     {"appenders", &log.rights.appenders},
                                     {"operators", &log.rights.operators}}) {
      const auto bad = std::ranges::find_if(
          *names, [](const auto& name) { return name != "*" && !client_name_allowed(name); });
      if (bad == names->end()) continue;
      return violation(
          table + key,
          formatted("name {} is no client name: use \"*\", or 1 to 64 of A-Z a-z 0-9 - _ . @",
                    bad - names->begin() + 1));
    }
  }
  return std::nullopt;
}

}  // namespace

bool log_name_allowed(std::string_view text) {
  const auto plain = [](char c) { return (c >= 'a' && c <= 'z') || (c >= '0' && c <= '9'); };
  return !text.empty() && text.size() <= kLogNameBytesMax && plain(text.front()) &&
         std::all_of(text.begin(), text.end(),
                     [&](char c) { return plain(c) || c == '-' || c == '_'; });
}

bool client_name_allowed(std::string_view name) {
  return !name.empty() && name.size() <= kClientNameBytesMax &&
         std::all_of(name.begin(), name.end(), [](char c) {
           return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') ||
                  c == '-' || c == '_' || c == '.' || c == '@';
         });
}

std::optional<Violation> find_dpdk_violation(const EngineOptions& options) {
  const DpdkOptions& dpdk = options.dpdk;
  if (options.fabric != FabricKind::dpdk) {
    if (dpdk.ports.empty() && dpdk.address.empty()) return std::nullopt;
    return Violation{"dpdk", R"(is for node.fabric = "dpdk": leave it out, or choose that fabric)",
                     Code::invalid};
  }
  if (auto found = check_dpdk_ports(dpdk.ports)) return found;
  if (auto found = check_dpdk_addresses(dpdk)) return found;
  return keys::check("dpdk.", keys::of_dpdk, dpdk);
}

std::optional<Violation> find_tls_violation(const TlsOptions& tls) { return check_tls(tls); }

std::optional<Violation> find_violation(const EngineOptions& options) {
  if (auto found = check_node(options)) return found;
  if (auto found = check_peers(options)) return found;
  if (auto found = check_listen(options)) return found;
  if (auto found = check_verbs(options)) return found;
  if (auto found = find_dpdk_violation(options)) return found;
  if (auto found = check_tls(options.tls)) return found;
  if (auto found = check_logs(options)) return found;
  if (auto found = check_poller(options)) return found;
  if (auto found = check_failure_detection(options)) return found;
  if (auto found = check_state(options)) return found;
  if (auto found = check_service(options)) return found;
  if (auto found = check_metrics(options)) return found;
  return check_logging(options);
}

Result<void> check(const EngineOptions& options) {
  const auto found = find_violation(options);
  if (!found) return {};
  return fail(found->code, "configuration: " + found->key + ": " + found->sentence);
}

std::string bytes_text(uint64_t bytes) {
  static constexpr std::pair<uint64_t, const char*> kUnits[] = {
      {uint64_t{1} << 40, " TiB"}, {uint64_t{1} << 30, " GiB"}, {kMiB, " MiB"}, {kKiB, " KiB"}};
  for (const auto& [unit, suffix] : kUnits) {
    if (bytes != 0 && bytes % unit == 0) return std::to_string(bytes / unit) + suffix;
  }
  return formatted("{} B", bytes);
}

}  // namespace caisson::config
