// SPDX-License-Identifier: BSD-3-Clause
// One row for each key, in the order of a written file. config_rules.cpp has the rules between
// keys. The tables of docs/reference/configuration.md are made from these rows:
// tests/config/manual_test.cpp prints each table that the page has to get anew.
#include "core/config/keys.hpp"

#include "core/config/duration.hpp"
#include "core/config/sites.hpp"

namespace caisson::config::keys {

namespace {

Key uuid(std::string_view key, ClusterUuid& field) {
  const auto read = [key, &field](Table& table) {
    std::string digits;
    if (!table.text(key, digits)) return;
    const auto parsed = parse_cluster_uuid(digits);
    if (!parsed) return table.findings().refuse(table.key(key), parsed.error().message);
    field = *parsed;
  };
  return {key, "32 hexadecimal digits, not all 0; dashes are ignored", read,
          toml_string(to_hex(field))};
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
  return {key,
          formatted("duration, {} to {}", duration_text(kRetentionAgeMsMin),
                    duration_text(kDurationMsMax)),
          read, toml_string(duration_text(ms)),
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
  return {"cores", formatted("`\"auto\"`, or a list of cores from -1 to {}", kCoreMax),
          [&field](Table& table) { read_cores(table, field); },
          field.empty() ? "\"auto\"" : list + "]"};
}

Key in_hex(Key key) {
  key.toml = formatted("{:#x}", std::stoul(key.toml));
  return key;
}

std::string name_rule() {
  return formatted("1 to {} of `a-z 0-9 - _`, beginning with a letter or digit", kLogNameBytesMax);
}

std::string defaults_by_fabric(uint64_t EngineOptions::*field) {
  EngineOptions usual, tcp, disk;
  tcp.choose_fabric(FabricKind::tcp);
  disk.persistence = PersistenceMode::disk;
  disk.choose_fabric(FabricKind::verbs);
  std::string both = formatted("`{}`; `{}` with `tcp`", usual.*field, tcp.*field);
  if (disk.*field == usual.*field) return both;
  if (disk.*field == tcp.*field) return both + " or `disk`";
  return both + formatted("; otherwise `{}` with `disk`", disk.*field);
}

Rows log_ring_rows(LogOptions& log) {
  return {
      text("name", log.name)
          .required("name the log, for example \"main\"")
          .allows(name_rule())
          .narrowed("unique")
          .means("The name of the log and of its directory."),
      path("device", log.device)
          .by_default("a file in `node.directory`")
          .means("The devdax device that holds the log's region, such as `/dev/dax0.0`."),
      number("id", log.id, 1, UINT32_MAX, "is no log id")
          .required("write the number that the log has on every node")
          .narrowed("unique")
          .means("Identifies the log in its entries and regions."),
      bytes("ring_bytes", log.ring_bytes)
          .always()
          .allows(size_range(kRingBytesMin, kRingBytesMax))
          .narrowed("a power of two")
          .means("How much a replica holds between the trim point and the end of the log. Each "
                 "entry takes 64 more bytes for its header."),
      bytes("segment_bytes", log.segment_bytes)
          .narrowed(bytes_text(kSegmentBytesMin) + " to a quarter of the ring, a power of two")
          .by_default(formatted("1/{} of the ring, at least {}", kSegmentsWanted,
                                bytes_text(kSegmentBytesWanted)))
          .means("With `shm`, the unit of the ring that a replica copies when an old leader loses "
                 "its right to write."),
      bytes("salvage_bytes", log.salvage_bytes)
          .narrowed(formatted("one largest entry plus 4 KiB to {}, a multiple of 4 KiB",
                              bytes_text(kRingBytesMax)))
          .by_default("`ring_bytes`")
          .means("The room for orphans: entries that a replica held, and that a new leader's log "
                 "lacks."),
      bytes("entry_bytes_max", log.entry_bytes_max)
          .narrowed(formatted("at most {}, and with the header at most a quarter of the ring",
                              bytes_text(kEntryBytesLimit)))
          .by_default("an eighth of the ring, at most " + bytes_text(kEntryBytesLimit))
          .means("The largest payload. A larger one is refused with `too_large`."),
      number("outstanding_max", log.outstanding_max, kOutstandingMin, kOutstandingMax)
          .always()
          .narrowed("a power of two")
          .means("How many appends of all clients together may be outstanding. Further ones are "
                 "answered with `again`."),
      flag("auto_apply", log.auto_apply)
          .always()
          .means("With `true`, an entry counts as applied once it is committed. With `false`, the "
                 "log keeps each entry until the application has called `Log::mark_applied` on "
                 "every voter."),
  };
}

Rows log_replication_rows(LogOptions& log) {
  return {
      choice("quorum", log.quorum, Quorums::majority, Quorums::all, Quorums::flexible)
          .always()
          .means("How many voters must hold an entry to commit it. It cannot be changed later."),
      choice("slow", log.slow, SlowPolicy::back_pressure, SlowPolicy::demote)
          .always()
          .means("If a slow voter holds appends up, they go on waiting (`back_pressure`), or the "
                 "voter becomes a learner (`demote`)."),
      number("slow_patience_ms", log.slow_patience_ms, 1, kSlowPatienceMsMax)
          .always()
          .means("With `slow = \"demote\"`, how long appends wait for a slow voter before it "
                 "becomes a learner."),
      bytes("catch_up_bytes_per_s", log.catch_up_bytes_per_s, kCatchUpRateMin, kRingBytesMax)
          .always()
          .means("The total rate at which the leader copies old entries to replicas that are "
                 "behind, or twice the rate of appends if that is more. An archive fetches its "
                 "segments at this rate at most."),
      bytes("scrub_bytes_per_s", log.scrub_bytes_per_s, 0, kRingBytesMax)
          .always()
          .means("The rate at which a replica rereads its entries to find and repair corrupt ones. "
                 "`0` turns this off."),
      number("commit_quorum", log.commit_quorum, 2, kVotersMax)
          .narrowed("at most the number of founding voters")
          .by_default("required with `flexible`")
          .means("Only with `quorum = \"flexible\"`. This many of n voters commit an entry, and n "
                 "+ 1 minus this number elect a leader."),
      choice("standby_policy", log.standby_policy, StandbyPolicy::stall, StandbyPolicy::error)
          .always()
          .means("While a standby is as far behind as it may be, an append waits as for a full "
                 "ring (`stall`), or is refused with `held` (`error`)."),
      bytes("standby_lag_bytes", log.standby_lag.bytes)
          .narrowed("one largest entry to `ring_bytes`")
          .by_default("a quarter of the ring")
          .means("How many bytes a standby may be behind."),
      number("standby_lag_entries", log.standby_lag.entries, 1, kStandbyLagEntriesMax)
          .by_default("no limit")
          .means("How many entries a standby may be behind."),
      number("standby_lag_ms", log.standby_lag.ms, 1, kStandbyLagMsMax)
          .by_default("no limit")
          .means("How long a standby may lack an entry. While it lacks an older one, the log takes "
                 "no append."),
      choice("absent", log.absent, AbsentPolicy::wait, AbsentPolicy::demote)
          .means("If the ring fills up because a voter takes no entries, appends wait (`wait`), or "
                 "the voter becomes a learner until it has caught up (`demote`)."),
      number("voters_min", log.voters_min, 1, kVotersMax)
          .by_default("a majority of the founding voters, or of those in the catalogue")
          .means("No slow or absent voter is demoted if fewer voters than this would be left."),
  };
}

Rows log_history_rows(LogOptions& log) {
  return {
      number("name_entries", log.name_entries, 1, kNameEntriesMax)
          .by_default("depends on the ring")
          .means("For how many later entries the log remembers an idempotency key, even if "
                 "its 30 s have passed. A change applies only to new keys."),
      path("archive", log.archive)
          .means("The directory of this replica's archive. Each log of each node needs its own."),
      bytes("archive_segment_bytes", log.archive_segment_bytes, kArchiveSegmentBytesMin,
            kArchiveSegmentBytesMax)
          .means("The size of the archive's files. With retention, a file covers at most an eighth "
                 "of the limit."),
      bytes("retention_bytes", log.retention_bytes)
          .narrowed(formatted("at least {}; without an archive at most half of the ring",
                              bytes_text(kRetentionBytesMin)))
          .by_default("no limit")
          .means("The leader trims an entry once this many newer bytes follow it."),
      age("retention_age", log.retention_age_ms)
          .by_default("no limit")
          .means("The leader trims an entry once it is older than this."),
  };
}

Rows log_rights_rows(LogRights& rights) {
  return {
      words("readers", rights.readers, R"(["alice"])")
          .means("The clients that may read and subscribe."),
      words("appenders", rights.appenders, R"(["alice"])").means("The clients that may append."),
      words("operators", rights.operators, R"(["alice"])")
          .means("The clients that may read, append, trim, change the members and the leader, and "
                 "list and discard orphans."),
  };
}

}  // namespace

Rows of_cluster(EngineOptions& node) {
  return {
      uuid("uuid", node.cluster)
          .required("write 32 hexadecimal digits, the same on every node")
          .means("The identity of the cluster, the same on every node. A node refuses the regions, "
                 "certificates and messages of another cluster."),
  };
}

Rows of_node(EngineOptions& node) {
  return {
      number("replica", node.replica.value, 1, kReplicaIdMax, "is no replica id")
          .required("write this node's number, 1 to 63")
          .means("The number of this node. One `[[peer]]` must have it as its `id`."),
      path("directory", node.directory)
          .required("name the directory that holds this node's data")
          .means("Holds the node's regions, heartbeat and locks. The node also writes to "
                 "`<directory>.marks`, to notice if the directory is replaced by an older copy."),
      host("listen_host", node.listen_host)
          .always()
          .by_default("`host` of its own `[[peer]]`")
          .means("Where the node listens for other nodes and for clients. `\"::\"` is every "
                 "address of the machine, IPv4 and IPv6."),
      number("listen_port", node.listen_port, 1, UINT16_MAX)
          .always()
          .by_default("`port` of its own `[[peer]]`")
          .means("The TCP port on which it listens."),
      choice("persistence", node.persistence, PersistenceMode::emulated, PersistenceMode::real,
             PersistenceMode::disk)
          .by_default("required")
          .means(
              "Entries survive a loss of power with `disk`, and with `real`, which is for "
              "persistent memory. With `emulated` they survive only the death of every process."),
      choice("fabric", node.fabric, FabricKind::shm, FabricKind::verbs, FabricKind::dpdk,
             FabricKind::tcp)
          .always()
          .means("How entries reach the other nodes: by shared memory on one machine, by RDMA, by "
                 "Ethernet through DPDK, or by TCP to the addresses in `[[peer]]`."),
      paths("devices", node.devices, R"(["/dev/dax0.1"])")
          .means("Blank devdax devices, one for each log that is created while the cluster runs."),
  };
}

Rows of_verbs(VerbsOptions& verbs) {
  return {
      text("address", verbs.address)
          .allows("IP address")
          .means("This node's address on the RDMA network. The node uses the adapter port that has "
                 "it."),
      text("device", verbs.device).means("The name of the adapter, as `ibv_devices` lists it."),
      number("port", verbs.port, 1, kVerbsPortMax, "is no port", ", most often 1")
          .always(!verbs.device.empty())
          .means("The port of `device`."),
      number("gid_index", verbs.gid_index, 0, kGidIndexMax, "is no GID's index",
             ", or leave it out (show_gids lists them)")
          .by_default("automatic")
          .means("The GID of the port to use, even if it is not that of `address`. `show_gids` "
                 "lists them."),
      number("traffic_class", verbs.traffic_class, 0, kTrafficClassMax, "is none",
             ", four times the DSCP")
          .means("Four times the DSCP of the packets that this node sends. Use 104 if RoCE has a "
                 "lossless priority of its own."),
      number("service_level", verbs.service_level, 0, kServiceLevelMax)
          .means("The service level of this node's connections. With RoCE, mlx5 takes the VLAN "
                 "priority from it."),
      in_hex(number("pkey", verbs.pkey, 0, kPartitionKeyMax, "is no key of a partition"))
          .means("The key of the InfiniBand partition. 0 selects the first one of which the port "
                 "is a full member."),
      flag("post_singly", verbs.post_singly)
          .means("Gives each request on an idle connection a doorbell of its own. That may save "
                 "mlx5 a fetch over PCIe, and costs SoftRoCE a system call."),
      flag("relaxed_ordering", verbs.relaxed_ordering)
          .means("Lets PCIe reorder the adapter's reads of the ring that this node sends. Incoming "
                 "writes keep their order."),
      flag("past_caches", verbs.past_caches)
          .means("Declares that adapters write past the processors' caches, because DDIO is off. "
                 "caisson cannot check this."),
      choice("persists_by", verbs.persists_by, RemotePersistence::automatic,
             RemotePersistence::flush, RemotePersistence::read_after_write,
             RemotePersistence::target_flush)
          .means(
              "How the writes of other nodes become persistent here. `auto` takes the first method "
              "that the platform allows, and a method that it does not allow is refused."),
  };
}

Rows of_dpdk(DpdkOptions& dpdk) {
  return {
      words("ports", dpdk.ports, R"(["0000:3b:00.0"])")
          .by_default("required")
          .means("The DPDK devices. Each is a PCI address, the UUID of a Hyper-V port, or a "
                 "virtual device with its arguments, such as `\"net_af_packet0,iface=eth1\"`."),
      text("address", dpdk.address)
          .allows("IPv4 address, such as `\"10.0.1.1/24\"`")
          .by_default("required")
          .means("This node's address on these ports. No other node and no kernel may use it."),
      text("gateway", dpdk.gateway)
          .allows("IPv4 address")
          .means("The router to peers outside the subnet of `address`, which then needs a prefix "
                 "length. The router itself may lie outside the subnet, as with `/32`."),
      number("udp_port", dpdk.udp_port, 1, kUdpPortMax)
          .always()
          .means("The UDP port of the first poller. Each further poller takes the next one."),
      number("mtu", dpdk.mtu, kMtuMin, kMtuMax)
          .always()
          .means("The largest IP packet. Two nodes use the smaller of their values, and every "
                 "switch between them must carry it."),
      number("traffic_class", dpdk.traffic_class, 0, kTrafficClassMax)
          .means("Four times the DSCP of the packets that this node sends."),
      flag("huge_pages", dpdk.huge_pages)
          .means("With `false`, packet buffers lie in ordinary memory, which is enough for virtual "
                 "devices."),
      words("eal", dpdk.eal, R"(["--iova-mode=va"])")
          .means("More arguments for the start of DPDK."),
      path("module", dpdk.module)
          .by_default("automatic")
          .means("The file `libcaisson-dpdk.so`. By default the node looks in `../lib` from its "
                 "program's directory, and then asks the dynamic linker."),
  };
}

Rows of_peer(PeerOptions& peer) {
  return {
      number("id", peer.id.value, 1, kReplicaIdMax, "is no replica id")
          .required("write the node's number, 1 to 63")
          .narrowed("unique")
          .means("The `node.replica` of that node."),
      host("host", peer.host)
          .required("write its name or address")
          .means("Where other nodes and clients reach that node."),
      number("port", peer.port, 1, UINT16_MAX, "is no port that others could reach")
          .required("write its listen_port")
          .narrowed("unique on its host")
          .means("The TCP port at which they reach it."),
      path("directory", peer.directory)
          .narrowed("unique within a site")
          .by_default("required with `shm`")
          .means("The `node.directory` of that node, as this node sees it. Only `shm` uses it, and "
                 "only within a site."),
      flag("spare", peer.spare)
          .means("A spare node takes part in nothing until `caisson member add` admits it."),
      text("site", peer.site)
          .allows(name_rule())
          .means("Nodes of one site use `node.fabric`, and nodes of different sites use TCP. All "
                 "nodes without this key form one site."),
      number("round_trip_us", peer.round_trip_us, kFarRoundTripUsMin, kRoundTripUsMax)
          .by_default(formatted("`{}`", kFarRoundTripUsDefault))
          .means("Only with several sites: the longest round trip between that node and the other "
                 "sites. Between two nodes, the higher value counts."),
  };
}

Rows of_tls(TlsOptions& tls) {
  return {
      flag("enabled", tls.enabled)
          .always()
          .means("With `false`, nodes believe every name without proof. Use that only if you trust "
                 "every process that can reach the port."),
      path("ca", tls.ca_file)
          .by_default("required if enabled")
          .means("The certificate of the cluster's authority."),
      path("certificate", tls.certificate_file)
          .by_default("required if enabled")
          .means("The certificate of this node."),
      path("key", tls.key_file)
          .by_default("required if enabled")
          .means(
              "Its private key. The file is not encrypted, so let only the node's user read it."),
  };
}

Rows of_log(LogOptions& log) {
  Rows rows = log_ring_rows(log);
  for (const Rows& more :
       {log_replication_rows(log), log_history_rows(log), log_rights_rows(log.rights)})
    rows.insert(rows.end(), more.begin(), more.end());
  return rows;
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
      flag("inline", node.inline_poller)
          .always()
          .means("With `true` there is no poller thread. One thread of the application drives the "
                 "engine by calling `Engine::poll()`."),
      cores(node.poller_cores)
          .always()
          .means("A list gives one poller pinned to each core, but no more pollers than there are "
                 "logs. `-1` is a poller that is not pinned."),
      flag("cross_numa", node.cross_numa)
          .means("Lets `cores` name a core on another NUMA node than the ring or the adapter. "
                 "Otherwise the node refuses to start with such a core."),
      choice("idle", node.idle, Idle::busy, Idle::yield, Idle::adaptive)
          .always()
          .means("Without work, a poller spins and keeps its core (`busy`), spins but lets other "
                 "threads run (`yield`), or spins briefly and then waits for work or its next "
                 "deadline (`adaptive`)."),
      number("spin_us", node.spin_us, 0, kSpinUsMax, "is too long")
          .always()
          .means("How long a poller without work spins before it yields or waits. With `tcp`, an "
                 "adaptive poller spins only if it is pinned."),
      number("priority", node.poller_priority, 1, kPriorityMax, "is none",
             ", or 0 for an ordinary thread")
          .always()
          .narrowed("or 0")
          .means("The real-time priority (`SCHED_FIFO`) of poller threads, or 0 for ordinary "
                 "threads. It must be 0 with `inline`."),
  };
}

Rows of_server(ServerOptions& server) {
  return {
      flag("enabled", server.enabled)
          .always()
          .means("Makes an embedded engine serve clients, commands and forwarded appends at "
                 "`node.listen_port`. `caisson node` always serves them."),
      number("clients_max", server.clients_max, 1, kClientsMax)
          .always()
          .means("The most client connections that the node accepts."),
  };
}

Rows of_metrics(MetricsOptions& metrics) {
  return {
      host("listen_host", metrics.listen_host)
          .always()
          .means("Where the node listens for HTTP; `\"::\"` is every address. There is no "
                 "authentication."),
      number("port", metrics.port, 1, UINT16_MAX)
          .required("write the port for HTTP, for example 9711")
          .narrowed("not `node.listen_port`")
          .means("The port for HTTP. If it is in use, the node does not start (exit code 10)."),
  };
}

Rows of_failure_detection(EngineOptions& node) {
  return {
      number("suspect_after_us", node.suspect_after_us, kSuspectUsMin, kSuspectUsMax)
          .always()
          .by_default(defaults_by_fabric(&EngineOptions::suspect_after_us))
          .means("Another node is suspected once its poller has been silent for this long, or at "
                 "once if the kernel reports that its process has died."),
      number("link_hint_us", node.link_hint_us, 0, kSuspectUsMax)
          .always()
          .narrowed("at most `suspect_after_us`")
          .by_default(defaults_by_fabric(&EngineOptions::link_hint_us))
          .means("The shorter silence that is enough once the connection to that node has dropped. "
                 "With `tcp`, its connection for heartbeats must have ended too."),
      number("round_trip_us", node.round_trip_us, kRoundTripUsMin, kRoundTripUsMax)
          .always()
          .by_default(defaults_by_fabric(&EngineOptions::round_trip_us))
          .means("The longest time that a control message and its answer take between two healthy "
                 "nodes. The time limits of elections and leaders are multiples of it."),
  };
}

Rows of_logging(EngineOptions& node) {
  return {
      text("level", node.log_level)
          .always()
          .allows(R"(`"trace"`, `"debug"`, `"info"`, `"warn"`, `"error"`, `"off"`)")
          .means("How much the node writes to its log file."),
      path("file", node.log_file).by_default("standard error").means("The log file."),
  };
}

}  // namespace caisson::config::keys
