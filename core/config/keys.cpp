// SPDX-License-Identifier: BSD-3-Clause
// One row for each key, in the order of a written file. config_rules.cpp has the rules between
// keys.
#include "core/config/keys.hpp"

#include "core/config/duration.hpp"
#include "core/config/sites.hpp"

namespace caisson::engine::keys {

namespace {

Key uuid(std::string_view key, ClusterUuid& field) {
  const auto read = [key, &field](Table& table) {
    std::string digits;
    if (!table.text(key, digits)) return;
    const auto parsed = parse_cluster_uuid(digits);
    if (!parsed) return table.findings().refuse(table.key(key), parsed.error().message);
    field = *parsed;
  };
  return {key, read, toml_string(to_hex(field))};
}

Key age(std::string_view key, uint64_t& ms) {
  const auto read = [key, &ms](Table& table) {
    const toml::node* const node = table.find(key);
    if (node == nullptr) return;
    ms = duration_ms_of(node->value_exact<std::string_view>().value_or("")).value_or(0);
    if (ms != 0) return;
    table.findings().refuse(table.key(key),
                            found_text(*node) +
                                " is no age: write a number with s, m (minutes), h, d, w or y in "
                                "quotes, such as \"7d\", and months as days, or leave the key out");
  };
  const bool good = ms >= kRetentionAgeMsMin && ms <= kDurationMsMax;
  return {key, read, toml_string(duration_text(ms)),
          good ? "" : duration_text(ms) + " is not allowed: use 1s to 100y"};
}

void read_cores(Table& table, std::vector<int>& cores) {
  const toml::node* node = table.find("cores");
  if (node == nullptr) return;
  if (const auto word = node->value_exact<std::string_view>(); word && *word == "auto") return;
  const toml::array* array = node->as_array();
  if (array == nullptr || array->empty()) {
    table.findings().refuse(table.key("cores"),
                            found_text(*node) + " is not allowed: use \"auto\" or a list, [0, 1]");
    return;
  }
  for (const toml::node& item : *array) {
    const auto core = item.value_exact<int64_t>();
    if (!core || *core < -1 || *core > kCoreMax) {
      table.findings().refuse(table.key("cores"),
                              formatted("{} is no core: use 0 to {}, or -1 for no pinning",
                                        found_text(item), kCoreMax));
      return;
    }
    cores.push_back(static_cast<int>(*core));
  }
}

Key cores(std::vector<int>& field) {
  std::string list;
  for (const int core : field) list += formatted("{}{}", list.empty() ? "[" : ", ", core);
  return {"cores", [&field](Table& table) { read_cores(table, field); },
          field.empty() ? "\"auto\"" : list + "]"};
}

Key in_hex(Key key) {
  key.toml = formatted("{:#x}", std::stoul(key.toml));
  return key;
}

}  // namespace

Rows of_cluster(EngineOptions& node) {
  return {
      uuid("uuid", node.cluster).required("write 32 hexadecimal digits, the same on every node")};
}

Rows of_node(EngineOptions& node) {
  return {
      number("replica", node.replica.value, 1, kReplicaIdMax, "is no replica id")
          .required("write this node's number, 1 to 63"),
      path("directory", node.directory).required("name the directory that holds this node's data"),
      host("listen_host", node.listen_host).always(),
      number("listen_port", node.listen_port, 1, UINT16_MAX).always(),
      choice("persistence", node.persistence, PersistenceMode::emulated, PersistenceMode::real,
             PersistenceMode::disk),
      choice("fabric", node.fabric, FabricKind::shm, FabricKind::verbs, FabricKind::dpdk,
             FabricKind::tcp)
          .always(),
      paths("devices", node.devices, R"(["/dev/dax0.1"])"),
  };
}

Rows of_verbs(VerbsOptions& verbs) {
  return {
      text("address", verbs.address),
      text("device", verbs.device),
      number("port", verbs.port, 1, kVerbsPortMax, "is no port", ", most often 1")
          .always(!verbs.device.empty()),
      number("gid_index", verbs.gid_index, 0, kGidIndexMax, "is no GID's index",
             ", or leave it out (show_gids lists them)"),
      number("traffic_class", verbs.traffic_class, 0, kTrafficClassMax, "is none",
             ", four times the DSCP"),
      number("service_level", verbs.service_level, 0, kServiceLevelMax),
      in_hex(number("pkey", verbs.pkey, 0, kPartitionKeyMax, "is no key of a partition")),
      flag("post_singly", verbs.post_singly),
      flag("relaxed_ordering", verbs.relaxed_ordering),
      flag("past_caches", verbs.past_caches),
      choice("persists_by", verbs.persists_by, RemotePersistence::automatic,
             RemotePersistence::flush, RemotePersistence::read_after_write,
             RemotePersistence::target_flush),
  };
}

Rows of_dpdk(DpdkOptions& dpdk) {
  return {
      words("ports", dpdk.ports, R"(["0000:3b:00.0"])"),
      text("address", dpdk.address),
      text("gateway", dpdk.gateway),
      number("udp_port", dpdk.udp_port, 1, kUdpPortMax).always(),
      number("mtu", dpdk.mtu, kMtuMin, kMtuMax).always(),
      number("traffic_class", dpdk.traffic_class, 0, kTrafficClassMax),
      flag("huge_pages", dpdk.huge_pages),
      words("eal", dpdk.eal, R"(["--iova-mode=va"])"),
      path("module", dpdk.module),
  };
}

Rows of_peer(PeerOptions& peer) {
  return {
      number("id", peer.id.value, 1, kReplicaIdMax, "is no replica id")
          .required("write the node's number, 1 to 63"),
      host("host", peer.host).required("write its name or address"),
      number("port", peer.port, 1, UINT16_MAX, "is no port that others could reach")
          .required("write its listen_port"),
      path("directory", peer.directory),
      flag("spare", peer.spare),
      text("site", peer.site),
      number("round_trip_us", peer.round_trip_us, kFarRoundTripUsMin, kRoundTripUsMax),
  };
}

Rows of_tls(TlsOptions& tls) {
  return {
      flag("enabled", tls.enabled).always(),
      path("ca", tls.ca_file),
      path("certificate", tls.certificate_file),
      path("key", tls.key_file),
  };
}

Rows of_log(LogOptions& log) {
  return {
      text("name", log.name).required("name the log, for example \"main\""),
      path("device", log.device),
      number("id", log.id, 1, UINT32_MAX, "is no log id")
          .required("write the number that the log has on every node"),
      bytes("ring_bytes", log.ring_bytes).always(),
      bytes("segment_bytes", log.segment_bytes),
      bytes("salvage_bytes", log.salvage_bytes),
      bytes("entry_bytes_max", log.entry_bytes_max),
      number("outstanding_max", log.outstanding_max, kOutstandingMin, kOutstandingMax).always(),
      flag("auto_apply", log.auto_apply).always(),
      choice("quorum", log.quorum, Quorums::majority, Quorums::all, Quorums::flexible).always(),
      choice("slow", log.slow, SlowPolicy::back_pressure, SlowPolicy::demote).always(),
      number("slow_patience_ms", log.slow_patience_ms, 1, kSlowPatienceMsMax).always(),
      bytes("catch_up_bytes_per_s", log.catch_up_bytes_per_s, kCatchUpRateMin, kRingBytesMax)
          .always(),
      bytes("scrub_bytes_per_s", log.scrub_bytes_per_s, 0, kRingBytesMax).always(),
      number("commit_quorum", log.commit_quorum, 2, kVotersMax),
      choice("standby_policy", log.standby_policy, StandbyPolicy::stall, StandbyPolicy::error)
          .always(),
      bytes("standby_lag_bytes", log.standby_lag.bytes),
      number("standby_lag_entries", log.standby_lag.entries, 1, kStandbyLagEntriesMax),
      number("standby_lag_ms", log.standby_lag.ms, 1, kStandbyLagMsMax),
      choice("absent", log.absent, AbsentPolicy::wait, AbsentPolicy::demote),
      number("voters_min", log.voters_min, 1, kVotersMax),
      number("name_entries", log.name_entries, 1, kNameEntriesMax),
      path("archive", log.archive),
      bytes("archive_segment_bytes", log.archive_segment_bytes, kArchiveSegmentBytesMin,
            kArchiveSegmentBytesMax),
      bytes("retention_bytes", log.retention_bytes),
      age("retention_age", log.retention_age_ms),
      words("readers", log.rights.readers, R"(["alice"])"),
      words("appenders", log.rights.appenders, R"(["alice"])"),
      words("operators", log.rights.operators, R"(["alice"])"),
  };
}

Rows of_mirrored_log(LogOptions& log) {
  const Rows all = of_log(log);
  Rows rows;
  for (const std::string_view key : {"name", "id", "ring_bytes", "readers", "archive",
                                     "archive_segment_bytes", "retention_bytes", "retention_age"})
    rows.push_back(*std::ranges::find(all, key, &Key::name));
  return rows;
}

Rows of_poller(EngineOptions& node) {
  return {
      flag("inline", node.inline_poller).always(),
      cores(node.poller_cores).always(),
      flag("cross_numa", node.cross_numa),
      choice("idle", node.idle, Idle::busy, Idle::yield, Idle::adaptive).always(),
      number("spin_us", node.spin_us, 0, kSpinUsMax, "is too long").always(),
      number("priority", node.poller_priority, 1, kPriorityMax, "is none",
             ", or 0 for an ordinary thread")
          .always(),
  };
}

Rows of_server(ServerOptions& server) {
  return {
      flag("enabled", server.enabled).always(),
      number("clients_max", server.clients_max, 1, kClientsMax).always(),
  };
}

Rows of_metrics(MetricsOptions& metrics) {
  return {
      host("listen_host", metrics.listen_host).always(),
      number("port", metrics.port, 1, UINT16_MAX)
          .required("write the port for HTTP, for example 9711"),
  };
}

Rows of_failure_detection(EngineOptions& node) {
  return {
      number("suspect_after_us", node.suspect_after_us, kSuspectUsMin, kSuspectUsMax).always(),
      number("link_hint_us", node.link_hint_us, 0, kSuspectUsMax).always(),
      number("round_trip_us", node.round_trip_us, kRoundTripUsMin, kRoundTripUsMax).always(),
  };
}

Rows of_logging(EngineOptions& node) {
  return {text("level", node.log_level).always(), path("file", node.log_file)};
}

}  // namespace caisson::engine::keys
